/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activates and deactivates volumes. In a shared VG LVM takes a lock from lvmlockd: exclusive on one node, or shared on
 * several during a migration, and refuses everything else, whoever runs the command. In a VG without locks only the
 * daemon's lease protects a volume from being active on two nodes; status and doctor report this.
 *
 * We ask the kernel which volumes are active, not LVM. A device with the right name may belong to a removed volume or
 * have an old table. So before a volume is activated or created, a stale device is removed (lvm_forget), and an
 * existing table is refreshed.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/blockdev.h"
#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/dm.h"
#include "common-lvm/store.h"
#include "common-lvm/stray.h"
#include "common-lvm/unfinished.h"

/* --- who has it open */

#define PATIENCE_MSEC 3000 /* for udev, which scans each device that is new or was written to */
#define POLL_MSEC 20

typedef struct Openers {
        char text[256];
        bool is_lasting; /* not only udev, or a worker that measures it */
} Openers;

static int add_opener(void *userdata, const char *what)
{
        Openers *o = userdata;
        size_t n = strlen(o->text);

        if (!strstr(what, "udev") && !strstr(what, "(blkid)") && !strstr(what, "(gone)") &&
            !strstr(what, "(storaged-worker)"))
                o->is_lasting = true;
        (void) snprintf(o->text + n, sizeof(o->text) - n, "%s%s", n ? ", " : "", what);
        return 0;
}

/* Waits while only those have it open. There is no event for the end of their reading, so we poll. */
static int wait_closed(Lvm *l, const char *name, DmDevice *d, struct storaged_error *err)
{
        int r = 0;

        for (int waited = 0; r == 0 && d->exists && d->n_open > 0 && waited < PATIENCE_MSEC; waited += POLL_MSEC) {
                Openers o = { "", false };

                (void) dm_each_opener(d->minor, add_opener, &o);
                if (o.is_lasting)
                        break;
                (void) poll(NULL, 0, POLL_MSEC);
                r = dm_lookup(l->vg, name, d, err);
        }
        return r;
}

bool lvm_is_in_use(Lvm *l, const char *name)
{
        DmDevice d;

        return dm_lookup(l->vg, name, &d, NULL) == 0 && wait_closed(l, name, &d, NULL) == 0 && d.n_open > 0;
}

static int refuse_open(Lvm *l, const char *name, const DmDevice *d, struct storaged_error *err)
{
        Openers o = { "", false };

        (void) dm_each_opener(d->minor, add_opener, &o);
        return error_set(err, -EBUSY, MSG(VOLUME_OPEN_NODE, "volume %s:%s is open on node %s by %s; stop that first"),
                         l->storage, name, l->host->node,
                         o.text[0] ? o.text : MSG(KERNEL_MOUNTED_USED_SWAP, "the kernel (mounted, or used as swap?)"));
}

int lvm_refuse_open(Lvm *l, const char *name, struct storaged_error *err)
{
        DmDevice d;
        int r = dm_lookup(l->vg, name, &d, err);

        if (r == 0)
                r = wait_closed(l, name, &d, err);
        return r == 0 && d.exists && d.n_open > 0 ? refuse_open(l, name, &d, err) : r;
}

/* --- stale devices */

/* Whether the device belongs to the VG's current LV of that name. */
static bool is_current(const Lvm *l, const char *name, const DmDevice *d)
{
        const VgLv *lv = vg_find(&l->state, name), *owner;
        const char *uuid;

        if (!lv || !dm_is_of_vg(d, l->state.uuid, &uuid))
                return false;
        owner = vg_find_uuid(&l->state, uuid);
        return owner == lv;
}

int lvm_forget(Lvm *l, const char *name, struct storaged_error *err)
{
        const char *uuid;
        DmDevice d;
        int r = dm_lookup(l->vg, name, &d, err);

        if (r < 0 || !d.exists || is_current(l, name, &d))
                return r;
        if (!dm_is_of_vg(&d, l->state.uuid, &uuid))
                return error_set(err, -EBUSY,
                                 "storage \"%s\": " MSG(
                                         NODE_DEVICE_MAPPER_NAME,
                                         "on node %s a device-mapper device has the name of %s/%s, but doesn't belong "
                                         "to that volume group (its UUID is \"%.80s\"); remove or rename it"),
                                 l->storage, l->host->node, l->vg, name, d.uuid);
        if (d.n_open > 0)
                return refuse_open(l, name, &d, err);
        r = dm_remove(l->vg, name, err);
        if (r == 0)
                l->host->log(l->host->handle, STORAGED_LOG_INFO,
                             "storage \"%s\": removed the stale device of %s/%s, a volume that was removed or renamed "
                             "on another node",
                             l->storage, l->vg, name);
        return r;
}

/* --- activation */

#define LVS_PER_COMMAND 48u /* liblvm2cmd splits a command line into at most 64 words */

static const char *mode_option(const Lvm *l, uint32_t mode)
{
        if (!vg_is_shared(&l->state))
                return "-ay";
        return mode == STORAGED_ACTIVATION_EXCLUSIVE ? "-aey" : "-asy";
}

/* LVM doesn't know which host holds the lock; the daemon's lease does. */
static int say_locked(Lvm *l, const char *name, int r, struct storaged_error *err)
{
        if (r != -EBUSY || !err || !strstr(err->text, "locked by other host"))
                return r;
        return error_set(err, r,
                         MSG(VOLUME_ACTIVE_ANOTHER_NODE,
                             "volume %s:%s is active on another node: its %s lock is held there. Deactivate it there, "
                             "or migrate it (pvesm migrate prepare); `pvesm holders %s:%s` shows the node"),
                         l->storage, name, l->state.lock_type, l->storage, name);
}

int lvm_remove_lost(Lvm *l, const char *name, const DmDevice *d, struct storaged_error *err)
{
        int r = d->n_open > 0 ? lvm_refuse_open(l, name, err) : 0;

        return r < 0 ? r : dm_remove(l->vg, name, err);
}

/* One that is closed gets the right table. */
static int refuse_open_copy(Lvm *l, const char *name, DmDevice *d, struct storaged_error *err)
{
        int r = wait_closed(l, name, d, err);

        if (r < 0 || d->n_open == 0)
                return r;
        return error_set(
                err, -EBUSY,
                MSG(VOLUME_OPEN_NODE_LUN,
                    "volume %s:%s is open on node %s, but on a LUN that is not its group's, such as a snapshot; stop "
                    "its guest, and save what it has written there before you activate the volume again"),
                l->storage, name, l->host->node);
}

/* A refresh suspends the device, so it is left out under a running guest, and for a table that we have just loaded. */
static bool needs_refresh(const Lvm *l, const VgLv *lv, const DmDevice *d)
{
        if (d->bytes != lv->bytes)
                return true;
        return d->n_open == 0 && (!lv->is_loaded || d->is_suspended || !vg_is_beneath(&l->state, d));
}

static int is_pvmove(void *userdata, const char *name, const DmDevice *d)
{
        (void) userdata, (void) d;
        return str_skip(name, LVM_PVMOVE_PREFIX) != NULL;
}

static bool runs_pvmove(const Lvm *l)
{
        return dm_each(l->vg, l->state.uuid, is_pvmove, NULL, NULL) > 0;
}

/*
 * pvmove mirrors the extents only on its own node. A second node would start a mirror of its own, and would keep it
 * after the move has ended.
 */
static int refuse_moving(Lvm *l, const VgLv *lv, struct storaged_error *err)
{
        if (!lv || !lv->is_moving || !l->is_shared || runs_pvmove(l))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(PVMOVE_MOVING_VOLUME,
                             "pvmove is moving volume %s:%s, so its guest can start only on the node that runs the "
                             "move; if that node has rebooted or is off, run `pvmove --abort` on one node"),
                         l->storage, lv->name);
}

int lvm_refresh_unless_stray(Lvm *l, const char *name, const DmDevice *d, struct storaged_error *err)
{
        if (d->n_open > 0 && TRY(stray_is_outdated(l, name, err)) > 0 && lvm_is_in_use(l, name))
                return 0;
        return lvm_refresh(l, name, err);
}

/*
 * A killed command may have loaded a table whose extents it never committed. If the table in effect matches the
 * metadata, LVM's refresh loads nothing, and its resume would put that other table into effect. So we drop it first.
 */
int lvm_prepare_refresh(Lvm *l, const char *name, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, name);
        int r;

        TRY(refuse_moving(l, lv, err));
        r = lv ? dm_drop_loaded_table(l->state.uuid, lv->uuid) : 0;
        if (r < 0)
                return error_set(err, r, "%s: cannot %s: %s", l->storage,
                                 ACTION_MSG(TO_REFRESH_VOLUME_TABLE, "refresh a volume's table"), strerror(-r));
        return 0;
}

int lvm_refresh(Lvm *l, const char *name, struct storaged_error *err)
{
        TRY(lvm_prepare_refresh(l, name, err));
        return lvm_cmd(&l->cmd, ACTION_MSG(TO_REFRESH_VOLUME_TABLE, "refresh a volume's table"), err,
                       "lvchange --refresh %s/%s", l->vg, name);
}

/* LVM reuses the device of a snapshot that has become the volume on another node, with its read-only flag. */
static void clear_read_only(const Lvm *l, const char *name)
{
        char path[PATH_MAX];

        if (str_skip(name, "vm-") && str_ends_with(name, ".qcow2") &&
            lvm_device_path(l, name, path, sizeof(path), NULL) == 0)
                (void) blockdev_set_read_only(path, false); /* else QEMU reports it */
}

static int refuse_file_at(const Lvm *l, const char *name, const char *path, struct storaged_error *err)
{
        struct stat st;

        if (!path || lstat(path, &st) < 0 || !S_ISREG(st.st_mode))
                return 0;
        return error_set(err, -EEXIST,
                         MSG(COPY_HAS_MISSED_DISK,
                             "volume %s:%s: %s on node %s is a file in memory, with a copy that has never reached the "
                             "disk, because the volume was not active. Move that file to FILE, run `pvesm activate "
                             "%s:%s`, and then `qemu-img convert -n -O %s FILE /dev/%s/%s`; or remove the file to keep "
                             "the disk's old data"),
                         l->storage, name, path, l->host->node, l->storage, name,
                         str_ends_with(name, ".qcow2") ? "qcow2" : "raw", l->vg, name);
}

int lvm_refuse_missed_copy(const Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *link = xasprintf("/dev/%s/%s", l->vg, name), *node = dm_make_path(l->vg, name);

        TRY(refuse_file_at(l, name, link, err));
        return refuse_file_at(l, name, node, err);
}

int lvm_activate(Lvm *l, const char *name, uint32_t mode, struct storaged_error *err)
{
        const VgLv *lv = NULL;
        DmDevice before, after;
        int r = lvm_find(l, name, &lv, err);

        if (r == 0)
                r = lvm_forget(l, name, err);
        if (r == 0)
                r = dm_lookup(l->vg, name, &before, err);
        if (r == 0 && before.exists && before.is_error) {
                r = lvm_remove_lost(l, name, &before, err);
                before.exists = false;
        }
        if (r == 0)
                r = lvm_refuse_missed_copy(l, name, err);
        if (r == 0 && before.exists && !vg_is_beneath(&l->state, &before))
                r = refuse_open_copy(l, name, &before, err);
        if (r == 0 && (!before.exists || before.n_open == 0))
                r = refuse_moving(l, lv, err);
        if (r < 0)
                return r;
        if (!before.exists || vg_is_shared(&l->state)) {
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_ACTIVATE_VOLUME, "activate a volume"), err,
                            "lvchange -y %s -K %s/%s", mode_option(l, mode), l->vg, name);
                if (r < 0)
                        return say_locked(l, name, r, err);
        }
        if (!before.exists) {
                l->state.lvs[lv - l->state.lvs].is_loaded = true;
        } else if (needs_refresh(l, lv, &before)) {
                r = lvm_refresh_unless_stray(l, name, &before, err);
                if (r < 0)
                        return r;
        }
        r = dm_lookup(l->vg, name, &after, err);
        if (r == 0 && !before.exists && after.is_read_only)
                clear_read_only(l, name);
        if (r == 0 && !after.exists)
                return error_set(err, -EIO,
                                 "volume %s:%s: " MSG(LVM_SAYS_ACTIVE,
                                                      "LVM says it is active, but the kernel has no device for it"),
                                 l->storage, name);
        return r;
}

bool lvm_is_plain_to_activate(const Lvm *l, const VgLv *lv)
{
        DmDevice d;

        if (vg_is_shared(&l->state) || lv->is_moving || !lvm_is_ours(l, lv) || unfinished_is(lv))
                return false;
        return dm_lookup(l->vg, lv->name, &d, NULL) == 0 && !d.exists;
}

static int activate_with_one_command(Lvm *l, char *const *names, size_t n, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf paths = STRBUF_INIT;
        int r;

        for (size_t i = 0; i < n; i++)
                strbuf_addf(&paths, " %s/%s", l->vg, names[i]);
        if (strbuf_error(&paths) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_ACTIVATE_VOLUME, "activate a volume"), err, "lvchange -y -ay -K%s",
                    paths.data);
        for (size_t i = 0; i < n; i++) {
                const VgLv *lv = vg_find(&l->state, names[i]);
                DmDevice d;

                if (!lv || dm_lookup(l->vg, names[i], &d, NULL) < 0 || !d.exists)
                        continue;
                /* A command that has failed does not say which tables are complete, so they all get a refresh. */
                l->state.lvs[lv - l->state.lvs].is_loaded = r == 0;
                if (d.is_read_only)
                        clear_read_only(l, names[i]);
        }
        return r;
}

int lvm_activate_together(Lvm *l, const StrList *names, struct storaged_error *err)
{
        for (size_t i = 0; i < names->n; i += LVS_PER_COMMAND) {
                TRY(activate_with_one_command(l, names->items + i, MIN(names->n - i, LVS_PER_COMMAND), err));
                TRY(lvm_fault(l, "batch.command", err));
                /* A sign of life renews the call's timeout, which is meant for a single volume. */
                (void) l->host->progress(l->host->handle, 0, 0);
        }
        return 0;
}

int lvm_deactivate(Lvm *l, const char *name, struct storaged_error *err)
{
        bool is_lost = false;
        DmDevice d;
        int r = dm_lookup(l->vg, name, &d, err);

        if (r == 0)
                r = wait_closed(l, name, &d, err);
        if (r < 0)
                return r;
        if (d.exists && d.n_open > 0)
                return refuse_open(l, name, &d, err);
        if (d.exists && d.is_error) {
                r = lvm_remove_lost(l, name, &d, err);
                if (r < 0)
                        return r;
                is_lost = true;
                d.exists = false;
        }
        if (!vg_find(&l->state, name))
                return d.exists ? lvm_forget(l, name, err) : 0;
        if (!d.exists && !vg_is_shared(&l->state))
                return 0;
        /* The move's mirror would go with its last volume, and pvmove would end. The device is removed later. */
        if (vg_find(&l->state, name)->is_moving && !vg_is_shared(&l->state) && runs_pvmove(l))
                return 0;
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_VOLUME, "deactivate a volume"), err, "lvchange -y -an %s/%s",
                    l->vg, name);
        /*
         * A volume that was cut off has no device any more; its locks are released, or will be when a new lvmlockd
         * adopts them.
         */
        return is_lost && r == -EAGAIN ? 0 : r;
}

int lvm_hold(Lvm *l, const char *name, uint32_t mode, enum LvmHold *ret, struct storaged_error *err)
{
        const VgLv *lv = NULL;
        DmDevice d;
        int r = lvm_find(l, name, &lv, err);

        if (r == 0)
                r = dm_lookup(l->vg, name, &d, err);
        if (r < 0)
                return r;
        if (d.exists && is_current(l, name, &d) && d.bytes == lv->bytes && !d.is_error &&
            vg_is_beneath(&l->state, &d)) {
                if (d.n_open == 0)
                        TRY(refuse_moving(l, lv, err));
                if (d.n_open == 0 && TRY(stray_is_outdated(l, name, err)) > 0)
                        TRY(lvm_refresh(l, name, err));
                *ret = LVM_HELD_BEFORE;
                return 0;
        }
        r = lvm_activate(l, name, mode, err);
        if (r == 0)
                *ret = LVM_HELD_NOW;
        return r;
}

void lvm_let_go(Lvm *l, const char *name, enum LvmHold hold)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (hold == LVM_HELD_NOW && lvm_deactivate(l, name, &err) < 0)
                l->host->log(l->host->handle, STORAGED_LOG_WARNING, "%s", err.text);
}

typedef struct HolderRows {
        const char *node;
        storaged_holder_fn fn;
        void *userdata;
        size_t n;
} HolderRows;

static int give_holder(void *userdata, const char *what)
{
        HolderRows *h = userdata;
        struct storaged_holder row = { .size = sizeof(row), .node = h->node, .what = what, .is_exclusive = true };

        h->n++;
        return h->fn(h->userdata, &row);
}

int lvm_holders(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        HolderRows h = { l->host->node, fn, userdata, 0 };
        const VgLv *lv;
        DmDevice d = { 0 };
        int r = dm_lookup(l->vg, vol->name, &d, err);

        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (d.is_error)
                r = 0; /* the storage is missing, but the kernel's information is enough */
        if (r == 0 && !d.exists && vol->vmid == 0)
                return vg_reload(&l->state, &l->cmd, l->vg, err) ?: lvm_find(l, vol->name, &lv, err);
        if (r < 0 || !d.exists)
                return r;
        r = dm_each_opener(d.minor, give_holder, &h);
        if (r != 0 || (h.n > 0 && !d.is_error))
                return r;
        return give_holder(&h, d.is_error ? MSG(ACTIVE_CUT_OFF_STORAGE, "active, cut off from its storage")
                               : !is_current(l, vol->name, &d)
                                       ? MSG(STALE_DEVICE_REMOVED_VOLUME, "a stale device of a removed volume")
                                       : "active");
}
