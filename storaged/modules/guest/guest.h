/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Converts the inventory of guests (inventory.h) to the API's JSON, which moves and node separations also store in
 * their journals. modules/guest/guests.answers describes the members.
 */
#include "modules/guest/inventory.h"

/* Replies with the guests of this node. Copies the query. */
void guests_list_here(Core *c, const InventoryQuery *q, reply_fn fn, void *userdata);

/*
 * Who uses the volume, on any node. *ret is a "use": the guest, with "disk" instead of its lists, and with the
 * "formats" that it accepts besides the present one, "needs_file"?, "no_chains"?, "is_in_snapshot"?, and
 * "followers"?: the uses of other guests of its node that share a snippet or an ISO image; or
 * {"owner": "none", "running": 0}. "running" is 1 only if the guest has the volume attached. Unused disks and those of
 * snapshots have no "disk". -EBUSY: several guests use it, or the in-use check refuses to move it.
 */
int job_guest_find(Job *j, const char *volid, json_object **ret, struct storaged_error *err);
/*
 * Reads the guests and overlays that a plan of moves needs. Pass either `storage` or `volid`, and NULL for the other.
 */
int job_guests_for_moves(Job *j, const char *storage, const char *volid, Inventory *ret, struct storaged_error *err);

/*
 * All guests of the cluster by their records, without asking a node or libvirtd: first libvirt's, then those with a
 * <vmid>.conf, by VMID. After an error, *ret has what was read.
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
