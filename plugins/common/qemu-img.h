/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* qemu-img, the one program that changes qcow2 and vmdk images. */
#include <storaged/plugin.h>

/* Where a storage has its images. Everything is borrowed. */
typedef struct ImageDir {
        const struct storaged_host *host;
        const char *type, *storage, *path;
} ImageDir;

/*
 * Runs argv (argv[0] is "qemu-img", NULL-terminated). `action` and `rel`, the volume's file, are for the error message.
 * Returns -ENOSPC, -EBUSY (image in use), -EOPNOTSUPP, … or -EIO. With "-p" in argv it reports progress.
 */
int qemu_img_run(const ImageDir *dir, const char *const *argv, const char *action, const char *rel, STORAGED_ERR);
/* The same; *ret gets its output, which the caller frees. */
int qemu_img_ask(const ImageDir *dir, const char *const *argv, const char *action, const char *rel, char **ret,
                 STORAGED_ERR);
