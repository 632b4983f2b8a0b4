/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by trees that use a library (libnfs, libcephfs); all others use tree.h. */
#include "common-tree/tree.h"

/* Convert the mode and the times of stat(2). */
uint32_t remote_type(uint64_t mode);
int64_t remote_ns(uint64_t sec, uint64_t nsec);

/* Remembers the last directory that was checked for links. The owner sets the first two members. */
typedef struct RemoteWay {
        int (*lstat)(void *userdata, const char *abs, TreeAttr *ret);
        void *userdata;
        char good_dir[TREE_PATH_MAX]; /* neither it nor a parent was a link at good_ms */
        uint64_t good_ms;
} RemoteWay;

/*
 * Makes the path absolute ("a/b" -> "/a/b", "" -> "/") and checks that each parent is a directory and not a link; with
 * `is_last_too` also the last component. -ELOOP: a link; -EXDEV: ".."; -ENOTDIR, -ENOENT, -EINVAL, -ENAMETOOLONG.
 */
int remote_way(RemoteWay *w, const char *path, bool is_last_too, char ret[static TREE_PATH_MAX]);
/* Call it after changing directories. */
void remote_way_forget(RemoteWay *w);

/* Entries of a directory, which is read completely before they are passed on. */
typedef struct RemoteEntry {
        char *name;
        TreeAttr attr;
} RemoteEntry;

typedef struct RemoteList {
        RemoteEntry *items;
        size_t n, n_alloc;
} RemoteList;

/* Adds a copy; skips invalid names. -ENOMEM: out of memory, or too many entries. */
int remote_list_add(RemoteList *l, const char *name, const TreeAttr *attr);
void remote_list_deinit(RemoteList *l);
