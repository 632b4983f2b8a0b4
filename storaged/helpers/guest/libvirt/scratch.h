/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The scratch files, in which QEMU saves the old data of the blocks that a guest overwrites during a backup. They are
 * in the directory args["scratch"], or else in libvirt's own.
 */
#pragma once

#include "helpers/guest/libvirt/domain.h"

#define SCRATCH_PREFIX "storaged-export-"

/* Returns the path of a disk's file, which the caller frees. */
char *scratch_name_file(const char *root, json_object *args, const char *uuid, const char *slot);
/* Creates the files for args["disks"]. */
int scratch_create(virDomain *domain, const char *root, const char *uuid, json_object *args,
                   struct storaged_error *err);

/*
 * Runs "export-scratch", which needs no libvirtd. Fails if the files are about to fill their file system. With
 * args["remove"] it removes them instead. With args["drop"] it empties them, which spoils the backup, and returns
 * {"exists"?, "grown"?: since the files were last emptied}.
 */
int scratch_run(const char *root, const char *uuid, json_object *args, json_object **ret, struct storaged_error *err);
