/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The directory of one lock in the cluster file system: takes, renews, recognises and removes it. For lock*.c. */
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>
#include <sys/types.h>
#include <time.h>

#include "base/fileid.h"
#include "base/str.h"
#include "base/vec.h"

#define LOCK_LIFE_SEC 120 /* others may take over a lock that was not renewed for this long */
/* The time on which a holder relies. A cluster file system keeps LOCK_LIFE_SEC, even if this node was given more. */
#define LOCK_HELD_USEC(life_sec) (MIN(life_sec, (unsigned) LOCK_LIFE_SEC) * USEC_PER_SEC)

typedef struct LockDir {
        char *parent, *path; /* priv/lock, priv/lock/<name> */
        char *note;          /* <state>/locks/<name> */
        bool is_shared;      /* on FUSE (pmxcfs, clusterfs), which orders all changes; else flock() does */
        bool is_held;
        bool is_removed;   /* by us, since it was last taken */
        bool may_break;    /* if its holder has left the cluster */
        unsigned life_sec; /* LOCK_LIFE_SEC; only on a plain directory can it be another one */
        int fd;            /* O_PATH; keeps the inode number from being reused while the lock is held */
        int note_fd;       /* opened before the lock is taken, empty until then */
        FileId id;
        uint64_t alive_usec; /* before it was made or last renewed; CLOCK_BOOTTIME */
} LockDir;

#define LOCK_DIR_INIT                                                      \
        (LockDir)                                                          \
        {                                                                  \
                .life_sec = LOCK_LIFE_SEC, .fd = -EBADF, .note_fd = -EBADF \
        }

/*
 * An attempt to take a lock that has failed on this node, as when its disk is full. The other nodes may have stored the
 * lock all the same.
 */
typedef struct FailedTake {
        char name[NAME_MAX + 1];
        time_t begun, ended;
} FailedTake;

typedef VEC(FailedTake) FailedTakes;

enum {
        LOCK_DIR_E_BUSY = 1, /* somebody else holds it */
};

int lock_dir_init(LockDir *d, const char *cluster_dir, const char *state_dir, const char *name);
void lock_dir_deinit(LockDir *d);
/* 0, LOCK_DIR_E_BUSY, or a negative errno (-EROFS: no quorum). Removes the lock of a dead holder on the way. */
int lock_dir_take(LockDir *d);
/* True if the directory is still the one that we made. */
bool lock_dir_is_ours(const LockDir *d);
/* Renews the lock. -ESTALE: it is not ours any more. */
int lock_dir_renew(LockDir *d);
/* Removes the directory if it is ours. */
int lock_dir_drop(LockDir *d);
/* Forgets the lock without removing it: it is not ours any more, or might not be by the time we removed it. */
void lock_dir_forget(LockDir *d);
bool lock_dir_is_fuse(const LockDir *d);
/* Seconds since the lock was last renewed; -1 if there is no directory. */
int64_t lock_dir_get_age(const LockDir *d);

/* These remove locks that have no holder any more. They return how many, or a negative errno: try again later. */

/* Those that are noted in state_dir, except for the names that this daemon holds or waits for. */
int lock_dir_recover(const char *cluster_dir, const char *state_dir, const StrList *in_use);
/*
 * On clusterfs, which knows the node of each lock, also those without a note: all from this node's earlier boots,
 * those that only storaged takes, and those that a failed attempt has made. This daemon must take none meanwhile.
 */
int lock_dir_reclaim(const char *cluster_dir, const char *state_dir, const StrList *held, const FailedTakes *failed);
