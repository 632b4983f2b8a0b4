/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Writes what the owner of an HA resource publishes about it: its definition, its profile, and its firmware state.
 *
 * A node can hang for any time between finding that it is the owner and writing. So each write takes HA_LOCK, under
 * which no owner changes, and checks again. The cluster file system refuses the write if that lock has been broken
 * meanwhile. The write is also refused if another node has changed the definition or the profile, because the resource
 * may have left this node and come back.
 */
#include "core/job/record.h"
#include "modules/ha-state/report.h"

typedef struct HaOwnership {
        const char *id;
        /* What the cluster had when this node found that it is the owner, or what this node has written since. */
        char *definition;
        json_object *profile;
} HaOwnership;

void ha_ownership_deinit(HaOwnership *o);

/*
 * Returns 1 if this node owns the resource, and 0 if the resource belongs to another node or is gone. Call it before
 * reading what is to be published. *ret borrows `id`, starts zeroed, and always needs ha_ownership_deinit().
 */
int job_ha_ownership_find(Job *j, const char *id, HaOwnership *ret, struct storaged_error *err);
/* Fails with -EBUSY, and says that the resource no longer belongs to this node. */
int ha_ownership_refuse(const Core *c, struct storaged_error *err);

/* Takes HA_LOCK for a write. Fails with -EBUSY if the resource has gone to another node since it was found. */
int job_ha_ownership_lock(Job *j, const HaOwnership *o, ClusterLock **ret, struct storaged_error *err);
/* These functions take no lock if the cluster has that content already. */
int job_ha_ownership_write_definition(Job *j, HaOwnership *o, const char *xml, struct storaged_error *err);
int job_ha_ownership_write_profile(Job *j, HaOwnership *o, const HaProfile *profile, struct storaged_error *err);
