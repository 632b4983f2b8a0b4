/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A program or plugin that is kept open. An upgrade replaces these files some time before it restarts the daemon, whose
 * workers must remain those of its own release.
 */
#define PINNED_PATH_MAX 32

/* A descriptor above those that a worker inherits, or a negative errno. */
int pinned_open(const char *path);
/*
 * A path of the file that `fd` has open. That is `path` unless it was replaced or removed, so that ps and debuggers
 * normally show the real name; also if `fd` is negative.
 */
const char *pinned_get_path(int fd, const char *path, char buf[static PINNED_PATH_MAX]);
