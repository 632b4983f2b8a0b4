/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/luns.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>

#include "base/alloc.h"
#include "base/blockdev.h"
#include "base/clock.h"
#include "base/proc.h"
#include "base/try.h"
#include "common-san/attempt.h"
#include "common-san/dirs.h"
#include "common/stream.h"
#include "common/sysfs.h"
#include "common/use.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ARRIVAL_USEC (20 * USEC_PER_SEC)
#define MULTIPATH_MS 5000
#define POLL_MS 200
#define TGT_DEFAULT_WWID "-360000000000000000e"
#define SECTOR 512u
#define RELINK_USEC (5 * USEC_PER_SEC)
#define LINK_WAIT_USEC (500 * USEC_PER_MSEC)
#define LINK_POLL_MS 2

const struct storaged_feature_row luns_features[] = {
        { .format = "raw", .current = STORAGED_FEATURE_COPY, .exports = "raw+size", .snapshot_method = "storage" },
        { 0 },
};

/* --- finding the block devices of the target's LUNs */

static int take_map(void *userdata, int dir, const char *name, uint64_t inode)
{
        char path[64], uuid[256];
        Disk *d = userdata;

        (void) inode;
        (void) snprintf(path, sizeof(path), "%.31s/dm/uuid", name);
        if (sysfs_text(dir, path, uuid, sizeof(uuid)) < 0 || !str_skip(uuid, "mpath-"))
                return 0;
        (void) snprintf(d->block, sizeof(d->block), "%.31s", name);
        (void) snprintf(d->link, sizeof(d->link), "/dev/disk/by-id/dm-uuid-%s", uuid);
        return 1;
}

void luns_add_disk(const Target *t, const char *dev, Disk *d, Disks *disks)
{
        char path[64];

        (void) snprintf(d->block, sizeof(d->block), "%.31s", dev);
        memcpy(d->path, d->block, sizeof(d->path));
        (void) snprintf(path, sizeof(path), "block/%s/holders", d->block);
        (void) sysfs_each(t->sys, path, take_map, d);
        (void) snprintf(path, sizeof(path), "block/%s/size", d->block);
        d->bytes = sysfs_number(t->sys, path, 0) * SECTOR;
        VEC_APPEND(disks, *d);
}

int luns_read_disks(const Target *t, const Sessions *sessions, Disks *ret, STORAGED_ERR)
{
        VEC_EACH (s, sessions) {
                int r = t->transport->list_disks(t, s, ret);

                if (r < 0 && r != -ENOENT)
                        return error_set(err, r,
                                         "storage '%s': " MSG(CANNOT_READ_DISKS, "can't read the disks of %s: %s"),
                                         t->storage, s->name, strerror(-r));
        }
        return 0;
}

/* Orders disks by volume name. A multipath map ("dm-0") comes before a path that is not in the map yet. */
static int compare_disks(const void *a, const void *b)
{
        const Disk *x = a, *y = b;
        int order = strcmp(x->volname, y->volname);

        return order != 0 ? order : strcmp(x->block, y->block);
}

/* Lists the target's disks with one entry for each volume, however many paths it has. */
static int read_volumes(const Target *t, Disks *ret, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        size_t n = 0;

        TRY(target_list_sessions(t, &sessions, err));
        TRY(luns_read_disks(t, &sessions, ret, err));
        if (ret->n == 0)
                return 0;
        qsort(ret->items, ret->n, sizeof(Disk), compare_disks);
        VEC_EACH (d, ret)
                if (d->volname[0] && (n == 0 || !str_eq(ret->items[n - 1].volname, d->volname)))
                        ret->items[n++] = *d;
        ret->n = n;
        return 0;
}

/*
 * Sets the error for a missing LUN, and suggests its likely name. Proxmox VE accepts any of a LUN's names in
 * /dev/disk/by-id. We accept only one, because the lease that gives a volume to one node is kept by name, so two names
 * would give one LUN two leases.
 */
static void explain_missing(const Target *t, const char *name, const Disks *disks, STORAGED_ERR)
{
        size_t n = strspn(name, "0123456789.");

        (void) error_set(err, -ENOENT,
                         MSG(STORAGE_NO_LUN_NODE,
                             "storage '%s' has no LUN %s on node '%s': map it on the array, then run `pvesm lun scan`"),
                         t->storage, name, t->host->node);
        VEC_EACH (d, disks)
                if (n > 0 && strncmp(d->volname, name, n) == 0)
                        (void) error_set(
                                err, -ENOENT,
                                MSG(STORAGE_HAS_NO_LUN,
                                    "storage '%s' has no LUN %s, but %s; if that is the same disk, use its name"),
                                t->storage, name, d->volname);
}

static int find_volume(const Target *t, STORAGED_VOL, Disk *ret, STORAGED_ERR)
{
        AUTO(disks_deinit) Disks disks = { 0 };

        TRY(read_volumes(t, &disks, err));
        VEC_EACH (d, &disks)
                if (str_eq(d->volname, vol->volname)) {
                        *ret = *d;
                        return 0;
                }
        explain_missing(t, vol->volname, &disks, err);
        return -ENOENT;
}

static bool has_new_session(const Target *t)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };

        (void) target_list_sessions(t, &sessions, NULL);
        VEC_EACH (s, &sessions)
                if (s->is_new)
                        return true;
        return false;
}

static bool awaits_map(const Disk *d)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        const char *const argv[] = { "multipath", "-c", d->path, NULL };

        return str_skip(d->block, "sd") &&
               proc_run(&(ProcSpec) { argv, -1, -1, .deadline_ms = MULTIPATH_MS }, &result, NULL) == 0 &&
               result.status == 0;
}

/*
 * Waits for the volume's device while a session is new. After a boot, guests start as soon as there is a session,
 * before the kernel, udev and multipathd have set up its disks.
 */
static void wait_for_volume(const Target *t, STORAGED_VOL)
{
        /* limit the wait, because a portal that flaps always has a new session */
        uint64_t end = now_usec() + ARRIVAL_USEC;
        bool needs_map = false;
        Disk d;

        while (now_usec() < end && has_new_session(t)) {
                if (find_volume(t, vol, &d, NULL) == 0 && access(d.link, F_OK) == 0) {
                        needs_map = !disk_has_map(&d) && (needs_map || awaits_map(&d));
                        if (!needs_map)
                                return;
                }
                (void) poll(NULL, 0, POLL_MS);
        }
}

/* --- maintaining a symlink to each volume's device */

typedef struct Paths {
        const Disks *all;
        const char *volname;
} Paths;

/* Returns 0 if the device `name` is one of this target's devices for the volume, else 1. */
static int is_foreign(void *userdata, int dir, const char *name, uint64_t inode)
{
        const Paths *own = userdata;

        (void) dir, (void) inode;
        VEC_EACH (d, own->all)
                if (str_eq(d->volname, own->volname) && (str_eq(d->path, name) || str_eq(d->block, name)))
                        return 0;
        return 1;
}

/*
 * Checks that udev's link leads to this target's LUN. It might not, because udev and multipathd treat two LUNs with one
 * WWID as identical.
 *
 * An array may legitimately offer one LUN through several targets. So a device of another target is a conflict only if
 * its size differs, or if the WWID is one of the defaults of the iSCSI server tgt.
 */
static int check_link(const Target *t, const Disk *d, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        AUTO(disks_deinit) Disks all = { 0 };
        AUTO(freep) char *real = realpath(d->link, NULL);
        const char *name = real ? strrchr(real, '/') + 1 : d->block;
        const bool is_default = strstr(d->volname, TGT_DEFAULT_WWID);
        Paths own = { &all, d->volname };
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "block/%s/size", name);
        if (!is_default && sysfs_number(t->sys, path, d->bytes / SECTOR) * SECTOR == d->bytes)
                return 0;
        TRY(target_list_sessions(t, &sessions, err));
        TRY(luns_read_disks(t, &sessions, &all, err));
        (void) snprintf(path, sizeof(path), "block/%s/slaves", name);
        if (!is_foreign(&own, -1, name, 0) && (!is_default || sysfs_each(t->sys, path, is_foreign, &own) <= 0))
                return 0;
        return error_set(err, -EBUSY,
                         "storage '%s': " MSG(LUN_ANOTHER_TARGET_SAME_WWID,
                                              "a LUN of another target has the same WWID as %s, so %s may lead to the "
                                              "wrong data: give one of them another id on its server"),
                         t->storage, d->volname, d->link);
}

int luns_make_link(const Target *t, const Disk *d)
{
        char path[PATH_MAX], temporary[PATH_MAX], old[sizeof(d->link)] = "";

        (void) snprintf(path, sizeof(path), "%s/%s", t->link_dir, d->volname);
        if (readlink(path, old, sizeof(old) - 1) > 0 && str_eq(old, d->link))
                return 0;
        (void) snprintf(temporary, sizeof(temporary), "%s/.%d", t->link_dir, getpid());
        TRY(dirs_make(t->link_dir, 0755)); /* everybody may read the links, because QEMU may not run as root */
        return symlink(d->link, temporary) < 0 || rename(temporary, path) < 0 ? -errno : 0;
}

/*
 * Returns true if the volume's symlink leads to a multipath map. The link can be newer than `d`, because an activation
 * may have found the map after the disks were read.
 */
static bool is_linked_to_map(const Target *t, const Disk *d)
{
        char path[PATH_MAX], old[sizeof(d->link)] = "";

        (void) snprintf(path, sizeof(path), "%s/%s", t->link_dir, d->volname);
        return readlink(path, old, sizeof(old) - 1) > 0 && strstr(old, "/dm-uuid-") && access(old, F_OK) == 0;
}

static bool wants_maps(const Target *t)
{
        return str_eq(target_get(t, "managed-multipath"), "1") && !t->host->root[0] &&
               !target_has_pve_module(t, PVE_MULTIPATH_MODULE);
}

/*
 * Asks multipath to create a map for the LUN, unless `lun remove` has blocked the LUN. `doctor` reports a LUN that gets
 * no map.
 */
static void request_map(const Target *t, const Disk *d)
{
        AUTO(proc_result_deinit) ProcResult listed = PROC_RESULT_INIT, added = PROC_RESULT_INIT;
        const char *wwid = str_skip(d->link, "/dev/disk/by-id/scsi-");
        const char *const list[] = { "multipath", "-a", wwid, NULL };
        const char *const add[] = { "multipathd", "add", "path", d->path, NULL };
        char block[PATH_MAX];

        if (disk_has_map(d) || !wwid)
                return;
        (void) snprintf(block, sizeof(block), "%s/held/%s", t->host->run_dir, wwid);
        if (access(block, F_OK) == 0)
                return;
        if (proc_run(&(ProcSpec) { list, -1, -1, .deadline_ms = MULTIPATH_MS }, &listed, NULL) == 0)
                (void) proc_run(&(ProcSpec) { add, -1, -1, .deadline_ms = MULTIPATH_MS }, &added, NULL);
}

static int make_links(const Target *t, const Portal *unused, STORAGED_ERR)
{
        AUTO(disks_deinit) Disks disks = { 0 };

        (void) unused;
        TRY(read_volumes(t, &disks, err));
        for (size_t i = 0; wants_maps(t) && i < disks.n; i++)
                request_map(t, &disks.items[i]);
        if (str_eq(target_get(t, "content"), "none"))
                return 0;
        VEC_EACH (d, &disks)
                if ((disk_has_map(d) || !is_linked_to_map(t, d)) && check_link(t, d, NULL) >= 0)
                        (void) luns_make_link(t, d); /* luns_activate() reports a failure */
        return 0;
}

/*
 * Updates the symlinks to the volumes' devices. This runs in a separate process, because reading thousands of paths can
 * exceed the time limit of `status`.
 */
void luns_keep_links(Target *t)
{
        /* Background processes are identified by their portal, so use a dummy name that no real portal has. */
        static const Portal name = { .text = "@links" };
        uint64_t stamp, now = now_usec();
        bool is_up_to_date;
        Attempt last;

        if (t->lun_owner || (str_eq(target_get(t, "content"), "none") && !wants_maps(t)))
                return;
        if (now < t->linked_usec + RELINK_USEC)
                return;
        (void) luns_list_stamp(t, &stamp, NULL);
        attempt_read(t, &name, &last);
        is_up_to_date = stamp == t->linked_stamp && last.code == 0 && last.end_usec >= t->linked_usec;
        if (last.is_running || is_up_to_date || attempt_begin(t, &name, make_links, NULL) < 0)
                return;
        t->linked_stamp = stamp;
        t->linked_usec = now;
        do {
                (void) poll(NULL, 0, LINK_POLL_MS);
                attempt_read(t, &name, &last);
        } while (last.is_running && now_usec() < now + LINK_WAIT_USEC);
}

/* --- checking whether this node uses a LUN */

/*
 * Returns whether anything on this node uses the disk. Only device-mapper devices have an open count. For other disks,
 * we look for an exclusive claim (by a mount, swap or RAID) and for processes that have the disk open.
 */
bool luns_is_used(const Target *t, const Disk *d, const OpenFiles *files)
{
        AUTO_JSON *holders = json_array();
        AUTO(closep) int fd = -EBADF;
        Use use = { t->sys, .holders = holders };
        char path[PATH_MAX];

        use_add(&use, d->block);
        if (use.n_open > 0 || json_count_rows(holders) > 0)
                return true;
        if (str_skip(d->block, "dm-"))
                return false;
        (void) snprintf(path, sizeof(path), "%s/dev/%s", t->host->root, d->block);
        if (open_files_has_disk(files, path))
                return true;
        fd = open(path, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
        return fd < 0 && errno != ENXIO && errno != ENOENT;
}

/* Looks for a LUN that is in use. Returns 1 and the LUN in *ret, or 0. */
static int find_used(const Target *t, const Sessions *sessions, bool with_maps, Disk *ret, STORAGED_ERR)
{
        AUTO(open_files_deinit) OpenFiles files = { 0 };
        AUTO(disks_deinit) Disks disks = { 0 };

        TRY(luns_read_disks(t, sessions, &disks, err));
        if (disks.n > 0)
                TRY(open_files_read(&files, err));
        VEC_EACH (d, &disks)
                if ((with_maps || !disk_has_map(d)) && luns_is_used(t, d, &files)) {
                        *ret = *d;
                        return 1;
                }
        return 0;
}

int luns_check_unused(const Target *t, const Sessions *sessions, STORAGED_ERR)
{
        Disk d = { 0 };
        int r = find_used(t, sessions, true, &d, err);

        return r <= 0 ? r
                      : error_set(err, -EBUSY,
                                  "storage '%s': " MSG(NODE_STAYS_LOGGED_WHILE_LUN,
                                                       "this node stays logged in while LUN %s (%s) is in use"),
                                  t->storage, d.volname, d.block);
}

int luns_check_replaceable(const Target *t, const Session *s, STORAGED_ERR)
{
        Session copy = *s;
        Disk d = { 0 };
        int r = find_used(t, &(Sessions) { &copy, 1 }, false, &d, err);

        return r <= 0 ? r
                      : error_set(err, -EBUSY,
                                  MSG(SESSION_HAS_OLD_SECRET,
                                      "the session has the old secret, and %s is in use without "
                                      "multipath: go back to that secret, or stop its users"),
                                  d.block);
}

/* --- the plugin operations on volumes */

static int give_row(const Disk *d, storaged_volume_fn fn, void *userdata)
{
        return fn(userdata, &(struct storaged_volume) { .size = sizeof(struct storaged_volume),
                                                        .content = STORAGED_CONTENT_IMAGES,
                                                        .volname = d->volname,
                                                        .format = "raw",
                                                        .bytes = d->bytes,
                                                        .used_bytes = STORAGED_SIZE_UNKNOWN });
}

int luns_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
              STORAGED_ERR)
{
        AUTO(disks_deinit) Disks disks = { 0 };
        int r = TRY((filter->contents & STORAGED_CONTENT_IMAGES) && filter->vmid == 0 ? read_volumes(self, &disks, err)
                                                                                      : 0);

        for (size_t i = 0; r == 0 && i < disks.n; i++)
                r = give_row(&disks.items[i], fn, userdata);
        return r;
}

/*
 * Sets *ret to a number that changes whenever the volume list may have changed. It is the kernel's count of uevents,
 * which grows whenever a disk appears, disappears or changes its size.
 */
int luns_list_stamp(void *self, uint64_t *ret, STORAGED_ERR)
{
        const Target *t = self;

        (void) err;
        *ret = sysfs_number(t->sys, "kernel/uevent_seqnum", 0);
        return 0;
}

int luns_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR)
{
        Disk d;

        TRY(find_volume(self, vol, &d, err));
        return give_row(&d, fn, userdata);
}

int luns_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR)
{
        const Target *t = self;

        if (snap)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(STORAGE_HAS_NO_SNAPSHOTS, "storage '%s' has no snapshots; create them on the array"),
                        t->storage);
        if ((size_t) snprintf(ret, ret_size, "%s/%s", t->link_dir, vol->volname) >= ret_size)
                return error_set(err, -ENAMETOOLONG, MSG(PATH_OF_TOO_LONG, "the path of %s is too long"), vol->volname);
        return 0;
}

int luns_activate(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR)
{
        char path[PATH_MAX];
        Disk d;
        int r = luns_path(self, vol, snap, path, sizeof(path), err);

        wait_for_volume(self, vol);
        if (r < 0)
                return r;
        TRY(find_volume(self, vol, &d, err));
        TRY(check_link(self, &d, err));
        if (access(d.link, F_OK) < 0)
                return error_set(
                        err, -ENOENT,
                        MSG(UDEV_HAS_NOT_CREATED, "udev has not created %s; run `udevadm settle` and try again"),
                        d.link);
        /* The daemon keeps a map read-only while another node has the lease. After a failure, QEMU reports it. */
        if (mode != STORAGED_ACTIVATION_READ_ONLY && str_skip(d.block, "dm-"))
                (void) blockdev_set_read_only(d.link, false);
        r = luns_make_link(self, &d);
        return r < 0 ? error_set(err, r, MSG(CANNOT_CREATE, "can't create %s: %s"), path, strerror(-r)) : 0;
}

int luns_deactivate(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        (void) self, (void) vol, (void) snap, (void) err;
        return 0;
}

int luns_export(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots, int fd,
                STORAGED_ERR)
{
        const Target *t = self;
        struct storaged_stream stream = STREAM_OF(t->storage, fd);
        struct storaged_disk disk = { .size = sizeof(disk), .name = vol->volname };
        AUTO(closep) int device = -EBADF;
        Disk d;

        if (snap || with_snapshots || !str_eq(stream_format, "raw+size"))
                return error_set(err, -EINVAL,
                                 MSG(EXPORTS_ONLY_RAW_SIZE, "storage '%s' exports only raw+size, without snapshots"),
                                 t->storage);
        TRY(find_volume(t, vol, &d, err));
        TRY(check_link(t, &d, err));
        disk.fd = device = open(d.link, O_RDONLY | O_CLOEXEC);
        if (device < 0)
                return error_set(err, -errno, "storage '%s': " MSG(CANNOT_OPEN, "can't open %s: %m"), t->storage,
                                 d.link);
        return t->host->stream_send(t->host->handle, &stream, &disk, err);
}
