/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Detects users of a volume in a shared volume group that have no lease: guests that were started without storaged. */
#include "core/storage/definition.h"
#include "core/volume/volume-job.h"

/* Whether only leases keep two nodes from activating a volume of the storage. */
bool unleased_can_be_active(const Core *c, const StorageConfig *s);
/*
 * Asks the other nodes to deactivate the volume, before this node activates it in a volume group without a lock
 * manager. Returns -EBUSY if a node has the volume open, or, unless `is_forced`, if a node can't tell.
 */
int job_unleased_check(Job *j, const VolumeJob *v, bool is_forced, struct storaged_error *err);
/*
 * Removes the devices that other nodes have left from an activation by hand or at boot, before the volume changes. Such
 * devices would show old blocks, and block the next volume of that name. Returns -EBUSY if one can't be removed.
 */
int job_unleased_remove_devices(Job *j, const VolumeJob *v, struct storaged_error *err);
/*
 * Gives each node the leases of the volumes that it has open. Call it after a storage was added or has become shared.
 */
void unleased_adopt(Job *j, Defining *d);
