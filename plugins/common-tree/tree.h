/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A directory tree, served by the local kernel (tree-local.c) or by a library that speaks to a server (nfs, cephfs).
 * Paths are relative to the root, without a leading slash; "" is the root. `..` and symbolic links are refused (-ELOOP,
 * -EXDEV) or not followed. Every function returns 0 (or a count) or a negative errno. One thread at a time.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/statvfs.h>
#include <sys/types.h>

#include <storaged/cleanup.h>

#define TREE_PATH_MAX 4096
#define TREE_NAME_MAX 256 /* including the NUL */

enum TreeType {
        TREE_FILE = 1,
        TREE_DIR,
        TREE_LINK,
        TREE_OTHER,
};

typedef struct TreeAttr {
        uint32_t type; /* enum TreeType */
        uint32_t mode; /* permission bits */
        uint32_t n_links;
        uint64_t inode, dev;
        uint64_t bytes;             /* length */
        uint64_t used_bytes;        /* allocated */
        int64_t mtime_ns, ctime_ns; /* nanoseconds since the epoch */
} TreeAttr;

typedef struct TreeSpace {
        uint64_t total_bytes, avail_bytes,
                used_bytes; /* used = total - free; avail: what root or this user can still write */
} TreeSpace;

typedef struct Tree Tree;
typedef struct TreeFile TreeFile; /* opened for reading */

/*
 * Receives the entries of a directory, without "." and "..", in no order. `attr` is NULL with TREE_NAMES_ONLY. Symbolic
 * links are TREE_LINK. A non-zero return value stops the listing and is returned by it.
 */
typedef int (*TreeEntryFn)(void *userdata, const char *name, const TreeAttr *attr);

/* The same for the directory many->names[index]. */
typedef int (*TreeManyFn)(void *userdata, size_t index, const char *name, const TreeAttr *attr);

/* Lists many directories in one call. */
typedef struct TreeMany {
        const char *dir;          /* their parent */
        const char *const *names; /* their names, without slashes; entries come in this order */
        size_t n;
        TreeManyFn fn;
        void *userdata;
        size_t n_listed; /* result: finished directories; after an error names[n_listed] is the one that failed */
} TreeMany;

enum TreeListFlags {
        TREE_NAMES_ONLY = 1 << 0,
};

enum TreeRenameFlags {
        TREE_NO_REPLACE = 1 << 0, /* -EEXIST if `to` is there, atomically (link + unlink where rename cannot) */
};

typedef struct TreeOps {
        void (*free)(Tree *t);
        int (*list)(Tree *t, const char *dir, unsigned flags, TreeEntryFn fn, void *userdata); /* -ENOENT, -ENOTDIR */
        int (*stat)(Tree *t, const char *path, TreeAttr *ret);  /* doesn't follow links */
        int (*open)(Tree *t, const char *path, TreeFile **ret); /* regular files only; -ELOOP for a link */
        ssize_t (*pread)(Tree *t, TreeFile *f, void *buf, size_t n,
                         uint64_t offset); /* short only at the end of the file */
        void (*close)(Tree *t, TreeFile *f);
        int (*create)(Tree *t, const char *path, uint64_t bytes, uint32_t mode); /* sparse; -EEXIST */
        int (*truncate)(Tree *t, const char *path, uint64_t bytes);
        int (*write)(Tree *t, const char *path, const void *data, size_t n, uint32_t mode); /* new file; -EEXIST */
        int (*link)(Tree *t, const char *from, const char *to);                             /* -EEXIST */
        int (*rename)(Tree *t, const char *from, const char *to, unsigned flags);
        int (*unlink)(Tree *t, const char *path);
        int (*mkdir)(Tree *t, const char *path, uint32_t mode); /* -EEXIST */
        int (*rmdir)(Tree *t, const char *path);                /* -ENOTEMPTY */
        int (*chmod)(Tree *t, const char *path, uint32_t mode);
        int (*space)(Tree *t, TreeSpace *ret);
        int (*list_many)(Tree *t, TreeMany *many); /* optional; call tree_list_many() instead */
        /* These may be NULL. */
        int (*allocate)(Tree *t, const char *path, uint64_t offset, uint64_t bytes); /* reserves blocks */
        int (*set_immutable)(Tree *t, const char *path, bool on);
} TreeOps;

struct Tree {
        const TreeOps *ops;
};

static inline Tree *tree_free(Tree *t)
{
        if (t)
                t->ops->free(t);
        return NULL;
}
DEFINE_CLEANUP(Tree *, tree_free)

/* --- for every tree (tree.c) */

/*
 * Lists one directory after the other; `fn` runs on the calling thread. Names that are missing, or no directories (a
 * link), are skipped: -ENOENT, -ENOTDIR, -ELOOP, -EXDEV. Any other error, or a non-zero return value of `fn`, stops the
 * listing and is returned.
 */
int tree_list_many(Tree *t, TreeMany *many);
/* True for the errors that tree_list_many() skips. */
bool tree_is_no_directory(int r);
/* True if that error of chmod means that the share's ACLs decide instead, as on ZFS with aclmode=restricted. */
bool tree_forbids_chmod(int r);
/*
 * 1 if the path leads to a file whose name is spelled differently, as on SMB, which ignores case; else 0, or -errno.
 * -EIO: such a file system has the file, but does not list it.
 */
int tree_is_misspelled(Tree *t, const char *path);
/* Reads at most the first `max` bytes of a file and adds a NUL. Free *ret. */
int tree_read_file(Tree *t, const char *path, size_t max, char **ret, size_t *ret_n);
/* Replaces the file atomically: writes `tmp` in the same directory, then renames it. */
int tree_write_file(Tree *t, const char *path, const char *tmp, const void *data, size_t n, uint32_t mode);
/* Creates the directory and its parents, unless they exist. -ELOOP: one is a link; -ENOTDIR: one is something else. */
int tree_mkdir_p(Tree *t, const char *path, uint32_t mode);
/* Removes the directory and its content. Doesn't follow links; -ELOOP if it has more than `depth` levels. */
int tree_remove_all(Tree *t, const char *path, unsigned depth);

/* --- the local kernel (tree-local.c) */

/* A tree with this root. -ENOENT, -ENOTDIR. */
int tree_local_new(const char *root, Tree **ret);
/*
 * Until the next call, follows links that an administrator has put in place of these directories or their parents
 * (tree-local-links.c says which). Below any other link the result is still -ELOOP.
 */
int tree_local_follow(Tree *t, const char *const *dirs, size_t n);
/* What the link `path` leads to, if an administrator has made it. Else, and for other trees, -ELOOP. */
int tree_local_stat_target(Tree *t, const char *path, TreeAttr *ret);
/*
 * On a shared file system, makes the kernel ask the server again for each directory on the way to `path`, and for the
 * files in the last one whose names end in that of `path`. What is missing is skipped.
 */
int tree_local_refresh(Tree *t, const char *path);
/*
 * Whether stat, list and open ask the file server instead of trusting the kernel's cache, which hides the changes of
 * other nodes for up to a minute. Off at first.
 */
void tree_local_set_uncached(Tree *t, bool is_uncached);
TreeSpace tree_local_space_of(const struct statvfs *v);
/* openat2(2) below the root, without following links; a new descriptor or -errno. */
int tree_local_openat(Tree *t, const char *path, int flags, uint32_t mode);
/*
 * For a new, empty image of that size. QEMU finds the alignment for direct I/O by reading the first block; if that is a
 * hole, it assumes 4096.
 */
void tree_local_fill_first_block(int fd, uint64_t bytes);
