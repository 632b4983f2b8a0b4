/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Reads from each disk that a process has open for writing, past the cache. Answers a row for each of args["pids"], and
 * then for each other QEMU: {"pid", "fails"?, "reader"?: the process whose read still hangs, "remote"?: it also has
 * disks that the kernel does not know}. args["before"] is the last answer; its readers are not started a second time.
 * args["only-these"] leaves the other QEMUs out. "lock-lost" in a row: a file is readable, but not for that process.
 */
int reach_read(const char *root, json_object *args, json_object **ret);
