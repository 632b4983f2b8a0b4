/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activates and deactivates the server's volumes on this node. An active volume has a symlink that points to udev's
 * link for its WWID.
 */
#include "zfs/disk.h"

#include "base/try.h"
#include "common-zfs/operations.h"
#include "zfs/paths.h"

#define LINK_OF(s, name) ZFS_WORD("%s/%s", (s)->zfs.device_dir, name)

static bool is_active(const Server *s, const char *name)
{
        return access(LINK_OF(s, name), F_OK) == 0;
}

static int reach(Server *s, const char *name, bool is_linked, Disk *ret, STORAGED_ERR)
{
        int lun = TRY(server_add_lun(s, name, s->attached, err));

        return paths_add(s->target, (unsigned) lun, s->attached, is_linked ? name : NULL, ret, err);
}

static int activate(Server *s, const char *name, Disk *ret, STORAGED_ERR)
{
        return reach(s, name, true, ret, err);
}

static int deactivate(const Server *s, const char *name, STORAGED_ERR)
{
        ZfsWord wwid = paths_get_linked_wwid(LINK_OF(s, name));

        if (wwid.text[0])
                TRY(paths_remove(s->target, wwid.text, err));
        (void) unlink(LINK_OF(s, name)); /* remove the volume's symlink, whose device is gone now */
        return 0;
}

int disk_activate(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        int r = TRY(zfs_find(self, vol, snap, &family, err));

        (void) mode;
        return snap ? r : activate(self, vol->name, &(Disk) { 0 }, err);
}

int disk_deactivate(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        return snap ? 0 : deactivate(self, vol->name, err);
}

int disk_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR)
{
        Disk d = { 0 };
        int r = TRY(zfs_resize(self, vol, bytes, err));

        if (!is_active(self, vol->name))
                return r;
        TRY(activate(self, vol->name, &d, err));
        if (d.bytes < bytes)
                return error_set(err, -EIO,
                                 MSG(VOLUME_HAS_GROWN,
                                     "volume '%s' has grown, but not its device: try again when all paths are up"),
                                 vol->volname);
        return 0;
}

/* --- the ZfsAccess callbacks, which export volumes as LUNs and attach them to this node */

int disk_make_synchronous(Zfs *z, const char *full, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;

        TRY(ZFS_READ(z, &text, err, "get", "-Ho", "name", "-d1", "-t", "volume", "-s", "default", "sync", full));
        for (char *rest = text; rest;) {
                const char *volume = strsep(&rest, "\n"), *name = strrchr(volume, '/');

                if (name && (str_skip(name, "/vm-") || str_skip(name, "/base-")))
                        TRY(ZFS_RUN(z, err, "set", "sync=always", volume));
        }
        return 0;
}

static int publish(Zfs *z, const char *name, bool is_filesystem, int was_active, STORAGED_ERR)
{
        Server *s = (Server *) z;

        (void) is_filesystem;
        TRY(disk_make_synchronous(z, ZFS_FULL(z, name), err));
        if (was_active)
                TRY(activate(s, name, &(Disk) { 0 }, err));
        else
                TRY(server_add_lun(s, name, s->attached, err));
        return 0;
}

static int withdraw(Zfs *z, const Dataset *d, STORAGED_ERR)
{
        AUTO(table_deinit) Table table = { 0 };
        Server *s = (Server *) z;
        bool was_active = is_active(s, d->name);
        const Backstore *b;

        TRY(server_read_table(s, &table, err));
        b = table_find(&table, s->base, d->full);
        TRY(server_check_ours(s, b, d->full, err));
        TRY(deactivate(s, d->name, err));
        if (b) {
                TRY(paths_remove(s->target, b->wwid, err));
                if (!str_skip(d->name, ZFS_TEMPORARY))
                        TRY(zfs_commit(z, "unmap.before", err));
                TRY(server_remove_lun(s, b, d->full, err));
        }
        return was_active;
}

static int attach(Zfs *z, const char *name, bool is_filesystem, char ret[static PATH_MAX], STORAGED_ERR)
{
        Disk d = { 0 };
        int r = reach((Server *) z, name, false, &d, err);

        (void) is_filesystem;
        (void) snprintf(ret, PATH_MAX, "%s", d.link);
        return r;
}

static void release(Zfs *z, const char *name)
{
        const Server *s = (Server *) z;

        paths_release(s->target, s->attached, LINK_OF(s, name));
}

const ZfsAccess disk_access = {
        server_run, server_read_file, publish, withdraw, attach, release, .has_only_disks = true
};
