/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <storaged/error.h>
#include <sys/types.h>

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
 * What may have replaced the disk args["path"]. It looks at the files beside it and in args["trees"] that were written
 * after it, in the second args["after"] or later, and whose names are no keys of args["except"]. Unless one is named
 * after the disk, it was also written since args["written-after"], and made since args["born-after"].
 *
 * "overlay"?: one that is built on it. With "certain", the top of the only such chain, whose layers libvirt has made.
 * "copies": those that have its size, by args["format"] or args["size"], and were made until args["born-before"].
 * "unsearched"?: a tree that could not be read to its end; unless args["patient"], within two seconds.
 * "written": when the disk or that overlay was; 0: it is no file.
 * "older-mirror"?: args["mirror"] is in that chain, or is a file in a tree that was last written before it.
 * With args["idle-base"], "newer-base"?: a layer below it was written that late; "timeless-base"?: one is no file.
 */
int layers_find_newer(json_object *args, json_object **ret, struct storaged_error *err);
bool layers_is_denied(const char *path, uid_t uid, gid_t gid, bool writes);
/* -EPERM if the owner of the file `model` is not allowed to open the image. */
int layers_check_access(const char *path, const char *model, bool writes, struct storaged_error *err);
