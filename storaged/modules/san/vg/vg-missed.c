/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/vg/vg-missed.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "core/volume/records.h"
#include "core/volume/state.h"
#include "modules/guest-control/outage.h"
#include "modules/guest/inventory.h"
#include "modules/san/module-state.h"
#include "modules/san/vg/vg-stray.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define REPAIR_PAUSE_USEC (30 * USEC_PER_SEC)

static bool is_writable(json_object *row)
{
        return json_get(row, "pvmove") && !json_get_bool(json_get(row, "pvmove"), "read-only", false);
}

/* Which node may have written to a volume last, according to its lease. */
enum last_writer {
        WRITER_HERE,      /* this node has the lease, and no migration is under way */
        WRITER_UNLEASED,  /* no node has a lease */
        WRITER_ELSEWHERE, /* another node has it or is about to get it, the disk is shared, or the lease is unreadable
                           */
};

static enum last_writer find_last_writer(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;

        if (job_read_records(j, volid, &records, &ignored) < 0 || records->is_shared_disk || volume_get_target(records))
                return WRITER_ELSEWHERE;
        if (volume_is_free(records))
                return WRITER_UNLEASED;
        return volume_is_held_by(records, job_get_core(j)->node) ? WRITER_HERE : WRITER_ELSEWHERE;
}

void job_missed_pause(Job *j, const char *storage, json_object *rows, json_object *published)
{
        AUTO(strlist_deinit) StrList volids = STRLIST_INIT;

        JSON_EACH (row, rows)
                if (is_writable(row)) {
                        AUTO(freep) char *volid = xasprintf("%s:%s", storage, json_get_string(row, "lv"));

                        strlist_append(&volids, volid);
                }
        outage_note_moved_volumes(job_get_core(j), storage, &volids);
        JSON_EACH (row, rows) {
                AUTO(freep) char *volid = xasprintf("%s:%s", storage, json_get_string(row, "lv"));
                struct storaged_error err = STORAGED_ERROR_INIT;

                if (!is_writable(row))
                        continue;
                if (job_outage_pause_on_volume(j, volid, &err) < 0)
                        log_warning("can't pause the guests of volume '%s': %s", volid, err.text);
                /*
                 * No other node activates a published volume. If this node has published it while it had the lease, the
                 * old extents therefore have the newest data, unless a migration that had begun takes the lease away.
                 */
                const enum last_writer writer = find_last_writer(j, volid);
                const bool was_leased = json_get(json_find_row(published, "lv", json_get_string(row, "lv")), "leased");

                if (writer == WRITER_HERE || (was_leased && writer == WRITER_UNLEASED))
                        JSON_SET(row, J_BOOL01("leased", true));
        }
}

typedef struct Repair {
        Core *core;
        char *storage, *lv, *volid;
} Repair;

static void repair_free(void *data)
{
        Repair *r = data;

        json_object_object_del(san_module_state(r->core)->missed_repairs, r->volid);
        free(r->storage);
        free(r->lv);
        free(r->volid);
        free(r);
}

static int run_repair(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Repair *r = data;
        const struct storaged_pair volume = { "volume", r->lv };
        const ActionCall call = { VOLUME_GROUP_PLUGIN, "pvmove-follow", r->storage, &volume, 1, .is_direct = true };
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) ret;
        if (job_act_here(j, &call, NULL, err) < 0) {
                log_warning("%s", err->text);
                (void) job_sleep(j, REPAIR_PAUSE_USEC, &ignored); /* each attempt reads the whole disk */
                return err->code;
        }
        log_info("volume '%s' has followed pvmove", r->volid);
        background_task_schedule(r->core, &vg_stray_background_task, 0);
        return 0;
}

static void on_repaired(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}

static bool can_repair(Job *j, const char *volid, json_object *row)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!json_get_bool(json_get(row, "pvmove"), "ended", false))
                return false;
        if (!is_writable(row))
                return true;
        const enum last_writer writer = find_last_writer(j, volid);
        const bool is_closed = json_get_bool(row, "closed", false);
        /* A guest of Proxmox VE on a storage that is not managed has no lease, but it runs on one node only. */
        const bool is_of_pve = writer == WRITER_UNLEASED && !is_closed && inventory_has_file(job_get_core(j), GUEST_QM);

        if (writer == WRITER_ELSEWHERE)
                return false;
        if (!json_get(row, "leased") && !is_of_pve)
                return false;
        return is_closed || job_outage_pause_on_volume(j, volid, &ignored) > 0;
}

void job_missed_repair(Job *j, const char *storage, json_object *rows)
{
        Core *c = job_get_core(j);

        JSON_EACH (row, rows) {
                AUTO(freep) char *volid = xasprintf("%s:%s", storage, json_get_string(row, "lv"));
                Repair *r;

                if (!can_repair(j, volid, row) || json_get(san_module_state(c)->missed_repairs, volid))
                        continue;
                JSON_SET(san_module_state(c)->missed_repairs, J_BOOL01(volid, true));
                r = xcalloc(1, sizeof(*r));
                *r = (Repair) { c, xstrdup(storage), xstrdup(json_get_string(row, "lv")), TAKE(volid) };
                job_begin(c,
                          &(JobSpec) { "follow-pvmove", r->volid, .run = run_repair, .data = r,
                                       .free_data = repair_free },
                          on_repaired, NULL);
        }
}
