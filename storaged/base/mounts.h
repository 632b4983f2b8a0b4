/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What is mounted where, according to the kernel's table: no mount is touched, so nothing can hang. */
#include <stdint.h>

#include "base/str.h"

typedef struct Mount {
        char type[64], source[192], options[384]; /* truncated if longer */
} Mount;

/*
 * The mount that a path is on: 1, or 0 if there is none; -ELOOP for a symbolic link, which may lead anywhere; -errno.
 */
int mounts_find(const char *path, Mount *ret);
/* The same, from a table's text and a path without symbolic links. */
int mounts_text_find(const char *table, const char *path, Mount *ret);
/* Is there a user-space file system (FUSE) at a path? 1, 0, -errno. */
int mounts_is_fuse(const char *path);
/* Appends the paths that other mounts give the same file. `path` has no symbolic links. */
int mounts_list_aliases(const char *path, StrList *ret);
/* The same, from a table's text. */
int mounts_text_list_aliases(const char *table, const char *path, StrList *ret);
/* 60 bits that change with the table of mounts, and with `text`. 0: the table is unreadable. */
uint64_t mounts_hash(const char *text);
