/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Files of storaged itself: read whole up to a limit, replaced atomically; directories are created. Below the guarded
 * directory (base/guard.h), each call can also fail with -ETIMEDOUT (no answer within some seconds; a change may still
 * be made later) and -ENOTCONN (the file system is not mounted); fs_strerror() explains them.
 */
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/fence.h"
#include "base/str.h"

/* The state of a file when it was last checked; all 0: there is none. Another content gives another FsSeen. */
typedef struct FsSeen {
        uint64_t inode, bytes, mtime_ns;
} FsSeen;

/*
 * Reads at most `max` bytes; -EFBIG if there are more. *ret is NUL-terminated, and the caller frees it; ret_len may be
 * NULL. -ENOENT and all other errors of open(2), read(2).
 */
int fs_read_file(const char *path, size_t max, char **ret, size_t *ret_len);
/* Temporary file in the same directory, fsync, rename, fsync of the directory: old or new content, never a mix. */
int fs_write_atomic(const char *path, const void *data, size_t len, mode_t mode);
/*
 * The same under a lock: -ESTALE, with the file unchanged, if the lock has passed to someone else. On clusterfs a small
 * file is written by one change (fence_put()), without a temporary file.
 */
int fs_write_fenced(const char *path, const void *data, size_t len, mode_t mode, const Fence *fence);
/* Writes everything, also when interrupted. */
int fs_write_all(int fd, const void *data, size_t len);
/* A descriptor, at offset 0, of a file in memory with this content; or -errno. */
int fs_open_memory(const void *data, size_t len);
/* Creates the directory and its parents; existing ones are left as they are. */
int fs_mkdir_p(const char *path, mode_t mode);
/* A no-op in the cluster directory: what was changed there is already on the other nodes. */
int fs_fsync_dir_of(const char *path);
/*
 * Part of the names of fs_write_atomic()'s temporary files: the node's name, if nodes share the files. Default: the
 * process id. With a constant name, the leftover of a killed process can be found again.
 */
void fs_set_temporary_tag(const char *tag);
/* Removes what an interrupted fs_write_atomic(path) with this tag has left. */
void fs_remove_temporary(const char *path);
/* On failure *ret is untouched. A missing file is not a failure. */
int fs_look(const char *path, FsSeen *ret);
/* The same where the answer is not essential: these wait only for a moment. */
int fs_glance(const char *path, FsSeen *ret);
int fs_glance_file(const char *path, size_t max, char **ret, size_t *ret_len);
int fs_glance_exists(const char *path);
int fs_glance_dir(const char *path, StrList *ret);
int fs_exists(const char *path); /* 1, 0, -errno */
/* 0 also if there is none. */
int fs_unlink(const char *path);
int fs_unlink_fenced(const char *path, const Fence *fence);
/* All but "." and "..", in no order. -ENOENT, … */
int fs_list_dir(const char *path, StrList *ret);
/* Sets its time to now. */
int fs_touch(const char *path);
const char *fs_strerror(int r);
