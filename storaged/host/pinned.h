/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps the files of programs and plugins open. An upgrade replaces these files some time before it restarts the
 * daemon, and until then the daemon must start workers of its own release.
 */
#define PINNED_PATH_MAX 32

/* Opens the file, and returns a descriptor above those that a worker inherits, or a negative errno. */
int pinned_open(const char *path);
/*
 * Returns a path of the file that `fd` has open. The result is `path` if the file is still there or `fd` is negative,
 * so that ps and debuggers normally show the real name.
 */
const char *pinned_get_path(int fd, const char *path, char buf[static PINNED_PATH_MAX]);
