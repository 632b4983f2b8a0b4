/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the parts of the local tree; all others use tree.h. */
#include <dirent.h>

#include "common-tree/tree.h"

/*
 * Opens the directory of the last component of `path`, and sets *ret_name to that component; a new descriptor or
 * -errno.
 */
int tree_local_open_parent(Tree *t, const char *path, const char **ret_name);

/* False for a file on a network, cluster or FUSE file system. */
bool tree_local_is_local_fs(int fd);

/*
 * The directory in which to resolve `*path`, borrowed: the root, or the target of a link that is followed; *path then
 * becomes the rest of the path.
 */
int tree_local_base(Tree *t, const char **path);
/* Resolves names below `path` in `fd` from now on. The tree owns `fd`. */
int tree_local_add_link(Tree *t, const char *path, int fd);
void tree_local_forget_links(Tree *t);
/* tree_local_openat() below another directory of the tree. For any thread. */
int tree_local_openat_below(Tree *t, int fd, const char *path, int flags, uint32_t mode);
/* Attributes of a name, without following a link; `flags` as for statx(2). For any thread. */
int tree_local_attr(int fd, const char *name, int flags, TreeAttr *ret);
/* The `flags` that tree_local_attr() needs in this tree. */
int tree_local_get_attr_flags(Tree *t);
/* In an uncached tree, asks the server for each directory above `path`. What is missing is skipped. */
int tree_local_refresh_parents(Tree *t, const char *path);

/* A directory being read; uses the buffer of the caller. For any thread, one at a time. */
typedef struct LocalDir {
        int fd; /* owned; -EBADF: none */
        int attr_flags;
        size_t at, n;
        _Alignas(struct dirent64) char buf[16 * 1024];
} LocalDir;

int tree_local_dir_open(LocalDir *d, Tree *t, int below, const char *path);
void tree_local_dir_close(LocalDir *d);
/*
 * The next entry, without "." and ".."; `ret_attr` NULL: only the name. 1; 0: no more; or -errno. The name is valid
 * until the next call.
 */
int tree_local_dir_next(LocalDir *d, const char **ret_name, TreeAttr *ret_attr);
/*
 * Passes the remaining entries of a large directory to `fn`, in order and on the calling thread. Returns 0, or the
 * non-zero result of `fn` that stopped it. *ret_error: 0, or why the directory could not be read to its end.
 */
int tree_local_dir_finish(LocalDir *d, TreeEntryFn fn, void *userdata, int *ret_error);

/* Operations that list directories. */
int tree_local_list(Tree *t, const char *dir, unsigned flags, TreeEntryFn fn, void *userdata);
int tree_local_list_many(Tree *t, TreeMany *many);

/* Operations that change the tree. */
int tree_local_create(Tree *t, const char *path, uint64_t bytes, uint32_t mode);
int tree_local_truncate(Tree *t, const char *path, uint64_t bytes);
int tree_local_write(Tree *t, const char *path, const void *data, size_t n, uint32_t mode);
int tree_local_link(Tree *t, const char *from, const char *to);
int tree_local_rename(Tree *t, const char *from, const char *to, unsigned flags);
int tree_local_unlink(Tree *t, const char *path);
int tree_local_mkdir(Tree *t, const char *path, uint32_t mode);
int tree_local_rmdir(Tree *t, const char *path);
int tree_local_chmod(Tree *t, const char *path, uint32_t mode);
int tree_local_allocate(Tree *t, const char *path, uint64_t offset, uint64_t bytes);
int tree_local_set_immutable(Tree *t, const char *path, bool on);
