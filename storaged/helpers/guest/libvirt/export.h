/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The steps of modules/libvirt/export.c, "export-NAME". Steps with * access args["directory"], which may hang.
 *
 *   prepare*  creates the files, each named NAME.partial → {"disks": their targets, "tpm"?: where its state was}
 *   begin     starts a backup of those "disks" in pull mode → {"socket", "frozen"}
 *   end       ends that backup, and no other. With "thaw" it also thaws the guest; see control.h for "had-agent"
 *   commit*   gives the files their names, the definition last
 *   discard*  removes them
 */
#include "helpers/guest/libvirt/domain.h"

/* Returns whether the disk has data of the guest, unlike a CD, for example. */
bool export_takes_disk(const xmlNode *disk);
/* Fails with -EOPNOTSUPP if the disk can't be copied, or not while the guest runs. */
int export_check_disk(virDomain *domain, const xmlNode *disk, struct storaged_error *err);
int export_run_in_domain(virDomain *domain, const char *root, const char *op, json_object *args, json_object **ret,
                         struct storaged_error *err);
/*
 * Runs "export-scratch", which needs no libvirtd. Fails if the scratch files are about to fill their file system. With
 * args["drop"] it empties the files instead, which spoils the backup, and returns {"exists"?, "grown"?: since the files
 * were last emptied}.
 */
int export_check_scratch(const char *root, const char *uuid, json_object *args, json_object **ret,
                         struct storaged_error *err);
