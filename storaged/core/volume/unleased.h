/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Users of a volume that have no lease, in a shared volume group: guests that were started without storaged. */
#include "core/storage/definition.h"
#include "core/volume/volume-job.h"

/* Whether only leases keep two nodes from activating a volume of the storage. */
bool unleased_can_be_active(const Core *c, const StorageConfig *s);
/*
 * Before an activation on such a storage: has the other nodes deactivate the volume. -EBUSY if one has it open or can't
 * tell; with `is_forced`, only if one has it open.
 */
int job_unleased_check(Job *j, const VolumeJob *v, bool is_forced, struct storaged_error *err);
/*
 * Before a change. Other nodes may have devices left from an activation by hand or at boot, which would show old blocks
 * and be in the way of the next volume of that name. -EBUSY if one of them can't be removed.
 */
int job_unleased_remove_devices(Job *j, const VolumeJob *v, struct storaged_error *err);
/* A storage was added or has become shared: each node gets the leases of the volumes that it has open. */
void unleased_adopt(Job *j, Defining *d);
