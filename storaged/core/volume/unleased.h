/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Users of a volume that have no lease, in a shared volume group: guests that were started without storaged. */
#include "core/storage/definition.h"
#include "core/volume/volume-job.h"

/* Whether only leases keep two nodes from activating a volume of the storage. */
bool unleased_can_be_active(const Core *c, const StorageConfig *s);
/*
 * Before an activation, under the storage's lock: has the other nodes deactivate the volume, and answers -EBUSY if
 * one has it open or can't tell. `fenced` (core/nodes/fenced.h, or NULL): those are not asked. With `is_forced` only a
 * node that has it open counts.
 */
void unleased_check(const VolumeJob *request, json_object *fenced, bool is_forced, reply_fn fn, void *userdata);
/* A storage was added or has become shared: each node gets the leases of the volumes that it has open. */
void unleased_adopt(Job *j, Defining *d);
