/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots that leave a running guest on the image that it has open: the storage takes them beneath it, or QEMU inside
 * a qcow2 file. The guest is paused meanwhile, which flushes its disks and gives all of them the same instant.
 */
#include "modules/snapshot/change.h"

#include "core/config/traits.h"
#include "modules/guest/volumes.h"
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
        GUEST_EACH_DISK_REF (layer, g) /* a chain stays one, whatever its storage says now */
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
        AUTO(freep) char *volid = NULL;
        GuestVolumeState state = { 0 };
        int r = str_printf(&volid, "%s:%s", d->storage, d->volname) < 0 ? error_oom(err)
                                                                        : job_guest_volume_state(j, volid, &state, err);

        if (r >= 0 && (state.is_moving || state.is_migrating))
                return error_set(err, -EBUSY, "volume '%s' is being moved or migrated: wait for that", volid);
        return r;
}

/* QEMU counts a reference to each cluster, also to a preallocated one, and serves no request meanwhile. */
static int check_pause(Job *j, Change *c, struct storaged_error *err)
{
        uint64_t bytes = 0;

        CHANGE_EACH_DISK (d, c) {
                AUTO_JSON *stat = NULL;

                if (in_place_is_file(job_get_core(j), d) && str_ends_with(d->volname, ".qcow2") &&
                    change_call(j, c, d, VOLUME_STAT, json_object_new_object(), &stat, err) < 0)
                        return err->code;
                bytes += json_get_uint(stat, "file-size", 0);
        }
        return bytes <= FILES_BYTES_MAX ? 0
                                        : error_set(err, -EBUSY,
                                                    "its qcow2 files are too large for a short pause: stop the guest, "
                                                    "or move it to LVM or RBD");
}

static int change_disk(Job *j, Change *c, const ChangeDisk *d, bool is_new, struct storaged_error *err)
{
        if (in_place_is_file(job_get_core(j), d))
                return change_ask(j, c, d, "inside", TEXTS("name", c->name, "remove", is_new ? NULL : "1"), NULL, err);
        return change_call(j, c, d, is_new ? VOLUME_SNAPSHOT : VOLUME_DELETE_SNAPSHOT, TEXTS("snapshot", c->name), NULL,
                           err);
}

int in_place_remove(Job *j, Change *c, const ChangeDisk *d, struct storaged_error *err)
{
        return in_place_check(j, d, err) ?: check_pause(j, c, err) ?: change_disk(j, c, d, false, err);
}

void in_place_drop_partial(Job *j, Change *c)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const ChangeDisk *last = &c->disks.items[c->disks.n - 1];
        AUTO_JSON *rows = NULL;

        if (change_call(j, c, last, VOLUME_LIST_SNAPSHOTS, json_object_new_object(), &rows, &why) < 0 ||
            json_find_row(rows, "name", c->name))
                return;
        for (const ChangeDisk *d = c->disks.items; d < last; d++)
                (void) change_disk(j, c, d, false, &why); /* not all of them have it */
}

int in_place_add(Job *j, Change *change, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(change_freep) Change *c = change;
        int settled, r = change_check_first(j, c, err) ?: change_hold(job_get_core(j), c, err) ?: check_pause(j, c, err);
        size_t n = 0;

        CHANGE_EACH_DISK (d, c)
                r = r ?: in_place_check(j, d, err);
        if (r < 0)
                return r;
        job_undo(j);
        c->is_in_place = true;
        r = change_freeze(j, c, err) ?: change_pause(j, c, err) ?: change_fault("snap.paused", err);
        while (r >= 0 && n < c->disks.n) {
                r = change_announce_disk(j, c, err) ?: change_disk(j, c, &c->disks.items[n], true, err);
                if (r >= 0 || r == -ETIMEDOUT) /* it may still be taken, after the guest was resumed */
                        n++;
        }
        settled = reconcile_change(j, c, &why);
        if (settled < 0)
                job_log(j, "WARN: storaged keeps trying to resume the guest: %s", why.text);
        for (size_t i = 0; r < 0 && i < n && c->disks.items[i].hold; i++)
                if (change_disk(j, c, &c->disks.items[i], false, &why) < 0)
                        job_log(j, "WARN: '%s' may keep the snapshot: %s", c->disks.items[i].volname, why.text);
        if (settled < 0)
                (void) reconcile_later(job_get_core(j), TAKE(c)); /* or the next storaged does */
        return r;
}
