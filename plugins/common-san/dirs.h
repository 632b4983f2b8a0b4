/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Directories on the node that have only files and links. */
#include <sys/types.h>

/* With its parents, whatever the umask is. -errno. */
int dirs_make(const char *path, mode_t mode);
void dirs_remove(const char *path);
