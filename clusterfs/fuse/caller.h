/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Identifies the process that makes a request. The kernel names only the thread, and /proc says whether two threads
 * belong to one process.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Returns whether both threads are alive and belong to one process. */
bool caller_is_same(pid_t a, pid_t b);
/* Returns whether the process has the file open. With `to_write`, the file must be open for writing. */
bool caller_has_open(pid_t pid, uint64_t ino, bool to_write);
