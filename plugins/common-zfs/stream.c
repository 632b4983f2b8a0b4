/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports and imports in the stream formats that other storage types understand. A snapshot is read through a temporary
 * clone, so no property has to change.
 */
#include <fcntl.h>

#include "base/try.h"
#include "common-zfs/operations.h"
#include "common/stream.h"
#include "common/tar.h"

static int check_format(STORAGED_VOL, const char *format, bool has_snapshots, STORAGED_ERR)
{
        const char *plain = zfs_is_subvol(vol) ? "tar+size" : "raw+size";

        if (str_eq(format, plain) && !has_snapshots)
                return 0;
        return error_set_param(err, -EOPNOTSUPP, "format",
                               MSG(VOLUME_NO_SUCH_STREAM, "volume '%s' has no such stream: use %s, without snapshots"),
                               vol->volname, plain);
}

static int copy_device(const Zfs *z, const char *path, struct storaged_stream *s, bool is_import, STORAGED_ERR)
{
        AUTO(closep) int fd = open(path, (is_import ? O_RDWR : O_RDONLY) | O_CLOEXEC);
        struct storaged_disk disk = { .size = sizeof(disk), .name = path, .fd = fd };

        if (fd < 0)
                return error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), path);
        if (!is_import)
                return z->host->stream_send(z->host->handle, s, &disk, err);
        disk.flags = STORAGED_DISK_ZEROED;
        TRY(z->host->stream_receive(z->host->handle, s, &disk, err));
        return stream_need_sectors(s, err);
}

static int copy_data(Zfs *z, const char *name, bool is_filesystem, struct storaged_stream *s, bool is_import,
                     STORAGED_ERR)
{
        char path[PATH_MAX];
        int r;

        TRY(z->access->attach(z, name, is_filesystem, path, err));
        if (is_filesystem)
                r = (is_import ? tar_receive : tar_send)(z->host, s, path, err);
        else
                r = copy_device(z, path, s, is_import, err);
        if (z->access->release)
                z->access->release(z, name);
        return r;
}

/* Clones the current state. ZFS removes the snapshot together with its clone, so only the clone can be left over. */
static int clone_current_state(Zfs *z, const Dataset *d, STORAGED_ERR)
{
        int r;

        TRY(zfs_take_snapshot(z, d, z->temporary, err));
        r = zfs_create_clone(z, d, z->temporary, z->temporary, err);
        (void) ZFS_RUN(z, NULL, "destroy", "-d", ZFS_WORD("%s@%s", d->full, z->temporary));
        return r;
}

int zfs_export(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots, int fd,
               STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        struct storaged_stream s = STREAM_OF(z->storage, fd);
        const bool is_now = str_eq(snap, STORAGED_SNAPSHOT_NOW);
        int r;

        TRY(check_format(vol, stream_format, with_snapshots, err));
        TRY(is_now ? zfs_find_to_change(z, vol, NULL, &family, err) : zfs_find(z, vol, snap, &family, err));
        TRY(family_check_childless(&family, err)); /* tar would leave child datasets out */
        if (zfs_is_subvol(vol))
                s.bytes = family.items->bytes;
        if (!snap)
                return copy_data(z, vol->name, zfs_is_subvol(vol), &s, false, err);
        r = is_now ? clone_current_state(z, family.items, err)
                   : zfs_create_clone(z, family.items, snap, z->temporary, err);
        if (r == 0)
                r = copy_data(z, z->temporary, zfs_is_subvol(vol), &s, false, err);
        zfs_discard(z, z->temporary);
        return r;
}

static int pick_name(Zfs *z, const struct storaged_import_spec *spec, STORAGED_VOL, ZFS_RET, STORAGED_ERR)
{
        int r = zfs_pick_name(z, vol->vmid, zfs_is_subvol(vol), vol->name, ret_volname, err);

        return r == -EEXIST && spec->allow_rename
                       ? zfs_pick_name(z, vol->vmid, zfs_is_subvol(vol), NULL, ret_volname, err)
                       : r;
}

static int finish_import(Zfs *z, const struct storaged_import_spec *spec, STORAGED_VOL, ZFS_RET, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        TRY(z->host->lock(z->host->handle, true, err));
        TRY(zfs_commit(z, "import.written", err));
        TRY(pick_name(z, spec, vol, ret_volname, err));
        TRY(zfs_read_family(z, z->temporary, &family, err));
        return zfs_give_name(z, &family, ret_volname,
                             str_skip(ret_volname, "base") && !family_find_snapshot(&family, ZFS_BASE_SNAPSHOT), err);
}

int zfs_import_with(Zfs *z, zfs_fill_fn fill, const struct storaged_import_spec *spec, STORAGED_VOL, int fd, ZFS_RET,
                    STORAGED_ERR)
{
        int r;

        TRY(pick_name(z, spec, vol, ret_volname, err));
        r = fill(z, vol, fd, err);
        if (r == 0)
                r = finish_import(z, spec, vol, ret_volname, err);
        if (r < 0)
                zfs_discard(z, z->temporary);
        return r;
}

static int fill_plain(Zfs *z, STORAGED_VOL, int fd, STORAGED_ERR)
{
        struct storaged_stream s = STREAM_OF(z->storage, fd);

        TRY(z->host->stream_open(z->host->handle, &s, err));
        TRY(zfs_create(z, z->temporary, zfs_is_subvol(vol), s.bytes, err));
        return copy_data(z, z->temporary, zfs_is_subvol(vol), &s, true, err);
}

int zfs_import(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd, ZFS_RET, STORAGED_ERR)
{
        TRY(check_format(vol, spec->stream_format, spec->with_snapshots || spec->base, err));
        return zfs_import_with(self, fill_plain, spec, vol, fd, ret_volname, err);
}
