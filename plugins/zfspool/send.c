/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports and imports ZFS streams. ZFS can send only snapshots, so a volume's current state is sent as a temporary
 * snapshot, which both sides remove afterwards.
 *
 * When receiving, we don't let the stream set its own mount point or shares. We also don't pass -F, so a stream never
 * overwrites local changes.
 */
#include "base/try.h"
#include "zfspool/send.h"

static int run_stream(const Zfs *z, const char *const *argv, int in, int out, STORAGED_ERR)
{
        struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = in, .stdout_fd = out };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = z->host->proc_run(z->host->handle, &proc, &result, err);

        free(result.out);
        if (r == 0 && result.status != 0)
                return error_set(err, zfs_code_from_message(result.last_error), "zfs %s: %s", argv[1],
                                 result.last_error);
        return r;
}

static int send_snapshot(Zfs *z, const char *full, const struct storaged_difference_spec *spec, int fd, STORAGED_ERR)
{
        if (!spec->base)
                return run_stream(z, ZFS_ARGS("zfs", "send", spec->with_snapshots ? "-R" : "-p", full), -1, fd, err);
        return run_stream(
                z, ZFS_ARGS("zfs", "send", spec->with_snapshots ? "-pI" : "-pi", ZFS_WORD("@%s", spec->base), full), -1,
                fd, err);
}

int send_export_difference(void *self, STORAGED_VOL, const struct storaged_difference_spec *spec, int fd, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        Zfs *z = self;
        const char *snap = str_eq(spec->snapshot, STORAGED_SNAPSHOT_NOW) ? NULL : spec->snapshot;
        ZfsWord full = zfs_word("%s/%s@%s", z->dataset, vol->name, snap ?: z->temporary);
        int r;

        if (!str_eq(spec->stream_format, "zfs"))
                return zfs_export(z, vol, spec->stream_format, spec->snapshot, spec->with_snapshots || spec->base, fd,
                                  err);
        if (spec->base)
                TRY(zfs_find(z, vol, spec->base, &family, err));
        TRY(zfs_find_to_change(z, vol, snap, &family, err));
        TRY(family_check_childless(&family, err));
        if (!snap)
                TRY(zfs_take_snapshot(z, family.items, z->temporary, err));
        r = send_snapshot(z, full.text, spec, fd, err);
        /* Remove the temporary snapshot. If this fails, the volume's next change removes it. */
        if (!snap)
                (void) ZFS_RUN(z, NULL, "destroy", "-d", full.text);
        return r;
}

int send_export(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots, int fd,
                STORAGED_ERR)
{
        const struct storaged_difference_spec spec = { sizeof(spec), stream_format, NULL, snap, with_snapshots };

        return send_export_difference(self, vol, &spec, fd, err);
}

static int receive(Zfs *z, STORAGED_VOL, const char *name, int fd, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };

        TRY(run_stream(z,
                       ZFS_ARGS("zfs", "receive", "-u", "-xmountpoint", "-xsharenfs", "-xsharesmb", "-xencryption",
                                ZFS_FULL(z, name)),
                       fd, -1, err));
        TRY(zfs_read_family(z, name, &family, err));
        TRY(family_check_childless(&family, err));
        if (family.items->is_filesystem != zfs_is_subvol(vol))
                return error_set(
                        err, -EINVAL,
                        MSG(STREAM_NOT_CONTAIN_VOLUME_FORMAT, "the stream does not contain a volume of format %s"),
                        vol->format);
        VEC_EACH (d, &family)
                if (d->snapshot && str_skip(d->snapshot, ZFS_TEMPORARY))
                        TRY(ZFS_RUN(z, err, "destroy", d->full));
        return 0;
}

static int receive_new(Zfs *z, STORAGED_VOL, int fd, STORAGED_ERR)
{
        return receive(z, vol, z->temporary, fd, err);
}

static int receive_difference(Zfs *z, STORAGED_VOL, const char *base, int fd, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        uint64_t written = 0;
        int r;

        TRY(zfs_find_to_change(z, vol, base, &family, err));
        TRY(family_check_latest(&family, family_find_snapshot(&family, base), err));
        TRY(z->access->withdraw(z, family.items, err));
        r = zfs_get_number(z, family.items->full, "written", &written, err);
        if (written > 0)
                r = error_set(err, -EBUSY,
                              MSG(HAS_CHANGED_SINCE_SNAPSHOT, "%s has changed since snapshot '%s': roll it back first"),
                              family.items->full, base);
        if (r == 0)
                r = receive(z, vol, vol->name, fd, err);
        return zfs_put_back(z, family.items, 0, r, err);
}

int send_import(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd, ZFS_RET, STORAGED_ERR)
{
        if (!str_eq(spec->stream_format, "zfs"))
                return zfs_import(self, spec, vol, fd, ret_volname, err);
        if (!spec->base)
                return zfs_import_with(self, receive_new, spec, vol, fd, ret_volname, err);
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", vol->volname);
        return receive_difference(self, vol, spec->base, fd, err);
}
