/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Maps a guest's files to volumes. `places` says where the storages keep their volumes. It is an array of Place
 * (modules/guest/places.h), as [{"storage", "dir", "prefix"?, "hints"?, "flat"?, "strict"?, "remote"?}].
 */
#include "wire/json.h"

/*
 * Appends the file's volume id on each storage that contains it, without duplicates. For `name`, see qemu_file_parse().
 */
int place_find(json_object *places, const char *name, json_object *volids);
/*
 * Like place_find(), for the path that the kernel shows for a descriptor. Such a path has no links, so the file is not
 * accessed. Files outside a storage's layout count only for guests.
 */
int place_find_open(json_object *places, const char *path, bool is_of_guest, json_object *volids);
/* Returns a file name for the volume that place_find() understands, or -ENOENT if its storage is not in `places`. */
int place_name(json_object *places, const char *volid, char **ret);
/*
 * Returns 1 if two ids with the same volume name lead to the same directory, volume group or pool; else 0 or -ENOMEM.
 */
int place_is_same(json_object *places, const char *volid, const char *other);
/* Sets "path", "volume" and "aliases" of a disk, and "format" if the name has one. */
int place_describe(json_object *places, const char *name, json_object *disk);
/*
 * Checks whether `name`, a path or volume id, reaches `subject`, a volume or a storage, through a second mount or a
 * linked directory. Comparing names would miss that. If so, sets "volume" in the result.
 */
int place_find_indirect(json_object *places, const char *subject, const char *name, json_object *row);
/* Returns the present name of the device at `path`, as /dev/VG/LV or rbd:POOL/IMAGE, or NULL. The caller frees it. */
char *place_name_device(const char *path);
