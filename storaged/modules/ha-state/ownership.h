/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lets only the owner of an HA resource write its guest's record, its profile, and the link between the two.
 *
 * A node can hang for any time between finding that it is the owner and writing. A new owner first takes the guest's
 * record, which refuses the former owner's writes to it. The profile and the link are written under HA_LOCK, under
 * which no owner changes, after another check. The cluster file system refuses a write if its lock has been broken.
 */
#include "core/job/record.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/report.h"

typedef struct HaOwnership {
        const char *id;
        /* What the cluster had when this node found that it is the owner, or what this node has written since. */
        HaDefinition definition;
        json_object *profile;
        bool lacks_epoch; /* the cluster directory had no room for taking the guest's record */
} HaOwnership;

void ha_ownership_deinit(HaOwnership *o);

/*
 * Returns 1 if this node owns the resource, and 0 if the resource belongs to another node or is gone. Call it before
 * reading what is to be published. *ret borrows `id`, starts zeroed, and always needs ha_ownership_deinit().
 */
int job_ha_ownership_find(Job *j, const char *id, HaOwnership *ret, struct storaged_error *err);
/*
 * Like job_ha_ownership_find(), but under the guest's lock, and the owner takes the guest's record. A node that returns
 * to the cluster gets that lock only once its cluster directory is current.
 */
int job_ha_ownership_take(Job *j, const char *id, HaOwnership *ret, struct storaged_error *err);
/* Call this under the lock of the guest `uuid`. Fails with -EBUSY unless this node may replace its `record`. */
int job_ha_ownership_check(Job *j, const HaOwnership *o, const char *uuid, json_object *record,
                           struct storaged_error *err);
/* Fails with -EBUSY, and says that the resource no longer belongs to this node. */
int ha_ownership_refuse(const Core *c, struct storaged_error *err);

/*
 * These functions take no lock if the cluster has that content already. Call job_ha_ownership_link() right after `xml`
 * was published in the guest's record.
 */
int job_ha_ownership_link(Job *j, HaOwnership *o, const char *xml, struct storaged_error *err);
int job_ha_ownership_write_profile(Job *j, HaOwnership *o, const HaProfile *profile, struct storaged_error *err);
