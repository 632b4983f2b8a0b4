/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* qemu-img, the one program that changes qcow2 and vmdk images. */
#include "common-file/filestore.h"

/*
 * Runs argv (argv[0] is "qemu-img", NULL-terminated). `action` and `rel`, the volume's file, are for the error message.
 * Returns -ENOSPC, -EBUSY (image in use), -EOPNOTSUPP, … or -EIO. With "-p" in argv it reports progress.
 */
int qemu_img_run(FileStore *fs, const char *const *argv, const char *action, const char *rel,
                 struct storaged_error *err);
/* Checks, without privileges, that the tables of a temporary image are consistent and within the file; else -EIO. */
int qemu_img_check(FileStore *fs, const char *rel, const char *format, struct storaged_error *err);
