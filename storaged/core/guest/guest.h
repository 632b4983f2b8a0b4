/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Which guests exist, which volumes they use, and who owns them. The sources are the QEMU processes of the node,
 * libvirt, and the <vmid>.conf files in the cluster directory. A volume's name is never taken as evidence.
 *
 * A guest is {
 *   "id": its VMID as text, else its name, else "pid-N"; "name"?, "vmid"?, "uuid"?, "node", "type": "qemu" or "lxc",
 *   "owner": "qemu", "libvirt" or "pve"; "running": 0 or 1, also 1 if it is paused;
 *   "state"?: QEMU's run state; "pid"?, "started"?: the process; "qmp"?: its monitor's socket;
 *   "problem"?: why it can't be controlled; "pinned"?: why its disks can't move; "lock"?, "order"?: from
 *   <vmid>.conf; "open"?: [the volumes that its process has open];
 *   "disks": [disk]; "volumes": [all that it has open or refers to, including unused disks and snapshots] }
 * A disk is {
 *   "key": "scsi0", "vda" or QEMU's device; "volume"?: absent if it is on none of our storages; "aliases"?: its ids on
 *   all storages that contain it; "path"?, "format"?, "readonly"?, "cdrom"?, "shareable"?, "attached"?: QEMU has it;
 *   "configured"?: its configuration has it; "pinned"?;
 *   "io-status"?: "failed" or "nospace"; from query-block: "device"?, "qdev"?, "node-name"?, "size"? }
 */
#include "core/job/job.h"

#define GUEST_QM "/usr/sbin/qm" /* below the root: Proxmox VE is installed */

/* The guests of this node, running or not; a new array. */
int job_guests_here(Job *j, json_object **ret, struct storaged_error *err);
/* The same, but it skips what can't be read while the cluster file system or libvirt is down. */
int job_guests_visible(Job *j, json_object **ret, struct storaged_error *err);
void guests_list_here(Core *c, reply_fn fn, void *userdata);
/* The guests of the online nodes that share `storage` (NULL: of all). ret_answered (or NULL) gets these nodes. */
int job_guests_of_nodes(Job *j, const char *storage, json_object **ret, StrList *ret_answered,
                        struct storaged_error *err);

/*
 * Who uses the volume, on any node. *ret is a "use": the guest, with "disk" instead of "disks" and "volumes"; or
 * {"owner": "none", "running": 0}. "running" is 1 only if the guest has the volume attached. Unused disks and those of
 * snapshots have no "disk". -EBUSY: several guests use it, or a process that can't be controlled has it open.
 */
int job_guest_find(Job *j, const char *volid, json_object **ret, struct storaged_error *err);

/* --- pure */

bool guest_has_volume(json_object *volids, const char *volid);
/* The disk with this volume id or path. Borrowed, or NULL. */
json_object *guest_get_disk(json_object *guest, const char *volid);
/* The guest with this id, else with this name; one that runs is preferred. Borrowed, or NULL. */
json_object *guest_get_by_id(json_object *guests, const char *id);
bool guest_is_named(json_object *guest, const char *id_or_name);
/* Whether only this guest may use the disk, so that it needs a lease. */
bool guest_disk_is_exclusive(json_object *disk);
