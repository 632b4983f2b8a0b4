/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What ZFS prints, and what follows from it. Pure; fuzzed. */
#include <storaged/plugin.h>

#include "base/macro.h"
#include "base/str.h"
#include "base/vec.h"

#define ZFS_NAME_MAX 256
#define ZFS_BASE_SNAPSHOT "__base__"  /* of a template; its clones start there */
#define ZFS_TEMPORARY "storaged-tmp-" /* NODE-PID follows */
#define DATASET_COLUMNS \
        "name,type,volsize,refquota,logicalreferenced,creation,origin,volblocksize,userrefs,objsetid,clones"

typedef struct Dataset {
        const char *full;     /* tank/data/vm-100-disk-0@one */
        const char *name;     /* vm-100-disk-0@one */
        const char *snapshot; /* one; or NULL */
        const char *origin;   /* like `name`; NULL unless it is in the same storage */
        const char *clones;   /* full names; or NULL */
        uint64_t bytes;       /* of a file system: its quota, or 0 */
        uint64_t data_bytes;  /* before compression */
        uint64_t block_bytes, ctime, id;
        bool is_filesystem, is_held;
} Dataset;

/* In the order of creation. A family is a volume, followed by its snapshots and children. */
typedef struct Datasets {
        Dataset *items;
        size_t n, size;
        char *text;
} Datasets;

typedef struct PoolHealth {
        char device[ZFS_NAME_MAX]; /* the last one that is not online or has errors; or "" */
        bool is_degraded;          /* a device is not online, not counting caches and spares */
        bool has_lost_data;
} PoolHealth;

/* Such a name means nothing to a shell or to ZFS. `more`: other characters to accept. */
bool zfs_name_is_valid(const char *name, const char *more);
/* The process that a temporary name belongs to; 0 if it is another node's, or not temporary. */
int zfs_name_get_owner(const char *name, const char *node);
int zfs_code_from_message(const char *message);
/* Up to whole MiB and whole blocks. */
uint64_t zfs_round_size(uint64_t bytes, uint64_t block_bytes);
/* 0 if ZFS has no such block size. */
uint64_t zfs_parse_block_size(const char *text);

/* Parses d->text in place, and keeps the rows below `pool`. -EBADMSG. */
int datasets_parse(Datasets *d, const char *pool);
void datasets_deinit(Datasets *d);
const Dataset *family_find_snapshot(const Datasets *family, const char *snap);
/* -EBUSY if anything but its own snapshots depends on the volume. */
int family_check_free(const Datasets *family, STORAGED_ERR);
int family_check_childless(const Datasets *family, STORAGED_ERR);
int family_check_latest(const Datasets *family, const Dataset *snapshot, STORAGED_ERR);
int dataset_check_unneeded(const Dataset *snapshot, STORAGED_ERR);
/* The template of a linked clone; or "". */
void dataset_get_base(const Dataset *d, char ret[static ZFS_NAME_MAX]);

/* The output of `zpool status -p`. */
void pool_parse_status(const char *text, PoolHealth *ret);
