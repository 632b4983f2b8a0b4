/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Converts the inventory of guests (inventory.h) to the API's JSON, which moves and node separations also store in
 * their journals. modules/guest/guests.answers describes the members.
 */
#include "modules/guest/inventory.h"

/* Appends the guests of this node to `text`, as a JSON array. */
int job_guests_write_here(Job *j, const InventoryQuery *q, StrBuf *text, struct storaged_error *err);

/*
 * Finds the guest that uses the volume, on any node. Returns -EBUSY if several guests use it, or if the in-use check
 * refuses to move it.
 *
 * *ret is a JSON object called a "use". If no guest uses the volume, it is {"owner": "none", "running": 0}. Otherwise
 * it describes the guest, with the one "disk" instead of the guest's lists of disks. Unused disks and those of
 * snapshots have no "disk". "running" is 1 only if the guest has the volume attached.
 *
 * "formats" lists the formats that the guest accepts besides the present one. Optional members are "needs_file",
 * "no_chains", "is_in_snapshot" and "followers". "followers" has the uses of other guests on the same node that share
 * the snippet or ISO image.
 */
int job_guest_find(Job *j, const char *volid, json_object **ret, struct storaged_error *err);
/*
 * Reads the guests and overlays that a plan of moves needs. Pass either `storage` or `volid`, and NULL for the other.
 */
int job_guests_for_moves(Job *j, const char *storage, const char *volid, Inventory *ret, struct storaged_error *err);

/*
 * Lists all guests of the cluster from stored files, without asking other nodes or libvirtd. libvirt's guests come
 * first, and then those with a <vmid>.conf, sorted by VMID. After an error, *ret has the guests that were read so far.
 */
int job_guests_recorded(Job *j, Inventory *ret, struct storaged_error *err);

/* --- searching and summarizing an inventory that is already loaded; these functions do no I/O */

/* Like job_guest_find(), but searches an inventory that was read before. */
int guest_find_use(const Inventory *v, const char *volid, json_object **ret, struct storaged_error *err);

/* Returns a new {"vmid", "name"?, "node", "type"}. For a guest without a VMID, "vmid" is 0 and "guest" has its id. */
json_object *guest_to_summary(const Guest *g);
/* Appends the summaries of the guests on `node` (NULL: on all) that need the storage, unless `rows` has them. */
int guests_add_users(const Inventory *v, const char *storage, const char *node, json_object *rows);
/* Returns the guest with this VMID, or NULL. `v` must come from job_guests_recorded(), which sorts the guests. */
const Guest *guests_find_vmid(const Inventory *v, uint64_t vmid);
