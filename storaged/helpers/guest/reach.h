/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Tests whether guests still reach their disks, by an uncached read from each disk that they have open for writing.
 * Returns a row for each of args["pids"], and then for each other QEMU unless args["only-these"] is set. A row is
 * {"pid", "fails"?, "reader"?: the process whose read still hangs, "remote"?: the guest also has disks that the kernel
 * does not know, "lock-lost"?: a file is readable, but not for the guest}. args["before"] is the previous answer, whose
 * readers are not started again.
 */
int reach_read(const char *root, json_object *args, json_object **ret);
