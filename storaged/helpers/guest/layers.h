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
 * {"overlay"?}: an image that is built on args["path"], and was written after it, in the second args["after"] or later.
 * It lies beside it or in one of args["trees"], and its name is no key of args["except"]. With "certain", it is the top
 * of the only such chain, and libvirt has made all its layers.
 * Unless it is named after the image, it was also made after args["born-after"].
 * With args["idle-base"], the answer is {"newer-base"} if a layer below the image was written that late.
 */
int layers_find_newer(json_object *args, json_object **ret, struct storaged_error *err);
/* -EPERM if the owner of the file `model` is not allowed to open the image. */
int layers_check_access(const char *path, const char *model, bool writes, struct storaged_error *err);
