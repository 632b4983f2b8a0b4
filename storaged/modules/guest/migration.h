/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/volume/records.h"
#include "wire/guest.h"

/*
 * A dry run of the storage's part of a live migration, for a guest on any node. *ret is {"guest", "node", "target",
 * "possible", "reason"?, "disks": [{"key", "volume"?, "path"?, "possible", "code"?, "reason"?}]}.
 */
int job_migrate_check(Job *j, const char *name, const char *target, json_object **ret, struct storaged_error *err);
/*
 * Checks whether the disks of a guest of this node, which need not run, allow a migration. Fails with the first disk
 * that does not. The caller has to compare local backing files.
 */
int job_migrate_check_disks(Job *j, const Guest *g, const char *target, const StrList *copied_slots,
                            struct storaged_error *err);
/* Fails unless the disk's lease can be handed to the node `target`. Does no I/O. */
int migrate_check_lease(const Guest *g, const DiskRef *disk, const VolumeRecords *v, const char *target,
                        struct storaged_error *err);

/*
 * Lists the migration tickets of unfinished migrations. Such a ticket lets the target node activate a volume that the
 * source node still uses. *ret is [{"volume", "state", "source", "target", "created", "expires", "vmid"?,
 * "guest"?}].
 */
int job_migrate_list(Job *j, json_object **ret, struct storaged_error *err);
/* Whether the drive is a read-only file of this node, such as an ISO image, of which another node may have a copy. */
bool guest_is_local_medium(const Core *c, const DiskRef *drive);
/*
 * Returns whether `n` is a node-local backing file of a drive that is on a shared storage. Another node may lack that
 * file, or have a file of that name with other data.
 */
bool guest_is_local_layer(const Core *c, const DiskRef *drive, const DiskRef *n);
/* Returns the drive's first layer for which guest_is_local_layer() holds, or NULL. */
const DiskRef *guest_find_local_layer(const Core *c, const Guest *g, const DiskRef *drive);
/* Returns whether the guest is in a backup of libvirt, other than a scheduled one that would give way. */
bool guest_backup_blocks_migration(const Core *c, const Guest *g);
