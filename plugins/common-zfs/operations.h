/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The plugin operations that the types zfs and zfspool share. `self` begins with a Zfs. */
#include "common-zfs/store.h"

#define ZFS_RET char ret_volname[static STORAGED_VOLNAME_MAX]

/* --- pool.c: reporting the pool's space and health */
/* Fails unless the storage can be used. */
int zfs_need_active(Zfs *z, struct storaged_status *ret, STORAGED_ERR);
/*
 * Sets status->reason to a warning if one of the pool's devices has failed. The check may be slow even on a working
 * pool, so nothing else should wait for it.
 */
void zfs_check_devices(Zfs *z, struct storaged_status *status);
int zfs_try(Zfs *z, struct storaged_trial *ret, STORAGED_ERR);
int zfs_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
int zfs_list_stamp(void *self, uint64_t *ret, STORAGED_ERR);

/* --- volume.c: listing, creating and changing volumes */
int zfs_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
             STORAGED_ERR);
int zfs_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
int zfs_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR);
int zfs_alloc(void *self, const struct storaged_alloc_spec *spec, ZFS_RET, STORAGED_ERR);
int zfs_free(void *self, STORAGED_VOL, STORAGED_ERR);
int zfs_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
int zfs_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name, ZFS_RET, STORAGED_ERR);
int zfs_template(void *self, STORAGED_VOL, ZFS_RET, STORAGED_ERR);
int zfs_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid, ZFS_RET, STORAGED_ERR);
/* Picks the name `wanted`, or the guest's next free name if `wanted` is NULL. Returns -EEXIST if the name is taken. */
int zfs_pick_name(Zfs *z, uint32_t vmid, bool is_filesystem, const char *wanted, ZFS_RET, STORAGED_ERR);
int zfs_create(Zfs *z, const char *name, bool is_filesystem, uint64_t bytes, STORAGED_ERR);
int zfs_create_clone(Zfs *z, const Dataset *d, const char *snap, const char *name, STORAGED_ERR);
/* Renames a volume. With `is_template`, the volume also gets the snapshot for clones. */
int zfs_give_name(Zfs *z, const Datasets *family, const char *name, bool is_template, STORAGED_ERR);
/*
 * Makes a volume available again after ZfsAccess.withdraw, which has returned `state`. `r` is the result of the
 * operation that ran in between, and is returned if it is an error.
 */
int zfs_put_back(Zfs *z, const Dataset *d, int state, int r, STORAGED_ERR);
ZfsWord zfs_quota(uint64_t bytes);

/* --- snapshot.c: taking, rolling back and deleting snapshots */
int zfs_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int zfs_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int zfs_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int zfs_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int zfs_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
int zfs_take_snapshot(Zfs *z, const Dataset *d, const char *snap, STORAGED_ERR);

/* --- stream.c: exporting and importing volumes in the formats raw+size and tar+size */
int zfs_export(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots, int fd,
               STORAGED_ERR);
int zfs_import(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd, ZFS_RET, STORAGED_ERR);
/* A callback that creates a dataset under its temporary name, and fills it from the import stream `fd`. */
typedef int (*zfs_fill_fn)(Zfs *z, STORAGED_VOL, int fd, STORAGED_ERR);
int zfs_import_with(Zfs *z, zfs_fill_fn fill, const struct storaged_import_spec *spec, STORAGED_VOL, int fd, ZFS_RET,
                    STORAGED_ERR);

#define ZFS_FEATURES(format_, exports_, with_snapshots_)                                              \
        { .format = (format_),                                                                        \
          .current = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_TEMPLATE | STORAGED_FEATURE_COPY |  \
                     STORAGED_FEATURE_SPARSEINIT | STORAGED_FEATURE_RENAME | STORAGED_FEATURE_RESIZE, \
          .snap = STORAGED_FEATURE_COPY,                                                              \
          .exports = (exports_),                                                                      \
          .exports_with_snapshots = (with_snapshots_),                                                \
          .snapshot_method = "storage" }
#define ZFS_TEMPLATE_FEATURES(format_, exports_, with_snapshots_)                                  \
        { .format = (format_),                                                                     \
          .is_base = true,                                                                         \
          .current = STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY | STORAGED_FEATURE_SPARSEINIT, \
          .snap = STORAGED_FEATURE_COPY,                                                           \
          .exports = (exports_),                                                                   \
          .exports_with_snapshots = (with_snapshots_),                                             \
          .snapshot_method = "storage" }

#define ZFS_MEMBERS                                                                                                 \
        .naming = STORAGED_NAMING_ZFS, .default_format = STORAGED_FORMAT_RAW, .list = zfs_list,                     \
        .list_stamp = zfs_list_stamp, .stat = zfs_stat, .alloc = zfs_alloc, .free = zfs_free, .rename = zfs_rename, \
        .template = zfs_template, .clone = zfs_clone, .snapshot = zfs_snapshot, .rollback = zfs_rollback,           \
        .check_rollback = zfs_check_rollback, .delete_snapshot = zfs_delete_snapshot,                               \
        .list_snapshots = zfs_list_snapshots
