/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Looks up an absolute path that may be on a storage that hangs. */
#include <stdbool.h>
#include <sys/stat.h>

typedef struct Lookup {
        struct stat st;
        char *real; /* the path without links */
} Lookup;

/*
 * Runs stat() and realpath(), and returns their errors, or -ETIMEDOUT after two seconds. After a timeout, nearby paths
 * time out sooner.
 */
int lookup_path(const char *path, Lookup *ret);
/* Like lookup_path(), but `real` keeps the links, and has each name in the letter case that its directory lists. */
int lookup_spelling(const char *path, Lookup *ret);
/* Whether the path, or a path beside it, has timed out in this request. */
bool lookup_is_silent(const char *path);
void lookup_deinit(Lookup *l);
/*
 * Forgets which paths have timed out, so that they are looked up again, except those where a recent lookup still hangs.
 * Call this at the start of each request.
 */
void lookup_forget(const char *root);
