/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds and removes the paths to single LUNs. Our iSCSI sessions do not scan for LUNs automatically. A node has paths
 * only to the disks that it uses, so a freed disk leaves no stale paths behind. LUN numbers are reused, so devices are
 * always selected by WWID.
 */
#include "zfs/paths.h"

#include <glob.h>

#include "base/clock.h"
#include "base/try.h"
#include "common-san/attempt.h"
#include "common-san/luns.h"
#include "common/sysfs.h"
#include "common/work.h"
#include "zfs/node.h"

#define KERNEL_MS 20000
#define LINK_USEC (40 * USEC_PER_SEC)
#define BUSY_USEC (5 * USEC_PER_SEC)
/* Runs a command and ignores its failure. multipath is optional, and the callers check the effect. */
#define RUN_OPTIONAL(...) ((void) zfs_exec(ZFS_ARGS(__VA_ARGS__), NULL, NULL))

/* Locks the target's paths against other workers and paths_reconcile(). Returns a descriptor to close. */
static int lock_paths(const Target *t, STORAGED_ERR)
{
        Portal key = { 0 };

        (void) snprintf(key.text, sizeof(key.text), "%s", t->name);
        return attempt_lock_portal(t, &key, err);
}

/* Returns the WWID in a disk's volume name, CHANNEL.ID.LUN.scsi-WWID. */
static const char *get_wwid(const Disk *d)
{
        const char *dash = strchr(d->volname, '-');

        return dash ? dash + 1 : "";
}

static unsigned get_lun(const Disk *d)
{
        unsigned lun;

        return sscanf(d->volname, "%*u.%*u.%u", &lun) == 1 ? lun : UINT_MAX;
}

#define MAP_OF(wwid) ZFS_WORD("/dev/disk/by-id/dm-uuid-mpath-%s", wwid)

static const Disk *find_disk(const Disks *disks, const char *wwid)
{
        const Disk *found = NULL;

        VEC_EACH (d, disks)
                if (str_eq(get_wwid(d), wwid) && (!found || disk_has_map(d)))
                        found = d;
        return found;
}

static ZfsWord get_map_name(const Target *t, const char *block)
{
        ZfsWord name;

        (void) sysfs_text(t->sys, ZFS_WORD("block/%s/dm/name", block), name.text, sizeof(name.text));
        return name;
}

static int send_device_command(const Disk *d, const char *command, STORAGED_ERR)
{
        return work_write(ZFS_WORD("/sys/block/%s/device/%s", d->path, command), "1", KERNEL_MS, err);
}

static int paths_read(const Target *t, Disks *ret, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };

        ret->n = 0;
        TRY(target_list_sessions(t, &sessions, err));
        return luns_read_disks(t, &sessions, ret, err);
}

static int read_lun(const Target *t, const char *wwid, Disks *ret, STORAGED_ERR)
{
        int r = paths_read(t, ret, err);

        for (size_t i = ret->n; i-- > 0;)
                if (!str_eq(get_wwid(&ret->items[i]), wwid))
                        VEC_REMOVE(ret, i);
        return r;
}

ZfsWord paths_get_linked_wwid(const char *path)
{
        char link[PATH_MAX] = "";
        const char *dash = readlink(path, link, sizeof(link) - 1) > 0 ? strrchr(link, '-') : NULL;

        return zfs_word("%s", dash ? dash + 1 : "");
}

/* --- removing a LUN's paths and multipath map from this node */

static int remove_lun(const Target *t, const char *wwid, STORAGED_ERR)
{
        AUTO(open_files_deinit) OpenFiles files = { 0 };
        AUTO(disks_deinit) Disks disks = { 0 };
        const Disk *best;
        bool is_used = false;
        char map[PATH_MAX];
        int r = 0;

        TRY(read_lun(t, wwid, &disks, err));
        best = find_disk(&disks, wwid);
        /* Look for the multipath map even if no path is left, because a map can outlive its paths. */
        if (!best && !realpath(MAP_OF(wwid), map))
                return 0;
        TRY(open_files_read(&files, err));
        VEC_EACH (d, &disks)
                is_used = is_used || luns_is_used(t, d, &files);
        if (!is_used && (!best || disk_has_map(best)))
                is_used =
                        zfs_exec(ZFS_ARGS("multipath", "-f", get_map_name(t, best ? best->block : basename(map)).text),
                                 NULL, NULL) < 0;
        if (is_used)
                return error_set(err, -EBUSY,
                                 MSG(OPEN_MOUNTED_NODE, "%s is open or mounted on this node: stop what uses it"),
                                 best ? best->link : map);
        VEC_EACH (d, &disks)
                if (send_device_command(d, "delete", err) < 0)
                        r = -EIO;
        RUN_OPTIONAL("multipath", "-w", wwid);
        node_unmark_lun(wwid);
        return r;
}

static int remove_patiently(const Target *t, const char *wwid, STORAGED_ERR)
{
        uint64_t end = now_usec() + BUSY_USEC;
        int r;

        do /* retry, because udev may have the device open for a moment */
                r = remove_lun(t, wwid, err);
        while (r == -EBUSY && zfs_pause(end));
        return r;
}

int paths_remove(const Target *t, const char *wwid, STORAGED_ERR)
{
        AUTO(closep) int lock = lock_paths(t, err);

        if (lock < 0)
                return lock;
        return remove_patiently(t, wwid, err);
}

void paths_release(const Target *t, const char *wwid, const char *link)
{
        AUTO(closep) int lock = lock_paths(t, NULL);

        if (lock >= 0 && access(link, F_OK) < 0)
                (void) remove_patiently(t, wwid, NULL);
}

/* --- adding a LUN's paths on this node */

/* Scans a session for one LUN. Errors are ignored, so that a failed session doesn't keep the others from being used. */
static void scan(const Session *s, unsigned lun)
{
        AUTO(globfree) glob_t found = { 0 };

        if (s->is_live &&
            glob(ZFS_WORD("/sys/class/iscsi_session/%s/device/../scsi_host/host*/scan", s->name), 0, NULL, &found) == 0)
                (void) work_write(found.gl_pathv[0], ZFS_WORD("- - %u", lun), KERNEL_MS, NULL);
}

/* Prepares a scan: removes an earlier disk that had this LUN number, and rereads the size of the LUN's known paths. */
static int refresh(const Target *t, unsigned lun, const char *wwid, STORAGED_ERR)
{
        AUTO(disks_deinit) Disks disks = { 0 };
        int r = paths_read(t, &disks, err);
        const Disk *known = find_disk(&disks, wwid);

        VEC_EACH (d, &disks)
                if (str_eq(get_wwid(d), wwid))
                        (void) send_device_command(d, "rescan", NULL); /* ignore a failure, as the path may be down */
                else if (r == 0 && get_lun(d) == lun)
                        r = remove_lun(t, get_wwid(d), err);
        if (known && disk_has_map(known))
                RUN_OPTIONAL("multipathd", "resize", "map", get_map_name(t, known->block).text);
        else
                RUN_OPTIONAL("multipath", "-a", wwid);
        return r;
}

static int wait_for_device(const Target *t, unsigned lun, const char *wwid, Disk *ret, STORAGED_ERR)
{
        AUTO(disks_deinit) Disks disks = { 0 };
        uint64_t end = now_usec() + LINK_USEC;
        bool has_offered = false;

        do {
                const Disk *d;

                TRY(read_lun(t, wwid, &disks, err));
                d = find_disk(&disks, wwid);
                /* Offer the path to multipathd now, so that no map appears after the device is handed out. */
                if (d && !disk_has_map(d) && !has_offered) {
                        RUN_OPTIONAL("udevadm", "settle", "--timeout=10");
                        RUN_OPTIONAL("multipathd", "add", "path", d->path);
                        has_offered = true;
                } else if (d && access(d->link, F_OK) == 0) {
                        *ret = *d;
                        return 0;
                }
        } while (zfs_pause(end));
        return error_set(err, -ENODEV,
                         MSG(LUN_NOT_APPEARED_NODE, "LUN %u (%s) has not appeared on node '%s': map it under that "
                                                    "number in the node's ACL on the server"),
                         lun, wwid, t->host->node);
}

int paths_add(const Target *t, unsigned lun, const char *wwid, const char *link_name, Disk *ret, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        AUTO(closep) int lock = lock_paths(t, err);
        int r;

        if (lock < 0) {
                TRY(lock);
        } else {
                TRY(refresh(t, lun, wwid, err));
                TRY(target_list_sessions(t, &sessions, err));
        }
        TRY(node_mark_lun(wwid, err));
        VEC_EACH (s, &sessions)
                scan(s, lun);
        TRY(wait_for_device(t, lun, wwid, ret, err));
        if (!link_name)
                return 0;
        (void) snprintf(ret->volname, sizeof(ret->volname), "%.255s", link_name);
        r = luns_make_link(t, ret);
        return r < 0 ? error_set(err, r, "can't create %s/%s: %s", t->link_dir, link_name, strerror(-r)) : 0;
}

/* --- keeping this node's paths in sync with the server's LUNs, in a background process */

static bool has_path_or_map(const Disks *disks, const char *wwid)
{
        return find_disk(disks, wwid) || access(MAP_OF(wwid), F_OK) == 0;
}

static int complete_sessions(const Target *t, const Table *table, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        AUTO(disks_deinit) Disks all = { 0 };

        TRY(target_list_sessions(t, &sessions, err));
        TRY(luns_read_disks(t, &sessions, &all, err));
        VEC_EACH (s, &sessions) {
                AUTO(disks_deinit) Disks own = { 0 };

                TRY(luns_read_disks(t, &(Sessions) { s, 1 }, &own, err));
                VEC_EACH (b, table)
                        if (b->lun >= 0 && has_path_or_map(&all, b->wwid) && !find_disk(&own, b->wwid))
                                scan(s, (unsigned) b->lun);
        }
        return 0;
}

static void set_state(const Target *t, const Disk *d, const char *from, const char *to)
{
        char state[32];

        if (sysfs_text(t->sys, ZFS_WORD("block/%s/device/state", d->path), state, sizeof(state)) > 0 &&
            str_eq(state, from))
                (void) work_write(ZFS_WORD("/sys/block/%s/device/state", d->path), ZFS_WORD("%s\n", to), KERNEL_MS,
                                  NULL);
}

/*
 * Removes or disables a path whose LUN is gone, because its number may soon lead to another guest's disk. A guest
 * without multipath has this very device open, so the device is enabled again when the LUN returns.
 */
static void reconcile_path(const Target *t, const Disk *d, const Table *table)
{
        if (table_has_wwid(table, get_wwid(d))) {
                VEC_EACH (b, table)
                        if (!disk_has_map(d) && str_eq(b->wwid, get_wwid(d)) && b->lun == (int) get_lun(d))
                                set_state(t, d, "offline", "running");
        } else if (remove_lun(t, get_wwid(d), NULL) < 0) {
                if (disk_has_map(d))
                        (void) send_device_command(d, "delete", NULL);
                else
                        set_state(t, d, "running", "offline");
        }
}

static int check_links(const Server *s, const glob_t *links, const Table *table, STORAGED_ERR)
{
        for (size_t i = 0; i < links->gl_pathc; i++) {
                ZfsWord wwid = paths_get_linked_wwid(links->gl_pathv[i]);

                if (wwid.text[0] && !table_has_wwid(table, wwid.text))
                        return error_set(
                                err, -EBUSY,
                                MSG(SERVER_NO_LONGER_LUN,
                                    "the server no longer has LUN %s, but this node still uses it"),
                                ZFS_WORD("%s (%s:%s)", wwid.text, s->zfs.storage, basename(links->gl_pathv[i])));
        }
        return 0;
}

/*
 * Updates this node's paths to match the server's LUNs. It reads the local disks before the server's list of LUNs, so
 * that a new disk is not mistaken for a disk that is gone.
 */
int paths_reconcile(Server *s, STORAGED_ERR)
{
        AUTO(disks_deinit) Disks disks = { 0 };
        AUTO(table_deinit) Table table = { 0 };
        AUTO(closep) int lock = -EBADF;
        AUTO(globfree) glob_t links = { 0 };
        int r = paths_read(s->target, &disks, err);

        (void) glob(ZFS_WORD("%s/*", s->target->link_dir), 0, NULL, &links);
        if (r < 0 || (disks.n == 0 && links.gl_pathc == 0))
                return r;
        TRY(server_read_table(s, &table, err));
        lock = TRY(lock_paths(s->target, err));
        VEC_EACH (d, &disks)
                if (get_wwid(d)[0])
                        reconcile_path(s->target, d, &table);
        TRY(complete_sessions(s->target, &table, err));
        return check_links(s, &links, &table, err);
}
