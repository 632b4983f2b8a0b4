/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Creates and removes local directories that contain only files and links. */
#include <sys/types.h>

/* Creates a directory and its parents, regardless of the umask. Returns 0 or -errno. */
int dirs_make(const char *path, mode_t mode);
void dirs_remove(const char *path);
