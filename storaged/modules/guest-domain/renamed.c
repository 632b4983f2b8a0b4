/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Updates the guests' configurations after an interrupted rename. The storage chooses the new name, so the renamed
 * volume must be searched for: it is the only volume of its size and format that the new owner has gained, and that no
 * other guest has.
 */
#include "modules/guest-domain/renamed.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/volume/volume.h"
#include "modules/guest/inventory.h"
#include "modules/guest-domain/record-kinds.h"
#include "modules/guest-domain/switch.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"

typedef struct Rename {
        char *volume, *format;
        uint64_t size, vmid;
        StrList before; /* the new owner's volumes before the rename */
        json_object *guests;
} Rename;

static const JsonField fields[] = {
        JSON_STRING(Rename, volume, "volid", JSON_REQUIRED),
        JSON_STRING(Rename, format, "format"),
        JSON_UINT(Rename, size, "size"),
        JSON_UINT(Rename, vmid, "vmid"),
        JSON_STRINGS(Rename, before, "before"),
        JSON_TREE(Rename, guests, "guests"),
        { 0 },
};

static void rename_deinit(Rename *m)
{
        json_struct_deinit(fields, m);
}

static int ask(Job *j, enum volume_op op, const char *volid, json_object **ret, struct storaged_error *err)
{
        return job_volume_by_id(j, (VolumeCall) { op, .is_patient = true }, volid, json_empty_object(), ret, err);
}

static int list_owned(Job *j, const Rename *m, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(m->volume, strcspn(m->volume, ":"));

        return job_volume_by_id(j, (VolumeCall) { VOLUME_LIST, .is_patient = true }, storage,
                                JSON_OBJECT(J_UINT("vmid", m->vmid)), ret, err);
}

int job_rename_note(Job *j, const char *volid, uint64_t vmid, json_object *guests, struct storaged_error *err)
{
        AUTO(rename_deinit) Rename m = { .guests = json_object_get(guests) };
        AUTO_JSON *stat = NULL, *rows = NULL, *record = NULL;
        TRY(ask(j, VOLUME_STAT, volid, &stat, err));
        str_assign(&m.volume, volid);
        str_assign(&m.format, json_get_string(stat, "format"));
        m.size = json_get_uint(stat, "size", 0);
        m.vmid = vmid ?: json_get_uint(stat, "vmid", 0);
        TRY(list_owned(j, &m, &rows, err));
        JSON_EACH (row, rows)
                strlist_append(&m.before, json_get_string(row, "volid"));
        record = json_struct_new(fields, &m);
        return job_record_write(j, &rename_record_kind, volid, record, NULL, err);
}

int job_rename_forget(Job *j, const char *volid, struct storaged_error *err)
{
        return job_record_remove(j, &rename_record_kind, volid, NULL, err);
}

/* Returns 1 if `volid` may be the renamed volume, 0 if not, or a negative errno. */
static int is_candidate(Job *j, const Rename *m, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory users = { 0 };
        AUTO_JSON *stat = NULL;

        TRY(ask(j, VOLUME_STAT, volid, &stat, err));
        if (json_get_uint(stat, "size", 0) != m->size || !str_eq(json_get_string(stat, "format"), m->format))
                return 0;
        TRY(job_inventory(j, &(InventoryQuery) { INVENTORY_ALL, .volid = volid }, &users, err));
        INVENTORY_EACH (g, &users)
                if (guest_find_drive(g, volid) && !json_find_row(m->guests, "id", g->id))
                        return 0;
        return 1;
}

static int switch_guests(Job *j, const Rename *m, const char *to, struct storaged_error *err)
{
        AUTO_JSON *path = NULL;
        int r = TRY(ask(j, VOLUME_PATH, to, &path, err));
        const GuestSwitch pair = { m->volume, to, json_get_string(path, "path"), .with_snapshots = true };

        JSON_EACH (row, m->guests) {
                AUTO(guest_deinit) Guest g = { 0 };

                if (r < 0)
                        return r;
                r = guest_from_json(row, &g) < 0 ? error_oom(err) : job_guest_switch(j, &g, &pair, 1, err);
                if (r >= 0)
                        log_info("guest %s now has '%s'", g.id, to);
                if (r == -ESTALE || r == -ENOENT || r == -ESRCH) /* the guest was changed or removed since */
                        r = 0;
        }
        return r;
}

static int follow(Job *j, const Rename *m, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        const char *to = NULL;
        unsigned n = 0;
        int r = list_owned(j, m, &rows, err);

        if (r < 0)
                return r == -ENOENT && !job_get_core(j)->is_config_unknown ? 0 : r;
        JSON_EACH (row, rows) {
                const char *volid = json_get_string(row, "volid");

                r = TRY(strlist_has(&m->before, volid) ? 0 : is_candidate(j, m, volid, err));
                if (r > 0) {
                        to = volid;
                        n++;
                }
        }
        if (n == 1)
                return switch_guests(j, m, to, err);
        log_warning("can't tell which volume was '%s' before its rename: correct its guests, see `pvesm doctor`",
                    m->volume);
        return 0;
}

static int reconcile_rename(Job *j, void *volid, struct storaged_error *err)
{
        AUTO(rename_deinit) Rename m = { 0 };
        AUTO_JSON *record = NULL;
        int r;

        TRY(job_record_read(j, &rename_record_kind, volid, &record, err));
        if (!record)
                return 0;
        r = json_struct_read(fields, record, &m, NULL) < 0 ? 0 : ask(j, VOLUME_STAT, volid, NULL, err);
        if (r == -ENOENT)
                r = follow(j, &m, err);
        if (r != 0)
                return r;
        return job_rename_forget(j, volid, err);
}

void rename_reconcile_later(Core *c, const char *volid)
{
        char *copy = volid && !c->is_stopping && !background_task_has(c, &rename_background_task, volid)
                             ? xstrdup(volid)
                             : NULL;

        if (copy)
                /* If the task can't be added, the next start of storaged tries again. */
                (void) background_task_add(c, &rename_background_task, volid, copy);
}

static void on_start(Core *c, const BackgroundEvent *e)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList records = { 0 };

        (void) e;
        if (record_list(&c->paths, &rename_record_kind, &records, &err) < 0)
                log_warning("%s", err.text);
        VEC_EACH (record, &records)
                rename_reconcile_later(c, json_get_string(record->data, "volid"));
}

const BackgroundTask rename_background_task = {
        .name = "finish-rename",
        .wake_on = WAKE_ON_START,
        .on_event = on_start,
        .run = reconcile_rename,
        .free_data = free,
        .failure = "volume '%s': its guests can't follow its rename yet",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
};
