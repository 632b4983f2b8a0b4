/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Administration of a Ceph cluster: health, repair, pools. Actions of the type rbd do the work; here they get what only
 * the daemon knows: how a storage reaches its cluster, and which storages use which pool.
 */
#include "base/str.h"
#include "core/config/pairs.h"
#include "core/job/job.h"

typedef struct CephCall {
        const char *action;  /* "ceph-health", … */
        const char *storage; /* whose cluster and user are used; NULL: those of `pairs`, or of this node's ceph.conf */
        const struct storaged_pair *pairs; /* further parameters of the action */
        size_t n_pairs;
        const char *user; /* of the task */
        bool is_direct;   /* no task: the reply is the result */
} CephCall;

/* Copies everything. The reply is that of action_run(). */
void ceph_run(Core *c, const CephCall *call, reply_fn fn, void *userdata);

typedef struct CephPoolCreate {
        CephCall call;           /* pairs of "ceph-pool-create" */
        const char *pool;        /* its name, also among the pairs */
        const char *add_storage; /* id of a storage to define on it, or NULL */
        const char *content;     /* of that storage, or NULL */
        bool is_erasure;
} CephPoolCreate;

/*
 * Repairs the health checks that a storage's status has named, by the same task as `pvesm ceph repair`. Only if the
 * storage has auto-repair, and only on the first online node that has the storage: one node is enough.
 */
void ceph_auto_repair(Core *c, const StorageConfig *s, const char *codes);

/* Makes the job a task. Creates the pool and, if wanted, a storage on it with its own Ceph user: both or neither. */
int job_ceph_pool_create(Job *j, const CephPoolCreate *create, struct storaged_error *err);

/* --- for ceph*.c: parameters of an action */

/* Whether the storage, which may be NULL, is of a type that Ceph serves. */
bool ceph_is_storage(const StorageConfig *s);
/* Adds the call's own pairs, then the connection of the storage that it names. */
int ceph_get_args(Core *c, Pairs *ret, const CephCall *call, struct storaged_error *err);
/*
 * The cluster's rbd storages on that pool: "a, b". `pool` NULL: all of them, with their pools: "a=kube b=rbd".
 * `fsid` is that of the cluster, or NULL if the caller has not asked for it.
 */
int ceph_get_storages(Core *c, const Pairs *connection, const char *fsid, const char *pool, StrBuf *ret);
