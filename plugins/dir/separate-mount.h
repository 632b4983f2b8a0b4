/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the file system that is mounted for a directory. Without that mount, volumes would go to the root disk. */
#include <limits.h>
#include <stdbool.h>

typedef struct SeparateMount {
        char point[PATH_MAX];
        bool is_network; /* it is a network or cluster file system, which other nodes can mount as well */
} SeparateMount;

/*
 * Returns 1 if `path`, which need not exist yet, is on a mount of its own, and 0 if it is on one of the system's file
 * systems. `root` is the daemon's root directory, or "".
 */
int separate_mount_find(const char *root, const char *path, SeparateMount *ret);
/* Whether the node's /etc/fstab mounts a file system on `path` at boot, and nothing is mounted there now. */
bool separate_mount_is_missing(const char *root, const char *path);
/* Whether the path is the root of a mount: 1, 0, or -errno. */
int path_is_mount_point(const char *path);
/* Cuts a path down to the part that exists. */
void path_shorten_to_existing(char *path);
