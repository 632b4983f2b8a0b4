/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The record of fenced nodes, which modules/fencing defines and writes:
 *   {"version": 1, "nodes": {NODE: {"state", "boot", "addresses", "by"?, "alone"?, "automatic"?,
 *                                   "only"?: [ID], "held"?: [VOLUME], "time"?, "storages": {ID: ROW}}}}
 * `state` is fencing, incomplete, fenced or unfencing; or separated, if it was cut off single storages.
 * `by` is the node that has fenced it; `alone` is 1 if that node had no majority; `automatic` is 1 if storaged has made
 * the fence unasked, and so ends it, too. `only` limits such a fence to the storages from which guests are taken over.
 * `held` has the volumes that the node held, and `time` is when a storage was last added to the fence.
 * ROW is {"fenced", "method", "proof", "place", "params"}; it has `params` once the storage may have been changed.
 * A row that is not fenced has "lapsed" if the storage had confirmed the fence before, and "added" if the storage came
 * after the fence. "ends" is when the storage will end the fence by itself, and "restored" when it was last restored.
 */
#include "base/paths.h"
#include "base/str.h"
#include "core/job/job.h"
#include "wire/json.h"

#include <storaged/error.h>

/*
 * Reads the record's member "nodes", which is empty if there is no record. Blocks. In a daemon without the module, it
 * is always empty, so no fence ever counts as a proof.
 */
int fenced_load(const Paths *p, json_object **ret, struct storaged_error *err);
/* Calls fenced_load() in the I/O thread. */
int job_fenced_read(Job *j, json_object **ret, struct storaged_error *err);
/* Whether `pvesm fence` was run for the node, with whatever result. */
bool fenced_has(json_object *nodes, const char *node);
/* Whether a separation has cut the node off a storage. That is no fence. */
bool fenced_is_detached(json_object *nodes, const char *node);
/*
 * Returns the JSON object that describes how the node is fenced on one storage, or NULL. The object is borrowed from
 * `nodes`.
 */
json_object *fenced_get_row(json_object *nodes, const char *node, const char *storage);
/* Returns whether the node is fenced, and the fence has been verified on this storage. */
bool fenced_is_proven(json_object *nodes, const char *node, const char *storage);
/* Tells whether the node has rebooted since it was fenced. `boot` is its current boot id, or "" if unknown. */
bool fenced_has_rebooted(json_object *nodes, const char *node, const char *boot);
/* If the node's fence is limited to some storages, removes the others from the list, and returns true. */
bool fenced_limit_storages(json_object *nodes, const char *node, StrList *storages);
/*
 * Whether the node's fence forbids it the volume. A fence that is limited to some storages also covers the volumes that
 * the node held elsewhere, because their guests may have been taken over.
 */
bool fenced_covers_volume(json_object *nodes, const char *node, const char *volid);
/* Whether the node is fenced automatically, and no administrator has fenced it since. */
bool fenced_is_automatic(json_object *nodes, const char *node);
