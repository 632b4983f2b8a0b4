/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The UEFI variables and the TPM state that libvirt keeps on a guest's node. Reading and writing take args["xml"], and
 * work without libvirtd. args["firmware"] is {KIND: a file, compressed and in Base64, or "" if it was deleted}.
 */
#pragma once

#include <libvirt/libvirt.h>
#include <libxml/tree.h>
#include <storaged/error.h>

#include "wire/json.h"

/*
 * Reads the guest's firmware files. Returns {"firmware": args["firmware"], updated from the files that exist; "paths":
 * where the files belong}. With args["may-reset"], a missing file counts as deleted.
 */
int firmware_read(const char *root, json_object *args, json_object **ret, struct storaged_error *err);
/* Creates the missing files. With args["replace"] it also replaces those that differ, and keeps them as *.replaced. */
int firmware_write(const char *root, json_object *args, struct storaged_error *err);
/*
 * Copies the UEFI variables of a stopped guest from args["path"] to libvirt's directory. Returns {"path"} of the copy,
 * or nothing if there is no such file.
 */
int firmware_copy_nvram(virDomain *domain, const char *root, json_object *args, json_object **ret,
                        struct storaged_error *err);

/* Adds the guest's firmware files to `files`, packed and by their kinds, for a backup. */
int firmware_save(const char *root, const xmlNode *domain, json_object *files, struct storaged_error *err);
/*
 * Creates the firmware files of a guest that is about to be restored, and points its definition to them. It replaces no
 * file, and fails with -EEXIST if it would have to.
 */
int firmware_restore(const char *root, xmlNode *domain, json_object *files, bool is_dry_run,
                     struct storaged_error *err);
