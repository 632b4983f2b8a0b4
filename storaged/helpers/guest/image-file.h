/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An image or a device that is no volume, as the source of a move (modules/move/file.h). */
#include <storaged/error.h>

#include "wire/json.h"

/*
 * args: {"path", "offset"? (of a member in that tar archive), "names"?: paths}. The result: {"ctime": it changes with
 * each write, "file-size", "device", "network": other hosts may mount it, "same": {name: 1} for those that lead to it,
 * "writer"?: a pid, "mounted", "refers": its header names other files, or is invalid, "resembles"?: a format}.
 */
int image_file_inspect(json_object *args, json_object **ret, struct storaged_error *err);
/* Removes a regular file, unless a process has it open or an image in its directory is built on it. */
int image_file_remove(const char *path, json_object *bases, struct storaged_error *err);
