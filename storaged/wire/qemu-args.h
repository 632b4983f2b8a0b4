/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* QEMU's command line, and the file names that it reports. Pure; fuzzed. */
#include "wire/json.h"

#define QEMU_JSON_DEPTH_MAX 288               /* a chain of 256 snapshots, with its filters */
#define QEMU_EVENTS_CHARDEV "storaged-events" /* the id of a monitor to which storaged may stay connected */

/*
 * Parses /proc/PID/cmdline into {"name"?, "uuid"?, "pidfile"?, "monitors": [Unix sockets on which it serves QMP],
 * "events"?: the one that is QEMU_EVENTS_CHARDEV, "files": [file names of its drives], "caches"?}. 0 or -ENOMEM.
 *
 * "caches" lists the drives that set the size of a qcow2 cache: [{"options": "KEY=VALUE,…", "file"?, "drive"?: id}].
 */
int qemu_args_parse(const char *cmdline, size_t len, json_object **ret);

/*
 * Parses a file name (a path, rbd:… or json:…) into {"path": "/…" or "rbd:POOL[/NAMESPACE]/IMAGE", "format"?,
 * "has_offset"?, "options"?: {KEY: value} of an rbd: name}. Other protocols stay as they are, or have no "path".
 * 0 or -ENOMEM.
 */
int qemu_file_parse(const char *name, json_object **ret);
