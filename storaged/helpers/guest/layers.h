/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <storaged/error.h>
#include <sys/types.h>

#include "wire/json.h"

/*
 * Reads the headers of stopped guests' images. Returns for each of the `disks` an array of its backing files and data
 * files, as disk references (wire/guest.h). A chain ends at a file that can't be read. For `places`, see place.h.
 */
int layers_find(json_object *places, json_object *disks, json_object **ret);
/*
 * Reads the header of every image below a directory, and returns a disk reference for each file that an image is built
 * on: [{"key": the image's path, "role", "path"}]. The storage's own snapshots and linked clones are left out.
 */
int layers_find_overlays(const char *dir, json_object **ret, struct storaged_error *err);

/*
 * Searches for images that may have replaced the disk args["path"], beside the disk and in args["trees"]. A candidate
 * was written after the disk, in the second args["after"] or later, and its name is not a key of args["except"]. Unless
 * it is named after the disk, it was also written since args["written-after"] and created since args["born-after"].
 * With args["with-unwritten"], a candidate may be two seconds older than the disk. That includes an overlay which the
 * guest has never written to, because QEMU flushes the disk once more after it has made the overlay.
 *
 * "overlay"?: an image that is built on the disk. With "certain", it tops the only such chain, which libvirt has made.
 * "copies": the images of the disk's size, by args["format"] or args["size"], created until args["born-before"].
 * "unsearched"?: a tree that could not be read to its end. The limit is two seconds, unless args["patient"] is set.
 * "written": when the disk or that overlay was last written; 0 if it is not a file.
 * "older-mirror"?: args["mirror"] is in that chain, or is a file in a tree and was last written before the chain.
 * "newer-base"?: with args["idle-base"], a backing file was written after the disk.
 * "timeless-base"?: with args["idle-base"], a backing layer is not a file.
 */
int layers_find_newer(json_object *args, json_object **ret, struct storaged_error *err);
/* Returns false, too, if the file or device can't be read. */
bool layers_has_qcow2_magic(const char *path);
/* Whether `guest export` has written the file. */
bool layers_is_exported(const char *path);
bool layers_is_denied(const char *path, uid_t uid, gid_t gid, bool writes);
/* Returns -EPERM if the owner of the file `model` is not allowed to open the image. */
int layers_check_access(const char *path, const char *model, bool writes, struct storaged_error *err);
