/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A dataset whose children are a storage's volumes, on this node or on a server. */
#include <limits.h>

#include "common-zfs/dataset.h"

#define ZFS_KSTAT "/proc/spl/kstat/zfs/"
#define ZFS_ARGS(...) ((const char *const[]) { __VA_ARGS__, NULL })
#define ZFS_READ(z, ret, err, ...) (z)->access->run(z, ZFS_ARGS("zfs", __VA_ARGS__), ret, err)
#define ZFS_RUN(z, err, ...) ZFS_READ(z, NULL, err, __VA_ARGS__)

typedef struct Zfs Zfs;

/* How this node reaches the pool and the data. Each `name` is relative to the storage's dataset. */
typedef struct ZfsAccess {
        /* Runs a program on the machine that has the pool. `ret` gets the output, and may be NULL. */
        int (*run)(Zfs *z, const char *const *argv, char **ret, STORAGED_ERR);
        /* Reads one of the kernel's files about the pool. *ret is NULL if it does not exist. */
        int (*read_file)(Zfs *z, const char *path, char **ret, STORAGED_ERR);
        /*
         * Makes a volume available for use, after it was created or after the callback `withdraw` has taken it out of
         * use. `state` is the result of `withdraw`, or 0.
         */
        int (*publish)(Zfs *z, const char *name, bool is_filesystem, int state, STORAGED_ERR);
        /*
         * Proves that nothing uses the volume, before it is destroyed, renamed or replaced. Returns -EBUSY if it is in
         * use.
         */
        int (*withdraw)(Zfs *z, const Dataset *d, STORAGED_ERR);
        /* Provides the device or directory on this node, until `release`. */
        int (*attach)(Zfs *z, const char *name, bool is_filesystem, char ret[static PATH_MAX], STORAGED_ERR);
        void (*release)(Zfs *z, const char *name); /* optional: undoes `attach` */
        bool has_only_disks;
} ZfsAccess;

/* The state that both ZFS types share. It is the first member of a plugin's `self`. */
struct Zfs {
        const struct storaged_host *host;
        const ZfsAccess *access;
        char storage[ZFS_NAME_MAX];
        char dataset[ZFS_NAME_MAX];    /* the property `pool` */
        char pool[ZFS_NAME_MAX];       /* the first component of `dataset` */
        char temporary[ZFS_NAME_MAX];  /* this process's name for unfinished datasets and snapshots */
        char device_dir[PATH_MAX / 2]; /* has a link to each active disk */
        uint64_t block_bytes;          /* the block size of new disks; 0 for the default of ZFS */
        bool is_sparse;
};

/* An argument of a command. */
typedef struct ZfsWord {
        char text[2 * STORAGED_VOLNAME_MAX];
} ZfsWord;

ZfsWord zfs_word(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
#define ZFS_WORD(...) (zfs_word(__VA_ARGS__).text) /* valid until the end of the statement */
#define ZFS_FULL(z, name) ZFS_WORD("%s/%s", (z)->dataset, name)

static inline bool zfs_is_subvol(STORAGED_VOL)
{
        return str_eq(vol->format, "subvol");
}

static inline bool zfs_is_volume(const Zfs *z, const Dataset *d, STORAGED_VOL)
{
        return d->is_filesystem == zfs_is_subvol(vol) && !(d->is_filesystem && z->access->has_only_disks);
}

int zfs_init(Zfs *z, const struct storaged_host *host, const ZfsAccess *access, const struct storaged_config *config,
             STORAGED_ERR);
/*
 * Runs a local program. `ret` gets the output, and may be NULL. The host's proc_run() is not used, because it would
 * also kill the commands that clean up after a cancellation.
 */
int zfs_exec(const char *const *argv, char **ret, STORAGED_ERR);
int zfs_check_name(const Zfs *z, const char *name, STORAGED_ERR);
/*
 * Triggers the fault injection point named `point`, and checks that we still hold the cluster lock. Call this right
 * before a change.
 */
int zfs_commit(const Zfs *z, const char *point, STORAGED_ERR);
/* For loops that wait for udev: pauses, and returns false once `end_usec` has passed. */
bool zfs_pause(uint64_t end_usec);

int zfs_read_children(Zfs *z, Datasets *ret, STORAGED_ERR);
int zfs_read_family(Zfs *z, const char *name, Datasets *ret, STORAGED_ERR);
/* Reads a volume with its snapshots and children. Returns -ENOENT if the volume or the optional `snap` is missing. */
int zfs_find(Zfs *z, STORAGED_VOL, const char *snap, Datasets *ret, STORAGED_ERR);
/* Like zfs_find(), but first removes what this node's interrupted exports of the volume have left. */
int zfs_find_to_change(Zfs *z, STORAGED_VOL, const char *snap, Datasets *ret, STORAGED_ERR);
/* Reads a numeric property. *ret is 0 if the value is not a number. */
int zfs_get_number(Zfs *z, const char *full, const char *property, uint64_t *ret, STORAGED_ERR);

/* Destroys a volume with its snapshots. ZfsAccess.withdraw must have shown that nothing uses the volume. */
int zfs_destroy(Zfs *z, const char *full, STORAGED_ERR);
/* Removes a temporary dataset, if it exists. After a failure, zfs_sweep() tries again. */
void zfs_discard(Zfs *z, const char *name);
/* Removes the temporary datasets of this process and of this node's dead processes. */
int zfs_sweep(Zfs *z, STORAGED_ERR);
