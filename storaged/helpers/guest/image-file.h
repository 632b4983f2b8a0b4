/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Inspects and removes the source of a move that is a plain image or device, not a volume (modules/move/file.h). */
#include <storaged/error.h>

#include "wire/json.h"

/*
 * Describes an image file or a device. `args` is {"path", "offset"? (of a member in that tar archive), "names"?:
 * paths}. Returns {"ctime": a value that changes with each write, "file-size", "device", "network": other hosts may
 * mount the file, "same": {name: 1} for the names that lead to the file, "writer"?: a pid, "mounted", "refers": the
 * header names other files, or is invalid, "resembles"?: a format}.
 */
int image_file_inspect(json_object *args, json_object **ret, struct storaged_error *err);
/* Removes a regular file, unless a process has it open or an image in its directory is built on it. */
int image_file_remove(const char *path, json_object *bases, struct storaged_error *err);
