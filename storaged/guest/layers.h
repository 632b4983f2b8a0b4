/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Reads the headers of stopped guests' images. `disks` and the result are needs (wire/guest.h): for each disk, an array
 * of its backing files and data files. A chain ends at a file that can't be read. `places`: see place.h.
 */
int layers_find(json_object *places, json_object *disks, json_object **ret);
