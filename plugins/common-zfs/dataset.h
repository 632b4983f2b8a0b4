/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Parses and evaluates the output of ZFS commands. These functions do no I/O, and are fuzzed. */
#include <storaged/plugin.h>

#include "base/macro.h"
#include "base/str.h"
#include "base/vec.h"

#define ZFS_NAME_MAX 256
#define ZFS_BASE_SNAPSHOT "__base__"  /* the snapshot of a template from which clones are made */
#define ZFS_TEMPORARY "storaged-tmp-" /* the prefix of temporary names; NODE-PID follows */
#define DATASET_COLUMNS \
        "name,type,volsize,refquota,logicalreferenced,creation,origin,volblocksize,userrefs,objsetid,clones"

typedef struct Dataset {
        const char *full;     /* the full name, such as tank/data/vm-100-disk-0@one */
        const char *name;     /* the name within the storage, such as vm-100-disk-0@one */
        const char *snapshot; /* the part after the @, or NULL */
        const char *origin;   /* a clone's origin, in the form of `name`; NULL unless in the same storage */
        const char *parent;   /* like `origin`, or the full name of an origin outside the storage */
        const char *clones;   /* the full names of a snapshot's clones, or NULL */
        uint64_t bytes;       /* the size; for a file system, its quota or 0 */
        uint64_t data_bytes;  /* the amount of data before compression */
        uint64_t block_bytes, ctime, id;
        bool is_filesystem, is_held;
} Dataset;

/* A list of datasets in the order of creation. A "family" is a volume, followed by its snapshots and children. */
typedef struct Datasets {
        Dataset *items;
        size_t n, size;
        char *text;
} Datasets;

typedef struct PoolHealth {
        char device[ZFS_NAME_MAX]; /* the last device that is not online or has errors, or "" */
        bool is_degraded;          /* a device is not online, not counting caches and spares */
        bool has_lost_data;
} PoolHealth;

/* Returns true if no character of the name is special to a shell or to ZFS. `more` lists other characters to accept. */
bool zfs_name_is_valid(const char *name, const char *more);
/* Returns the process ID in a temporary name, or 0 if the name is another node's or not temporary. */
int zfs_name_get_owner(const char *name, const char *node);
int zfs_code_from_message(const char *message);
/* Rounds a size up to whole MiB and whole blocks. */
uint64_t zfs_round_size(uint64_t bytes, uint64_t block_bytes);
/* Parses a block size such as "16k". Returns 0 if ZFS has no such block size. */
uint64_t zfs_parse_block_size(const char *text);

/* Parses d->text in place, and keeps the rows below `pool`. Returns -EBADMSG for a malformed row. */
int datasets_parse(Datasets *d, const char *pool);
void datasets_deinit(Datasets *d);
const Dataset *family_find_snapshot(const Datasets *family, const char *snap);
/* Returns -EBUSY if anything but its own snapshots depends on the volume. */
int family_check_free(const Datasets *family, STORAGED_ERR);
int family_check_childless(const Datasets *family, STORAGED_ERR);
int family_check_latest(const Datasets *family, const Dataset *snapshot, STORAGED_ERR);
int dataset_check_unneeded(const Dataset *snapshot, STORAGED_ERR);
/* Copies the name of a linked clone's template to `ret`, or "" for other datasets. */
void dataset_get_base(const Dataset *d, char ret[static ZFS_NAME_MAX]);

/* Parses the output of `zpool status -p`. */
void pool_parse_status(const char *text, PoolHealth *ret);
