/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Appends this node's QEMU processes as guests (wire/guest.h), with their "monitors". `args` is {"places": see place.h,
 * "volume"?, "storage"?}. With "volume" or "storage", only guests that have a matching file or device open are asked
 * for their state and disks. `others` may be NULL; see open_files_of_others().
 */
int scan_guests(const char *root, json_object *args, json_object *guests, json_object *others);
