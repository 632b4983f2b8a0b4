/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots that leave a running guest on the image that it has open. Either the storage takes the snapshot, or QEMU
 * takes it inside a qcow2 file. The guest is paused meanwhile, which flushes its disks and gives all snapshots the same
 * instant.
 */
#include "modules/snapshot/change.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "modules/guest/volumes.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define FILES_BYTES_MAX (UINT64_C(128) << 30)

static const StorageConfig *find_storage(const Core *core, const char *volid)
{
        char id[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s = volid_split(volid, id, &volname, NULL) < 0 ? NULL : config_find(core->config, id);

        return s && s->type ? s : NULL;
}

bool in_place_is_possible(const Core *core, const Guest *g, const DiskRef *n)
{
        const StorageConfig *s = find_storage(core, n->volid);
        const Feature *raw = s ? type_find_feature(s->type, "raw", false) : NULL;

        if (!s || !n->is_attached || volid_is_overlay(n->volid))
                return false;
        /*
         * Refuse a volume that already has snapshot layers. It remains a chain of images, even if the storage's
         * settings have changed.
         */
        GUEST_EACH_DISK_REF (layer, g)
                if (disk_ref_is_on_snapshot_of(layer, n->volid))
                        return false;
        if (s->type->naming == STORAGED_NAMING_FILE)
                return str_eq(n->format, "qcow2") && str_ends_with(n->volid, ".qcow2") && !storage_has_chains(s);
        return raw && (raw->current & STORAGED_FEATURE_SNAPSHOT) && !change_can_be_live(core, n->volid);
}

bool in_place_is_file(const Core *core, const ChangeDisk *d)
{
        const StorageConfig *s = config_find(core->config, d->storage);

        return s && s->type && s->type->naming == STORAGED_NAMING_FILE;
}

int in_place_check(Job *j, const ChangeDisk *d, struct storaged_error *err)
{
        AUTO(freep) char *volid = xasprintf("%s:%s", d->storage, d->volname);
        GuestVolumeState state = { 0 };

        TRY(job_guest_volume_state(j, volid, &state, err));
        if (state.is_moving || state.is_migrating)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_MOVED_MIGRATED, "volume '%s' is being moved or migrated: wait for that"),
                                 volid);
        return 0;
}

/*
 * Refuses qcow2 files that are so large that an internal snapshot would pause the guest for long. For such a snapshot,
 * QEMU updates the reference count of each cluster, even of a preallocated one, and serves no request meanwhile.
 */
static int check_pause(Job *j, Change *c, struct storaged_error *err)
{
        uint64_t bytes = 0;

        CHANGE_EACH_DISK (d, c) {
                AUTO_JSON *stat = NULL;

                if (!in_place_is_file(job_get_core(j), d) || !str_ends_with(d->volname, ".qcow2"))
                        continue;
                TRY(change_call_volume(j, c, d, VOLUME_STAT, json_empty_object(), &stat, err));
                bytes += json_get_uint(stat, "file-size", 0);
        }
        if (bytes > FILES_BYTES_MAX)
                return error_set(err, -EBUSY,
                                 MSG(QCOW2_FILES_TOO_LARGE_SHORT_PAUSE,
                                     "its qcow2 files are too large for a short pause: stop "
                                     "the guest, or move it to LVM or RBD"));
        return 0;
}

static int change_disk(Job *j, Change *c, const ChangeDisk *d, bool is_new, struct storaged_error *err)
{
        if (in_place_is_file(job_get_core(j), d))
                return change_call_guest(
                        j, c, d, "inside",
                        JSON_OBJECT(J_STRING("name", c->name), J_STRING("remove", is_new ? NULL : "1")), NULL, err);
        return change_call_volume(j, c, d, is_new ? VOLUME_SNAPSHOT : VOLUME_DELETE_SNAPSHOT,
                                  JSON_OBJECT(J_STRING("snapshot", c->name)), NULL, err);
}

int in_place_remove(Job *j, Change *c, const ChangeDisk *d, struct storaged_error *err)
{
        TRY(in_place_check(j, d, err));
        TRY(check_pause(j, c, err));
        return change_disk(j, c, d, false, err);
}

void in_place_drop_partial(Job *j, Change *c)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const ChangeDisk *last = &c->disks.items[c->disks.n - 1];
        AUTO_JSON *rows = NULL;

        if (change_call_volume(j, c, last, VOLUME_LIST_SNAPSHOTS, json_empty_object(), &rows, &why) < 0 ||
            json_find_row(rows, "name", c->name))
                return;
        for (const ChangeDisk *d = c->disks.items; d < last; d++)
                (void) change_disk(j, c, d, false, &why); /* fails for the disks that don't have the snapshot */
}

/* Pauses the guest, and takes the snapshot of each disk. *n_taken counts the disks that may have the snapshot. */
static int take_snapshots(Job *j, Change *c, size_t *n_taken, struct storaged_error *err)
{
        TRY(change_freeze(j, c, err));
        TRY(change_pause(j, c, err));
        TRY(change_fault("snap.paused", err));
        CHANGE_EACH_DISK (d, c) {
                int r = change_announce_disk(j, c, err);

                if (r >= 0)
                        r = change_disk(j, c, d, true, err);
                /*
                 * Count the disk after a timeout too, because it may still get the snapshot once the guest has been
                 * resumed.
                 */
                if (r >= 0 || r == -ETIMEDOUT)
                        ++*n_taken;
                TRY(r);
        }
        return 0;
}

/* Removes the new snapshot from the first `n_taken` disks, as long as the change has their operation locks. */
static void undo_snapshots(Job *j, Change *c, size_t n_taken)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        for (size_t i = 0; i < n_taken && c->disks.items[i].op_lock; i++)
                if (change_disk(j, c, &c->disks.items[i], false, &why) < 0)
                        job_log(j, "WARN: '%s' may keep the snapshot: %s", c->disks.items[i].volname, why.text);
}

int in_place_add(Job *j, Change *change, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(change_freep) Change *c = change;
        size_t n_taken = 0;
        bool is_reconciled;
        int r;

        TRY(change_check_no_journal(j, c, err));
        TRY(change_lock_volumes(job_get_core(j), c, err));
        TRY(check_pause(j, c, err));
        CHANGE_EACH_DISK (d, c)
                TRY(in_place_check(j, d, err));

        job_undo(j);
        c->is_in_place = true;
        r = take_snapshots(j, c, &n_taken, err);
        is_reconciled = reconcile_change(j, c, &why) >= 0;
        if (!is_reconciled)
                job_log(j, "WARN: storaged keeps trying to resume the guest: %s", why.text);
        if (r < 0)
                undo_snapshots(j, c, n_taken);
        if (!is_reconciled)
                /* If this fails, the next start of storaged finishes or undoes the change. */
                (void) reconcile_later(job_get_core(j), TAKE(c));
        return r;
}
