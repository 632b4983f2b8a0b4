/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Which volume a guest's file is. `places` says where the storages keep their volumes: an array of the Place of
 * modules/guest/places.h, as [{"storage", "dir", "prefix"?, "hints"?, "flat"?, "strict"?, "remote"?}].
 */
#include "wire/json.h"

/* Appends its ids on all storages that contain it, unless `volids` has them. `name`: see qemu_file_parse(). */
int place_find(json_object *places, const char *name, json_object *volids);
/* The same for a path that the kernel shows for a descriptor, which has no links, so the file is not touched. Loose
 * files count only for guests. */
int place_find_open(json_object *places, const char *path, bool is_of_guest, json_object *volids);
/* The reverse: a name of the volume that place_find() understands. -ENOENT: its storage has no place. */
int place_name(json_object *places, const char *volid, char **ret);
/* Whether the two ids, of one name on two storages, lead to the same directory, volume group or pool. Or -ENOMEM. */
int place_is_same(json_object *places, const char *volid, const char *other);
/* Sets "path", "volume" and "aliases" of a disk, and "format" if the name has one. */
int place_describe(json_object *places, const char *name, json_object *disk);
/*
 * Sets "volume" if the path or volume id `name` leads to `subject`, a volume or a storage, by a way that names don't
 * show: a second mount, or a linked directory.
 */
int place_find_indirect(json_object *places, const char *subject, const char *name, json_object *row);
