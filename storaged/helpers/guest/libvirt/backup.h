/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The steps of modules/guest-backup that concern a guest's definition. "files" has the definition and the firmware
 * files, packed (wire/packed.h) and by their kinds (wire/backup-manifest.h).
 */
#include "helpers/guest/libvirt/domain.h"

/*
 * Runs "backup-describe". Returns {"files", "active", "autostart", "disks": [{"slot", "format", "volume"?, "path"?,
 * "encrypted"?}], "excluded": slots, "secrets": names}. Fails if a disk can't be saved, unless args["exclude"] has its
 * slot. With args["for-clone"], a disk also has its "size" and the bytes that are "used", if libvirt can tell.
 */
int backup_describe(virDomain *domain, const char *root, json_object *args, json_object **ret,
                    struct storaged_error *err);
/*
 * Runs "backup-define", which defines a guest from args["files"], but never replaces one. The other arguments are:
 *
 *   name, uuid   the guest's identity. If the UUID is new, the guest also gets new MAC addresses
 *   disks        {SLOT: a target for disk_xml_set_source()}
 *   excluded     the slots of the disks that the backup lacks, which are removed from the definition
 *   autostart    whether the guest starts with its node
 *   dry-run      only checks that nothing is in the way. The answer's "lacks" names what this node lacks to start it
 *
 * If the UUID is new, the answer is that of host_resources_separate().
 */
int backup_define(virConnect *connection, const char *root, json_object *args, json_object **ret,
                  struct storaged_error *err);
