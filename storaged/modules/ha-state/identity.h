/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether this node's libvirt domain is an HA guest, or only has its name. libvirt is not asked, as it may hang. */
#include "core/job/job.h"
#include "modules/ha-state/rules/cluster.h"

typedef struct HaUuid {
        char text[37]; /* "": there is none */
} HaUuid;

enum ha_identity {
        HA_IDENTITY_UNKNOWN, /* this node or the cluster has no definition */
        HA_IDENTITY_SAME,
        HA_IDENTITY_COPY, /* it has another UUID, but writes to a disk of the guest */
        HA_IDENTITY_NAME_CONFLICT,
};

/* That of the domain with this name that is defined or runs here. */
HaUuid ha_uuid_read_local(const Core *c, const char *name);
/* The domain's name in that record's definition. The caller frees *ret, which stays NULL without one. Blocks. */
int ha_read_published_name(const Paths *p, const char *record, char **ret, struct storaged_error *err);
/* Whether this node has a domain with the name in that record's definition. Blocks. */
bool ha_is_defined_here(const Paths *p, const char *record);
/* The UUID in the cluster's definition of the resource. */
int job_ha_uuid_read(Job *j, const char *id, HaUuid *ret, struct storaged_error *err);
/* Appends the volumes that the resource's domain has on shared storages. */
int job_ha_list_shared_volumes(Job *j, const char *id, StrList *ret, struct storaged_error *err);
/* 1 if both definitions write to one of these volumes of `b` by the same path, else 0; or -ENOMEM. */
int ha_domains_share_disk(const char *a, const char *b, const StrList *volumes);
/* Whether a namesake may take the place of a guest that none of the answering nodes has. */
bool ha_may_be_reinstalled(const HaRecord *r, HaNodeSet answering, int n_nodes);
/* Returns enum ha_identity, or an error. `owned` is the resource's record if this node is its owner, else NULL. */
int job_ha_identify(Job *j, const char *id, const char *name, const HaRecord *owned, struct storaged_error *err);
