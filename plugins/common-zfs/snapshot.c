/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Snapshots of ZFS volumes. A rollback destroys all later snapshots, so it is only allowed to the latest snapshot. */
#include <fcntl.h>
#include <inttypes.h>

#include "base/try.h"
#include "common-zfs/operations.h"
#include "common/text.h"

#define JOBS_MAX (1u << 20)
/* the user property in which we save the quota, which ZFS snapshots don't keep */
#define SAVED_QUOTA "pve-storage:refquota"

static bool is_internal(const char *snap)
{
        return str_eq(snap, ZFS_BASE_SNAPSHOT) || str_skip(snap, ZFS_TEMPORARY);
}

static int refuse_internal(const char *snap, STORAGED_ERR)
{
        return is_internal(snap)
                       ? error_set_param(err, -EINVAL, "snapshot",
                                         MSG(SNAPSHOT_NAME_RESERVED, "the snapshot name '%s' is reserved"), snap)
                       : 0;
}

int zfs_take_snapshot(Zfs *z, const Dataset *d, const char *snap, STORAGED_ERR)
{
        ZfsWord full = zfs_word("%s@%s", d->full, snap);
        AUTO(closep) int fd = -EBADF;

        if (d->is_filesystem)
                return ZFS_RUN(z, err, "snapshot", "-o", ZFS_WORD(SAVED_QUOTA "=%" PRIu64, d->bytes), full.text);
        /* Flush the device's page cache, which ZFS knows nothing about. */
        fd = open(ZFS_WORD("%s/%s", z->device_dir, d->name), O_RDONLY | O_CLOEXEC);
        if (fd >= 0 && fsync(fd) < 0)
                return error_set(err, -errno, MSG(CANNOT_FLUSH, "can't flush %s: %m"), d->full);
        return ZFS_RUN(z, err, "snapshot", full.text);
}

int zfs_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        TRY(refuse_internal(snap, err));
        TRY(zfs_find_to_change(self, vol, NULL, &family, err));
        TRY(zfs_commit(self, "snapshot.before", err));
        return zfs_take_snapshot(self, family.items, snap, err);
}

static int restore_size(Zfs *z, const Dataset *d, const Dataset *snapshot, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        uint64_t quota;

        if (!d->is_filesystem) /* set volsize, or the device would keep its size from before the rollback */
                return d->bytes == snapshot->bytes
                               ? 0
                               : ZFS_RUN(z, err, "set", ZFS_WORD("volsize=%" PRIu64, snapshot->bytes), d->full);
        TRY(ZFS_READ(z, &text, err, "get", "-Hpo", "value", SAVED_QUOTA, snapshot->full));
        if (sscanf(text, "%" SCNu64, &quota) != 1)
                return 0;
        return ZFS_RUN(z, err, "set", zfs_quota(quota).text, d->full);
}

static int begin_rollback(Zfs *z, STORAGED_VOL, const char *snap, Datasets *family, STORAGED_ERR)
{
        TRY(refuse_internal(snap, err));
        TRY(zfs_find_to_change(z, vol, snap, family, err));
        return family_check_latest(family, family_find_snapshot(family, snap), err);
}

int zfs_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        return begin_rollback(self, vol, snap, &family, err);
}

static int roll_back_withdrawn(Zfs *z, const Dataset *d, const Dataset *snapshot, STORAGED_ERR)
{
        TRY(zfs_commit(z, "rollback.withdrawn", err));
        TRY(ZFS_RUN(z, err, "rollback", snapshot->full));
        return restore_size(z, d, snapshot, err);
}

int zfs_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        int state, r;

        TRY(begin_rollback(z, vol, snap, &family, err));
        state = TRY(z->access->withdraw(z, family.items, err));
        r = roll_back_withdrawn(z, family.items, family_find_snapshot(&family, snap), err);
        return zfs_put_back(z, family.items, state, r, err);
}

/*
 * Refuses to delete a snapshot __replicate_JOB_TIME__ while its Proxmox VE replication job exists. The job can't
 * continue without its last snapshot.
 */
static int refuse_replicated(const Zfs *z, const char *snap, STORAGED_ERR)
{
        const char *rest = str_skip(snap, "__replicate_");
        AUTO(freep) char *jobs = NULL;
        ZfsWord job;

        if (!rest || text_read(ZFS_WORD("%s/etc/pve/replication.cfg", z->host->root), JOBS_MAX, &jobs) < 0 || !jobs)
                return 0;
        job = zfs_word("%.*s", (int) strcspn(rest, "_"), rest);
        if (!strstr(jobs, ZFS_WORD(": %s\n", job.text)))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(REPLICATION_JOB_NEEDS_SNAPSHOT,
                             "a replication job needs snapshot '%s': run `pvesr delete %s` instead"),
                         snap, job.text);
}

int zfs_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        const Dataset *s;

        if (vol->is_base)
                TRY(refuse_internal(snap, err));
        TRY(refuse_replicated(z, snap, err));
        TRY(zfs_find_to_change(z, vol, snap, &family, err));
        s = family_find_snapshot(&family, snap);
        TRY(dataset_check_unneeded(s, err));
        TRY(zfs_commit(z, "delete-snapshot.before", err));
        return ZFS_RUN(z, err, "destroy", s->full);
}

int zfs_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        struct storaged_snapshot row = { .size = sizeof(row) };
        int r = TRY(zfs_find(self, vol, NULL, &family, err));

        VEC_EACH (d, &family)
                if (r == 0 && d->snapshot && !is_internal(d->snapshot)) {
                        row.parent = row.name;
                        row.name = d->snapshot;
                        row.ctime = (int64_t) d->ctime;
                        r = TRY(fn(userdata, &row));
                }
        return r;
}
