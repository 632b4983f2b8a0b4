/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The old volumes stay ordinary volumes. They don't get the move state "moved", because that says that a volume is an
 * outdated copy, which a drain may delete. These have the guest's newest data.
 */
#include "modules/lun-copy/replace.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/volume/records.h"
#include "core/volume/volume.h"
#include "modules/guest-domain/go-back.h"
#include "modules/guest-domain/saved.h"
#include "modules/guest/guest.h"
#include "modules/guest-domain/switch.h"
#include "modules/lun-copy/rules.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

int job_lun_copy_read_guest(Job *j, const char *name, Inventory *guests, const Guest **ret, struct storaged_error *err)
{
        TRY(job_inventory(j, &(InventoryQuery) { INVENTORY_VISIBLE, .name = name }, guests, err));
        *ret = inventory_find_named(guests, name);
        if (!*ret)
                return error_set_param(err, -ENOENT, "guest",
                                       MSG(COPY_GUEST_UNKNOWN, "there is no guest '%s': restore the disks of a deleted "
                                                               "guest with --volume"),
                                       name);
        return 0;
}

/* Refuses a volume that another guest or definition has, too, or to which a guest's saved memory belongs. */
static int check_volume(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *records = NULL;
        AUTO_JSON *use = NULL;

        TRY(job_guest_find(j, volid, &use, err));
        TRY(job_read_lease(j, volid, &records, err));
        return saved_check_none(job_get_core(j), records, true, err);
}

int job_lun_copy_check_replace(Job *j, const LunCopy *copy, const Inventory *guests, const Guest *g,
                               struct storaged_error *err)
{
        TRY(lun_copy_check_replace(copy, guests, g, job_get_core(j)->node, err));
        GUEST_EACH_DISK_REF (disk, g)
                if (lun_copy_may_have(copy, disk))
                        TRY(check_volume(j, disk->volid, err));
        return 0;
}

static int switch_disks(Job *j, const Guest *g, json_object *rows, struct storaged_error *err)
{
        const size_t n = json_count_rows(rows);
        AUTO(freep) GuestSwitch *pairs = xcalloc(n, sizeof(*pairs));
        AUTO_JSON *stats = json_array();

        for (size_t i = 0; i < n; i++) {
                json_object *row = json_get_row(rows, i), *stat = NULL;
                const char *to = json_get_string(row, "to");

                TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_STAT }, to, json_empty_object(), &stat, err));
                json_array_append(stats, stat);
                pairs[i] = (GuestSwitch) { .from = json_get_string(row, "replaces"),
                                           .to = to,
                                           .to_path = json_get_string(row, "path"),
                                           .format = json_get_string(stat, "format") };
        }
        if (fault_point("lun-copy.switching") < 0)
                return error_set(err, -EIO, "the restore failed at a fault point");
        TRY(job_guest_go_back(j, g, NULL, err));
        TRY(job_guest_switch_locked(j, g, pairs, n, err));
        for (size_t i = 0; i < n; i++) {
                job_log(j, "guest %s now uses '%s'; the old volume '%s' is kept", g->id, pairs[i].to, pairs[i].from);
                pairs[i].from = pairs[i].to;
                pairs[i].size = json_get_uint(json_get_row(stats, i), "size", 0);
        }
        /* Only a <vmid>.conf has the disks' sizes, and a disk may have been smaller at the time of the copy. */
        return g->vmid > 0 ? job_guest_switch_locked(j, g, pairs, n, err) : 0;
}

static int lock_and_switch(Job *j, const LunCopy *copy, const Guest *planned, json_object *rows,
                           struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(closep) int lock = -EBADF;
        const Guest *g = NULL;

        TRY(job_guest_lock(j, planned, &lock, err));
        TRY(job_lun_copy_read_guest(j, planned->vmid == 0 && planned->uuid ? planned->uuid : planned->id, &guests, &g,
                                    err));
        TRY(job_lun_copy_check_replace(j, copy, &guests, g, err));
        return switch_disks(j, g, rows, err);
}

int job_lun_copy_replace(Job *j, const LunCopy *copy, const Guest *planned, json_object *rows,
                         struct storaged_error *err)
{
        const int r = lock_and_switch(j, copy, planned, rows, err);

        if (r < 0)
                job_log(j, "the restored volumes are kept: attach them yourself, or remove them with `pvesm free`");
        return r;
}
