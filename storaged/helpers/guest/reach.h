/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Tests whether guests still reach their disks, by an uncached read from each disk that they have open for writing.
 * Returns a row for each process in args["pids"], and then for each other QEMU unless args["only-these"] is set.
 *
 * A row is {"pid", "fails"?, "reader"?, "remote"?, "lock-lost"?}. "reader" is our child process whose test read still
 * hangs. "remote" means that the guest also has disks that don't go through the kernel. "lock-lost" means that a file
 * is readable, but not through the guest's descriptor.
 *
 * args["before"] is the previous answer. Reads that still hang from then are not started again.
 */
int reach_read(const char *root, json_object *args, json_object **ret);
