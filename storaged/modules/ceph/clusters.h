/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds out which Ceph clusters this node reaches. A cluster is known by its fsid, because storages may name different
 * monitors of it, or none. Each storage, and the node's ceph.conf, is one access to a cluster.
 */
#include "base/vec.h"
#include "core/job/job.h"
#include "core/module.h"

typedef struct CephAccess {
        char *storage;  /* "" for the node's ceph.conf */
        char *monhost;  /* "" for the monitors in ceph.conf */
        char *username; /* "" for the default */
        bool is_enabled;
        /* The last answer of the cluster. It is kept during an outage. */
        char fsid[40];
        bool is_admin;
        bool has_failed;     /* the last attempt to ask */
        uint64_t asked_usec; /* 0: never */
} CephAccess;

typedef VEC(CephAccess) CephAccesses;

/* Asks the clusters if a last answer is old. One that does not answer delays this by a few seconds. */
int job_ceph_clusters_update(Job *j, struct storaged_error *err);
/* Returns the result of the last update, which is valid until the calling job waits. */
const CephAccesses *ceph_clusters_get(const Core *c);
void ceph_clusters_forget(Core *c);

/* Returns the fsid of the cluster behind these monitors (NULL: those in ceph.conf), or NULL if it is unknown. */
const char *ceph_clusters_find_fsid(const CephAccesses *all, const char *monhost);
/* Groups the accesses by their cluster, as GET /nodes/{node}/ceph/clusters does. Leaves out the storages in `hidden`.
 */
json_object *ceph_clusters_describe(const CephAccesses *all, const StrList *hidden);

extern ModuleState ceph_clusters_state;
