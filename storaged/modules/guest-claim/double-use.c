/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records which guests already shared a disk when their node was upgraded from release 0.4.0 or older. These guests may
 * still run at the same time.
 *
 * A node's record is {"version": 1, "volumes": {VOLID: [VMID, ...]}}. It is written once, and is valid on all nodes, so
 * that the guests may migrate. It also covers the nodes that have no record yet, because they may still run the older
 * release.
 *
 * If a guest's configuration no longer names the disk, any node removes the guest from the record, because its VMID may
 * be reused.
 */
#include "modules/guest-claim/double-use.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/job/record.h"
#include "modules/guest-claim/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define PERIOD_USEC (10 * USEC_PER_SEC) /* the time between checks, while any guests are recorded */
#define RECHECK_USEC USEC_PER_SEC

bool double_use_conflicts(const DiskRef *a, const DiskRef *b)
{
        return !a || !b || disk_ref_is_unshared(a) || disk_ref_is_unshared(b);
}

static bool is_own_drive(const Guest *g, const DiskRef *n)
{
        return g->vmid > 0 && !g->is_template && n->volid && n->is_configured && disk_ref_is_drive(n);
}

/* Returns the key under which an index has the volume. The caller frees it. */
static char *make_key(const char *volid)
{
        const size_t n = strcspn(volid, ":");

        return volid[n] ? xasprintf("%.*s:%s", (int) n, volid, volname_canonical(volid + n + 1)) : xstrdup(volid);
}

static void add_to_index(json_object *index, const char *volid, const DiskRef *drive)
{
        AUTO(freep) char *key = make_key(volid);
        json_object *entry = json_ensure(index, key, json_empty_object);
        const uint64_t n_drives = json_get_uint(entry, "drives", 0) + 1;

        JSON_SET(entry, J_UINT("drives", n_drives), J_IF(disk_ref_is_unshared(drive), J_BOOL01("unshared", true)));
}

json_object *double_use_make_index(const Inventory *guests)
{
        json_object *index = json_empty_object();

        INVENTORY_EACH (g, guests)
                GUEST_EACH_DISK_REF (n, g) {
                        if (!is_own_drive(g, n))
                                continue;
                        add_to_index(index, n->volid, n);
                        VEC_EACH (alias, &n->aliases)
                                if (!volid_is_same(*alias, n->volid))
                                        add_to_index(index, *alias, n);
                }
        return index;
}

static bool may_be_used_twice(json_object *index, const char *volid)
{
        AUTO(freep) char *key = make_key(volid);
        json_object *entry = json_get(index, key);

        return json_get_uint(entry, "drives", 0) > 1 && json_get(entry, "unshared");
}

const Guest *double_use_find_next(const Inventory *guests, json_object *index, const Guest *g, const DiskRef *drive)
{
        if (!is_own_drive(g, drive) || !may_be_used_twice(index, drive->volid))
                return NULL;
        for (const Guest *other = g + 1; other < guests->guests.items + guests->guests.n; other++) {
                if (!str_eq(other->node, g->node) || other->vmid == g->vmid)
                        continue;
                GUEST_EACH_DISK_REF (n, other)
                        if (is_own_drive(other, n) && disk_ref_is_on(n, drive->volid) && double_use_conflicts(drive, n))
                                return other;
        }
        return NULL;
}

static bool has_record(const RecordList *records, const char *node)
{
        VEC_EACH (record, records)
                if (str_eq(record->name, node))
                        return true;
        return false;
}

static int add_guests(json_object *volumes, const Inventory *configs, json_object *index, const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g) {
                const Guest *other = double_use_find_next(configs, index, g, n);
                json_object *ids = other ? json_ensure(volumes, n->volid, json_array) : NULL;

                if (!other)
                        continue;
                if (!ids || json_push_unique(ids, g->id) < 0 || json_push_unique(ids, other->id) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int write_record_once(Job *j, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        AUTO(inventory_deinit) Inventory configs = { 0 };
        AUTO_JSON *record = json_empty_object(), *index = NULL;
        json_object *volumes = json_ensure(record, "volumes", json_empty_object);
        const Core *c = job_get_core(j);

        if (!schema_is_beside_pve(c->schema) || !membership_is_quorate(c->members))
                return 0;
        TRY(job_record_list(j, &double_use_record_kind, &records, err));
        if (has_record(&records, c->node))
                return 0;
        TRY(job_inventory_of_configs(j, NULL, &configs, err));
        index = double_use_make_index(&configs);
        INVENTORY_EACH (g, &configs)
                if (!has_record(&records, g->node) && add_guests(volumes, &configs, index, g) < 0)
                        return error_oom(err);
        return job_record_write(j, &double_use_record_kind, c->node, record, NULL, err);
}

static bool has_volume(const Inventory *configs, const char *guest, const char *volid)
{
        INVENTORY_EACH (g, configs)
                if (str_eq(g->id, guest) && guest_find_disk_ref(g, volid))
                        return true;
        return false;
}

/*
 * Copies to `kept` each entry of `volumes` that at least two of its recorded guests still have in their configurations,
 * and lists only those guests. Returns 0 or -ENOMEM.
 */
static int keep_current(json_object *volumes, const Inventory *configs, json_object *kept)
{
        json_object_object_foreach (volumes, volid, ids) {
                AUTO_JSON *current = json_array();

                JSON_EACH (id, ids) {
                        const char *guest = json_object_get_string(id);

                        if (has_volume(configs, guest, volid) && json_push_unique(current, guest) < 0)
                                return -ENOMEM;
                }
                if (json_count_rows(current) >= 2)
                        JSON_SET(kept, J_VALUE(volid, TAKE(current)));
        }
        return 0;
}

/*
 * Reads the guests' configurations into `configs`, and compares `volumes`, the recorded disks that several guests
 * share, with them. If some entries are outdated, returns 1 and sets *ret to the updated record.
 */
static int find_outdated(Job *j, json_object *volumes, Inventory *configs, json_object **ret,
                         struct storaged_error *err)
{
        AUTO_JSON *record = json_empty_object();
        json_object *kept = json_ensure(record, "volumes", json_empty_object);

        TRY(job_inventory_of_configs(j, NULL, configs, err));
        if (keep_current(volumes, configs, kept) < 0)
                return error_oom(err);
        if (json_object_equal(volumes, kept))
                return 0;
        if (ret)
                *ret = TAKE(record);
        return 1;
}

/*
 * Removes the guests that no longer have the disk from the node's record. A guest must be missing from two listings,
 * because one listing can overlook a configuration that is moving to another node.
 */
static int prune_record(Job *j, const char *node, json_object *volumes, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        AUTO_JSON *record = NULL;
        int r;

        r = find_outdated(j, volumes, &configs, NULL, err);
        if (r <= 0)
                return r;
        TRY(job_sleep(j, RECHECK_USEC, err));
        r = find_outdated(j, volumes, &configs, &record, err);
        if (r <= 0)
                return r;
        return job_record_write(j, &double_use_record_kind, node, record, NULL, err);
}

static int update_records(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        Core *c = job_get_core(j);

        (void) data;
        if (!schema_is_beside_pve(c->schema) || !membership_is_quorate(c->members))
                return 0;
        TRY(write_record_once(j, err));
        TRY(job_record_list(j, &double_use_record_kind, &records, err));
        VEC_EACH (record, &records) {
                json_object *volumes = json_get(record->data, "volumes");

                if (!json_object_is_type(volumes, json_type_object) || json_object_object_length(volumes) == 0)
                        continue;
                background_task_schedule(c, &double_use_background_task, PERIOD_USEC);
                TRY(prune_record(j, record->name, volumes, err));
        }
        return 0;
}

const BackgroundTask double_use_background_task = {
        .name = "record",
        .id = "double-use",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .run = update_records,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't record the disks that two guests have",
};

static bool has_id(json_object *ids, const char *guest)
{
        JSON_EACH (id, ids)
                if (str_eq(json_object_get_string(id), guest))
                        return true;
        return false;
}

static bool names_both(json_object *volumes, const char *volid, const char *guest, const char *other)
{
        if (!json_object_is_type(volumes, json_type_object))
                return false;
        json_object_object_foreach (volumes, recorded, ids)
                if (volid_is_same(recorded, volid) && has_id(ids, guest) && has_id(ids, other))
                        return true;
        return false;
}

int job_double_use_is_recorded(Job *j, const char *volid, const char *guest, const char *other,
                               struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };

        /*
         * Write this node's record now if it is missing, because the first guest may start after the upgrade before the
         * background task has run.
         */
        TRY(write_record_once(j, err));
        TRY(job_record_list(j, &double_use_record_kind, &records, err));
        VEC_EACH (record, &records)
                if (names_both(json_get(record->data, "volumes"), volid, guest, other))
                        return 1;
        return 0;
}
