/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Looks up an absolute path that may be on a storage that hangs. */
#include <stdbool.h>
#include <sys/stat.h>

typedef struct Lookup {
        struct stat st;
        char *real; /* the path without links */
} Lookup;

/* The errors of stat() and realpath(), or -ETIMEDOUT after two seconds; then sooner for the paths near it. */
int lookup_path(const char *path, Lookup *ret);
/* The same, but `real` keeps the links, and has each name in the case in which its directory lists it. */
int lookup_spelling(const char *path, Lookup *ret);
/* Whether it or a path beside it has timed out in this request. */
bool lookup_is_silent(const char *path);
void lookup_deinit(Lookup *l);
/* A new request begins: the paths that did not answer are tried again, unless a recent lookup still hangs. */
void lookup_forget(const char *root);
