/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The steps of modules/libvirt/export.c, "export-NAME". Those with * use the argument "directory", and may hang with it.
 *
 *   prepare*  creates the files, each named NAME.partial → {"disks": their targets, "tpm"?: where its state was}
 *   begin     starts a backup of those "disks" in pull mode → {"socket", "frozen"}
 *   end       ends that backup, and no other. With "thaw" it also thaws the guest
 *   commit*   gives the files their names, the definition last
 *   discard*  removes them
 */
#include "helpers/guest/libvirt/domain.h"

int export_run_in_domain(virDomain *domain, const char *root, const char *op, json_object *args, json_object **ret,
                         struct storaged_error *err);
/*
 * "export-scratch", which needs no libvirtd. It fails if the scratch files are about to fill their file system. With
 * args["drop"] it empties them instead, which spoils the backup → {"exists"?, "grown"?: since they were last emptied}.
 */
int export_tend_scratch(const char *root, const char *uuid, json_object *args, json_object **ret,
                        struct storaged_error *err);
