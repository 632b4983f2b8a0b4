/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <storaged/error.h>

#include "wire/json.h"

/*
 * Reads the headers of stopped guests' images. `disks` and the result are needs (wire/guest.h): for each disk, an array
 * of its backing files and data files. A chain ends at a file that can't be read. `places`: see place.h.
 */
int layers_find(json_object *places, json_object *disks, json_object **ret);
/*
 * Reads the header of every file below a directory of images, and returns a need for each file that one of them is
 * built on: [{"key": the image's path, "role", "path"}]. The storage's own snapshots and linked clones are left out.
 */
int layers_find_overlays(const char *dir, json_object **ret, struct storaged_error *err);

/*
 * {"overlay"?}: an image beside this one that is built on it, and was written after it, in that second or later.
 * With "certain", it is the top of the only such chain, and libvirt has made all its layers.
 */
int layers_find_newer(const char *image, uint64_t after_s, json_object **ret, struct storaged_error *err);
/* -EPERM if the owner of the file `model` is not allowed to open the image. */
int layers_check_access(const char *path, const char *model, bool writes, struct storaged_error *err);
