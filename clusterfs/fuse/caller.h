/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Which process makes a request. The kernel gives the thread; only /proc says whether two threads belong to one
 * process.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Both threads are alive and belong to one process. */
bool caller_is_same(pid_t a, pid_t b);
/* Does the process have the file open, or open for writing? */
bool caller_has_open(pid_t pid, uint64_t ino, bool to_write);
