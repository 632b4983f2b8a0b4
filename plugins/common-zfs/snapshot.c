/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A rollback in ZFS destroys all later snapshots, so only the latest one is accepted. */
#include <fcntl.h>
#include <inttypes.h>

#include "common-zfs/operations.h"
#include "common/text.h"

#define JOBS_MAX (1u << 20)
#define SAVED_QUOTA "pve-storage:refquota" /* snapshots have no quota of their own */

static bool is_internal(const char *snap)
{
        return str_eq(snap, ZFS_BASE_SNAPSHOT) || str_skip(snap, ZFS_TEMPORARY);
}

static int refuse_internal(const char *snap, STORAGED_ERR)
{
        return is_internal(snap) ? error_set_param(err, -EINVAL, "snapshot", "the snapshot name '%s' is reserved", snap)
                                 : 0;
}

int zfs_take_snapshot(Zfs *z, const Dataset *d, const char *snap, STORAGED_ERR)
{
        ZfsWord full = zfs_word("%s@%s", d->full, snap);
        AUTO(closep) int fd = -EBADF;

        if (d->is_filesystem)
                return ZFS_RUN(z, err, "snapshot", "-o", ZFS_WORD(SAVED_QUOTA "=%" PRIu64, d->bytes), full.text);
        /* ZFS knows nothing of the device's page cache. */
        fd = open(ZFS_WORD("%s/%s", z->device_dir, d->name), O_RDONLY | O_CLOEXEC);
        if (fd >= 0 && fsync(fd) < 0)
                return error_set(err, -errno, "can't flush %s: %m", d->full);
        return ZFS_RUN(z, err, "snapshot", full.text);
}

int zfs_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        int r = refuse_internal(snap, err) ?: zfs_find_to_change(self, vol, NULL, &family, err);

        r = r ?: zfs_commit(self, "snapshot.before", err);
        if (r != 0)
                return r;
        return zfs_take_snapshot(self, family.items, snap, err);
}

static int restore_size(Zfs *z, const Dataset *d, const Dataset *snapshot, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        uint64_t quota;
        int r;

        if (!d->is_filesystem) /* or its device keeps the later size */
                return d->bytes == snapshot->bytes
                               ? 0
                               : ZFS_RUN(z, err, "set", ZFS_WORD("volsize=%" PRIu64, snapshot->bytes), d->full);
        r = ZFS_READ(z, &text, err, "get", "-Hpo", "value", SAVED_QUOTA, snapshot->full);
        if (r < 0 || sscanf(text, "%" SCNu64, &quota) != 1)
                return r;
        return ZFS_RUN(z, err, "set", zfs_quota(quota).text, d->full);
}

static int begin_rollback(Zfs *z, STORAGED_VOL, const char *snap, Datasets *family, STORAGED_ERR)
{
        int r = refuse_internal(snap, err) ?: zfs_find_to_change(z, vol, snap, family, err);

        if (r != 0)
                return r;
        return family_check_latest(family, family_find_snapshot(family, snap), err);
}

int zfs_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        return begin_rollback(self, vol, snap, &family, err);
}

int zfs_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        int r = begin_rollback(z, vol, snap, &family, err);
        const Dataset *s = family_find_snapshot(&family, snap);
        int state = r ?: z->access->withdraw(z, family.items, err);

        if (state < 0)
                return state;
        r = zfs_commit(z, "rollback.withdrawn", err) ?: ZFS_RUN(z, err, "rollback", s->full);
        r = r ?: restore_size(z, family.items, s, err);
        return zfs_put_back(z, family.items, state, r, err);
}

/* Without its last snapshot, __replicate_JOB_TIME__, a job of Proxmox VE can't continue. */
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
        return error_set(err, -EBUSY, "a replication job needs snapshot '%s': run `pvesr delete %s` instead", snap,
                         job.text);
}

int zfs_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        int r = (vol->is_base ? refuse_internal(snap, err) : 0) ?: refuse_replicated(z, snap, err) ?: zfs_find_to_change(z, vol, snap, &family, err);
        const Dataset *s = family_find_snapshot(&family, snap);

        r = r ?: dataset_check_unneeded(s, err) ?: zfs_commit(z, "delete-snapshot.before", err);
        if (r != 0)
                return r;
        return ZFS_RUN(z, err, "destroy", s->full);
}

int zfs_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        struct storaged_snapshot row = { .size = sizeof(row) };
        int r = zfs_find(self, vol, NULL, &family, err);

        VEC_EACH (d, &family)
                if (r == 0 && d->snapshot && !is_internal(d->snapshot)) {
                        row.parent = row.name;
                        row.name = d->snapshot;
                        row.ctime = (int64_t) d->ctime;
                        r = fn(userdata, &row);
                }
        return r;
}
