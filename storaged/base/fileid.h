/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Identifies the file or directory at a path, independent of its name. One that is created later under the same name
 * has another identity, even if the inode number is reused: its time of birth differs, to the kernel's clock tick (10
 * ms at HZ=100). User-space file systems have no time of birth, and pmxcfs reuses numbers: see cluster/lock-dir.c.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct FileId {
        uint64_t dev, ino;
        int64_t born_ns; /* since 1970; 0: unknown */
} FileId;

#define FILEID_TEXT_MAX 72

/* Of the path itself, never of a link's target; asks the file system, not its cache. -ENOENT, … */
int fileid_get(const char *path, FileId *ret);
/* The same where the answer is not essential: it waits only for a moment. */
int fileid_glance(const char *path, FileId *ret);
/* The same in the calling thread, whatever the file system: for threads and workers, which may block. */
int fileid_look(const char *path, FileId *ret);
static inline bool fileid_equal(const FileId *a, const FileId *b)
{
        return a->dev == b->dev && a->ino == b->ino && a->born_ns == b->born_ns;
}
void fileid_print(const FileId *id, char ret[static FILEID_TEXT_MAX]);
/* -EINVAL */
int fileid_parse(const char *text, FileId *ret);
