/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The steps of modules/libvirt/export.c, "export-NAME". Steps with * access args["directory"], which may hang.
 *
 *   prepare*  creates the files, each named NAME.partial → {"disks": their targets, "tpm"?: where its state was}
 *   arm       creates the scratch files for those "disks" (scratch.h)
 *   begin     starts their backup in pull mode, and thaws the guest if it is "frozen" → {"socket"}
 *   end       ends that backup, and no other. With "thaw" it also thaws the guest; see agent.h for "had-agent"
 *   commit*   gives the files their names, the definition last
 *   discard*  removes them
 */
#include "helpers/guest/libvirt/domain.h"

/* Returns whether the disk has data of the guest, unlike a CD, for example. */
bool export_takes_disk(const xmlNode *disk);
/* Like domain_read_xml(), without the read-only disks that the guest has only until it stops. */
int export_read_xml(virDomain *domain, unsigned flags, xmlDoc **ret, struct storaged_error *err);
bool export_is_encrypted(const xmlNode *disk);
/* Fails with -EOPNOTSUPP if the disk can't be copied, or not while the guest runs. */
int export_check_disk(virDomain *domain, const xmlNode *disk, struct storaged_error *err);
int export_run_in_domain(virDomain *domain, const char *root, const char *op, json_object *args, json_object **ret,
                         struct storaged_error *err);
