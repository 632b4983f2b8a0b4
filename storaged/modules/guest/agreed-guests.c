/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/agreed-guests.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/module-state.h"
#include "modules/guest/record-kinds.h"
#include "wire/json-literal.h"

static bool can_split(const Core *c)
{
        return c->members && membership_get_split_option(c->members);
}

static bool should_record(const Core *c)
{
        return can_split(c) && membership_is_majority(c->members);
}

/* Reads the guests from the cluster directory alone, because the other nodes know no more than that. */
static int describe_guests(Job *j, json_object *rows, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };

        TRY(job_inventory_of_configs(j, NULL, &guests, err));
        TRY(job_add_members_domains(j, true, &guests, err));
        INVENTORY_EACH (g, &guests) {
                json_object *row = guest_to_json(g);

                if (!row || json_push(rows, row) < 0)
                        return error_oom(err);
        }
        return 0;
}

static int record_guests(Job *j, void *data, struct storaged_error *err)
{
        json_object *rows = json_array();
        AUTO_JSON *record = JSON_OBJECT(J_VALUE("guests", rows)), *stored = NULL;

        (void) data;
        if (!should_record(job_get_core(j)))
                return 0;
        TRY(describe_guests(j, rows, err));
        TRY(job_record_read(j, &agreed_guests_record_kind, NULL, &stored, err));
        /* The cluster may have split while the guests were read. */
        if (!should_record(job_get_core(j)) || json_object_equal(rows, json_get(stored, "guests")))
                return 0;
        return job_record_write(j, &agreed_guests_record_kind, NULL, record, NULL, err);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        StrList *created = &guest_module_state(c)->created_alone;

        if (should_record(c)) {
                strlist_deinit(created);
                background_task_schedule(c, &agreed_guests_background_task, 0);
        } else if (e->is_new && can_split(c)) {
                AUTO(freep) char *volid = xasprintf("%s:%s", e->storage, e->volname);

                strlist_append(created, volid);
        }
}

const BackgroundTask agreed_guests_background_task = {
        .name = "record",
        .id = "guests",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG | WAKE_ON_VOLUME,
        .files = WATCHED_FILES("nodes*", "priv/storaged/definitions*"),
        .on_event = on_event,
        .run = record_guests,
        .is_paced = true,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't record the guests' disks, so newer disks will be refused if the cluster splits",
};

int job_add_agreed_guests(Job *j, Inventory *ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        TRY(job_record_read(j, &agreed_guests_record_kind, NULL, &record, err));
        return inventory_add_json(ret, json_get(record, "guests")) < 0 ? error_oom(err) : 0;
}

bool agreed_guests_is_created_here(const Core *c, const DiskRef *disk)
{
        VEC_EACH (volid, &guest_module_state(c)->created_alone)
                if (disk_ref_has_id(disk, *volid))
                        return true;
        return false;
}
