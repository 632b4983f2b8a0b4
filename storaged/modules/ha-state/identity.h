/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Determines whether a libvirt domain on this node is an HA guest, or only has the same name as one. libvirtd is not
 * asked, because it may hang.
 */
#include "core/job/job.h"
#include "modules/ha-state/rules/cluster.h"

typedef struct HaUuid {
        char text[37]; /* empty if there is no UUID */
} HaUuid;

enum ha_identity {
        HA_IDENTITY_UNKNOWN, /* this node or the cluster has no definition */
        HA_IDENTITY_SAME,
        HA_IDENTITY_COPY, /* the local domain has another UUID, but writes to a disk of the HA guest */
        HA_IDENTITY_NAME_CONFLICT,
};

/* Returns the UUID of the domain with this name that is defined or runs on this node. */
HaUuid ha_uuid_read_local(const Core *c, const char *name);
/*
 * Reads the domain's name from the cluster's definition. The caller frees *ret, which stays NULL if there is no
 * definition. This call blocks.
 */
int ha_read_published_name(const Paths *p, const char *record, char **ret, struct storaged_error *err);
/* Whether this node has a domain with the name that the cluster's definition gives. This call blocks. */
bool ha_is_defined_here(const Paths *p, const char *record);
/* Reads the UUID from the cluster's definition of the resource. */
int job_ha_uuid_read(Job *j, const char *id, HaUuid *ret, struct storaged_error *err);
/* Appends the volumes that the resource's domain has on shared storages. */
int job_ha_list_shared_volumes(Job *j, const char *id, StrList *ret, struct storaged_error *err);
/* Returns 1 if the domain definitions `a` and `b` write to one of b's `volumes` by the same path, else 0 or -ENOMEM. */
int ha_domains_share_disk(const char *a, const char *b, const StrList *volumes);
/* Whether another domain of the same name may replace a guest that none of the answering nodes has. */
bool ha_may_be_reinstalled(const HaRecord *r, HaNodeSet answering, int n_nodes);
/*
 * Compares the local domain with the HA guest, and returns an enum ha_identity or an error. `owned` is the resource's
 * record if this node is its owner, else NULL.
 */
int job_ha_identify(Job *j, const char *id, const char *name, const HaRecord *owned, struct storaged_error *err);
