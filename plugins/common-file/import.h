/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by import and upload. */
#include "common-file/filestore.h"

/* Checks an image from outside: it must be valid, refer to no other file, and have `size` bytes if that is known. */
int import_check_image(FileStore *fs, Tree *tree, const char *rel, uint32_t format, uint64_t size,
                       struct storaged_error *err);
/* upload.c: the volume that such a file becomes. */
int upload_name_volume(FileStore *fs, uint32_t content, const char *filename, struct storaged_volname *ret,
                       struct storaged_error *err);
/* admit.c: whether the file `tmp` may become the volume at `rel`, which is not a guest's disk. -EINVAL: it is unsafe.
 */
int admit_file(FileStore *fs, STORAGED_VOL, const char *rel, const char *tmp, struct storaged_error *err);
