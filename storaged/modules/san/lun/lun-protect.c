/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/lun/lun-protect.h"

#include "base/alloc.h"
#include "base/blockdev.h"
#include "base/clock.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/volume/held.h"
#include "core/volume/lapse.h"
#include "core/volume/lock.h"
#include "core/volume/records.h"
#include "core/volume/state.h"
#include "modules/guest/domain/definitions.h"
#include "modules/san/lun/lun-guests.h"
#include "modules/san/lun/lun.h"
#include "modules/san/record-kinds.h"
#include "wire/json-rows.h"

#define LEASES "priv/storaged/leases/"
#define PERIOD_USEC (300 * USEC_PER_SEC)

/* --- marking the guests' LUNs */

static int read_guests(Job *j, Inventory *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

        MEMBER_EACH (m, job_get_core(j)->members)
                strlist_append(&nodes, m->name);
        TRY(job_inventory_of_configs(j, NULL, ret, err));
        return job_add_published_guests(j, &nodes, ret, err);
}

static bool has_group_of_storage(const Core *c, json_object *lun)
{
        for (size_t i = 0; json_get_string(lun, "vg") && i < c->config->n_storages; i++)
                if (str_eq(storage_get_volume_group(c->config->storages[i]), json_get_string(lun, "vg")))
                        return true;
        return false;
}

static int set_mark(const Core *c, const RecordKind *kind, const char *wwid, bool is_wanted, struct storaged_error *err)
{
        if (is_wanted == (record_exists(&c->paths, kind, wwid) > 0))
                return 0;
        return is_wanted ? record_store_text(&c->paths, kind, wwid, "", FENCE_NONE, err)
                         : record_remove(&c->paths, kind, wwid, FENCE_NONE, err);
}

/* --- keeping the LUNs of other nodes read-only */

typedef struct LeasedLuns {
        StrList storages, volids;
} LeasedLuns;

static void leased_luns_deinit(LeasedLuns *l)
{
        strlist_deinit(&l->storages);
        strlist_deinit(&l->volids);
}

static int note_lease(void *volids, const char *node, const char *volid)
{
        (void) node;
        strlist_append(volids, volid);
        return 0;
}

static int list_leased(Core *c, void *data, struct storaged_error *err)
{
        LeasedLuns *l = data;

        VEC_EACH (storage, &l->storages)
                TRY(held_each_on(&c->paths, *storage, false, note_lease, &l->volids, err));
        return 0;
}

static int is_held_elsewhere(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *records = NULL;

        if (!volid)
                return 0;
        TRY(job_read_records(j, volid, &records, err));
        return volume_get_place(records, job_get_core(j)->node) == HELD_ELSEWHERE && !volume_get_target(records);
}

static int set_read_only(const Core *c, json_object *lun, bool is_read_only, struct storaged_error *err)
{
        AUTO(freep) char *device = xasprintf("%s/dev/%s", c->paths.root, json_get_string(lun, "dm"));
        const char *wwid = json_get_string(lun, "wwid");
        int r;

        if (is_read_only)
                TRY(set_mark(c, &read_only_lun_record_kind, wwid, true, err));
        r = blockdev_set_read_only(device, is_read_only);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CHANGE, "can't change %s: %s"), device, strerror(-r));
        return set_mark(c, &read_only_lun_record_kind, wwid, is_read_only, err);
}

/* Only a map gets the flag. On a path, multipathd and our own checks would take it for the array's protection. */
static int follow_lease(Job *j, json_object *lun, const StrList *leased, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        const Core *c = job_get_core(j);
        const char *volid = NULL;

        if (!json_get_string(lun, "dm"))
                return 0;
        VEC_EACH (one, leased)
                if (luns_is_volume(lun, *one))
                        volid = *one;
        /* The holder may have the lease only because nobody has asked for it since its guest gave the LUN up. */
        if (TRY(is_held_elsewhere(j, volid, err)) > 0)
                TRY(job_lapse_ask(j, volid, err));
        if (TRY(is_held_elsewhere(j, volid, err)) == 0)
                return record_exists(&c->paths, &read_only_lun_record_kind, json_get_string(lun, "wwid")) > 0
                               ? set_read_only(c, lun, false, err)
                               : 0;
        /* A guest that has the LUN open is left to the checks for two writers. */
        if (json_get_int(lun, "n_open", 0) > 0)
                return 0;
        /* The lock keeps an activation on this node from falling between the look at the lease and the flag. */
        TRY(job_lock_volume(j, volid, LOCK_ACTIVATION, LOCK_WAIT_BRIEF_USEC, &lock, err));
        return TRY(is_held_elsewhere(j, volid, err)) > 0 ? set_read_only(c, lun, true, err) : 0;
}

static int protect_all(Job *j, json_object *luns, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(leased_luns_deinit) LeasedLuns leased = { 0 };
        const Core *c = job_get_core(j);

        TRY(read_guests(j, &guests, err));
        JSON_EACH (lun, luns)
                TRY(set_mark(c, &guest_lun_record_kind, json_get_string(lun, "wwid"),
                             lun_is_of_guest(lun, c->node, &guests) && !has_group_of_storage(c, lun), err));
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared && storage_has_whole_luns(c->config->storages[i]))
                        strlist_append(&leased.storages, c->config->storages[i]->id);
        TRY(job_in_io_thread(j, list_leased, &leased, err));
        JSON_EACH (lun, luns)
                TRY(follow_lease(j, lun, &leased.volids, err));
        return 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *inventory = NULL;
        JobCall *call;

        (void) data;
        if (!c->config || !membership_is_quorate(c->members)) /* an empty cluster directory must not remove the marks */
                return 0;
        call = job_call_new(j, err, "reading the LUNs");
        if (!call)
                return err->code;
        luns_query(job_get_core(j), 0, job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, &inventory, err));
        if (json_count_rows(json_get(inventory, "luns")) == 0)
                return 0;
        background_task_schedule(job_get_core(j), &lun_protect_background_task, PERIOD_USEC);
        return protect_all(j, json_get(inventory, "luns"), err);
}

static bool concerns_whole_luns(const Core *c, const BackgroundEvent *e)
{
        const char *lease = str_skip(e->path ?: "", LEASES);
        AUTO(freep) char *storage = lease ? xstrndup(lease, strcspn(lease, "/")) : NULL;
        const char *id = storage ?: e->storage;

        return id && c->config && storage_has_whole_luns(config_find(c->config, id));
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        if (concerns_whole_luns(c, e))
                background_task_schedule(c, &lun_protect_background_task, 0);
        else if (json_count_rows(json_get(e->inventory, "luns")) > 0)
                background_task_schedule(c, &lun_protect_background_task, 10 * USEC_PER_SEC);
}

const BackgroundTask lun_protect_background_task = {
        .name = "protect",
        .id = "guests' LUNs",
        .wake_on = WAKE_ON_LUNS | WAKE_ON_VOLUME,
        .files = WATCHED_FILES(LEASES "*"),
        .on_event = on_event,
        .run = run,
        .is_paced = true,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = PERIOD_USEC,
        .failure = "can't protect the %s",
};
