/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores the journals that record each migration's progress. They are on the nodes' own disks, so that a guest can be
 * handed over even while the cluster directory stalls.
 */
#include "modules/migration/journal.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/invariant.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/guest/record-kinds.h"
#include "wire/error-objects.h"
#include "wire/json-struct.h"

static const char *const states[MIGRATION_STATE_MAX] = {
        "sending", "handing", "aborting", "restoring", "waiting", "resuming", "committing", "settling", "taken",
};

static const JsonField disk_fields[] = {
        JSON_STRING(LocalDisk, slot, "slot", JSON_REQUIRED),
        JSON_STRING(LocalDisk, format, "format", JSON_REQUIRED),
        JSON_UINT(LocalDisk, vmid, "vmid"),
        JSON_UINT(LocalDisk, size, "size"),
        JSON_UINT(LocalDisk, needed, "needed"),
        JSON_STRING(LocalDisk, storage, "storage", JSON_REQUIRED),
        JSON_STRING(LocalDisk, from, "from", JSON_REQUIRED),
        JSON_STRING(LocalDisk, from_path, "from-path", JSON_REQUIRED),
        JSON_STRING(LocalDisk, to, "to"),
        JSON_STRING(LocalDisk, to_path, "to-path"),
        { 0 },
};

static const JsonField medium_fields[] = {
        JSON_STRING(LocalMedium, slot, "slot", JSON_REQUIRED),
        JSON_STRING(LocalMedium, path, "path", JSON_REQUIRED),
        JSON_STRING(LocalMedium, fingerprint, "fingerprint", JSON_REQUIRED),
        JSON_BOOL(LocalMedium, is_base, "base", JSON_LENIENT),
        JSON_BOOL(LocalMedium, is_unused, "unused", JSON_LENIENT),
        { 0 },
};

static const JsonField fields[] = {
        JSON_CHARS(Migration, id, "id", JSON_REQUIRED),
        JSON_ENUM(Migration, state, "state", states, JSON_REQUIRED),
        JSON_STRING(Migration, name, "guest", JSON_REQUIRED),
        JSON_STRING(Migration, uuid, "uuid", JSON_REQUIRED),
        JSON_CHARS(Migration, source, "source", JSON_REQUIRED),
        JSON_CHARS(Migration, target, "target", JSON_REQUIRED),
        JSON_STRING(Migration, upid, "upid"),
        JSON_BOOL(Migration, is_online, "online", JSON_ALWAYS),
        JSON_BOOL(Migration, was_running, "running", JSON_ALWAYS),
        JSON_BOOL(Migration, is_transient, "transient", JSON_ALWAYS),
        JSON_BOOL(Migration, has_autostart, "autostart", JSON_ALWAYS),
        JSON_STRING(Migration, xml, "xml"),
        JSON_TREE(Migration, checkpoints, "checkpoints"),
        JSON_TREE(Migration, snapshots, "snapshots"),
        JSON_STRINGS(Migration, volumes, "volumes", JSON_ALWAYS),
        JSON_STRUCTS(Migration, disks, "disks", disk_fields),
        JSON_STRUCTS(Migration, media, "media", medium_fields),
        { 0 },
};

void migration_deinit(Migration *m)
{
        json_struct_deinit(fields, m);
}

void migrations_deinit(Migrations *l)
{
        VEC_EACH (m, l)
                migration_deinit(m);
        VEC_DEINIT(l);
}

int migration_from_json(json_object *o, Migration *ret, struct storaged_error *err)
{
        TRY(json_struct_read(fields, o, ret, err));
        if (strspn(ret->id, "0123456789abcdef") != MIGRATION_ID_SIZE - 1)
                return error_set(err, -EBADMSG, MSG(INVALID_ID_MIGRATION, "invalid id of a migration"));
        return 0;
}

json_object *migration_to_json(const Migration *m)
{
        return json_struct_new(fields, m);
}

bool migration_is_outgoing(const Migration *m)
{
        return m->state < MIGRATION_WAITING;
}

bool migration_has_guest(const Migration *m)
{
        return m->state != MIGRATION_RESTORING && m->state < MIGRATION_SETTLING;
}

int migration_load(const Core *c, const char *id, Migration *ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;
        int r = record_load(&c->paths, &migration_record_kind, id, &record, err);

        migration_deinit(ret);
        if (r < 0)
                return r;
        if (!record)
                return error_set(err, -ENOENT, MSG(NODE_NO_PART_MIGRATION, "node %s has no part in this migration"),
                                 c->node);
        return migration_from_json(record, ret, NULL) < 0 ? record_damaged(&c->paths, &migration_record_kind, id, err)
                                                          : 0;
}

int migrations_load(const Core *c, Migrations *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        TRY(record_list_names(&c->paths, &migration_record_kind, &ids, err));
        for (size_t i = 0; i < ids.n; i++) {
                VEC_APPEND(ret, (Migration) { 0 });
                TRY(migration_load(c, ids.items[i], &ret->items[i], err));
        }
        return 0;
}

int migration_find(const Core *c, const char *name, Migration *ret, struct storaged_error *err)
{
        AUTO(migrations_deinit) Migrations all = { 0 };

        TRY(migrations_load(c, &all, err));
        VEC_EACH (m, &all)
                if (str_eq(m->name, name) && migration_has_guest(m)) {
                        *ret = *m;
                        *m = (Migration) { 0 };
                        return 1;
                }
        return 0;
}

bool migration_may_follow(enum migration_state from, enum migration_state to)
{
        static const unsigned successors[MIGRATION_STATE_MAX] = {
                /* The target begins with a copy of the source's journal. */
                [MIGRATION_SENDING] = 1u << MIGRATION_HANDING | 1u << MIGRATION_ABORTING | 1u << MIGRATION_WAITING,
                [MIGRATION_HANDING] = 1u << MIGRATION_ABORTING,
                [MIGRATION_ABORTING] = 1u << MIGRATION_RESTORING,
                [MIGRATION_WAITING] = 1u << MIGRATION_RESUMING,
                [MIGRATION_RESUMING] = 1u << MIGRATION_COMMITTING,
                [MIGRATION_COMMITTING] = 1u << MIGRATION_SETTLING,
                [MIGRATION_SETTLING] = 1u << MIGRATION_TAKEN,
        };

        return from == to || (successors[from] & 1u << to);
}

int migration_enter(const Core *c, Migration *m, enum migration_state state, struct storaged_error *err)
{
        Migration next = *m;
        AUTO_JSON *record = NULL;
        char point[48];
        int r;

        if (!migration_may_follow(m->state, state))
                return invariant_refuse(m->name, "a migration skips a state, or goes back", err);
        next.state = state;
        record = migration_to_json(&next);
        if (!record)
                return error_oom(err);
        (void) snprintf(point, sizeof(point), "migration.%s.before", states[state]);
        r = fault_point(point);
        if (r < 0)
                return error_set_about(err, r, ABOUT(.guest = m->name),
                                       "guest %s: " MSG(CANNOT_WRITE_JOURNAL, "can't write the journal: %s"), m->name,
                                       strerror(-r));
        TRY(record_store(&c->paths, &migration_record_kind, m->id, record, NULL, err));
        m->state = state;
        (void) snprintf(point, sizeof(point), "migration.%s.after", states[state]);
        (void) fault_point(point);
        return 0;
}

int migration_forget(const Core *c, const Migration *m, struct storaged_error *err)
{
        (void) fault_point("migration.forget");
        return record_remove(&c->paths, &migration_record_kind, m->id, NULL, err);
}

int job_migration_lock(Job *j, const char *id, uint64_t wait_usec, ClusterLock **ret, struct storaged_error *err)
{
        char name[64];
        int r;

        (void) snprintf(name, sizeof(name), "migration-%s", id);
        r = job_lock(j, name, true, wait_usec, ret, err);
        return r == -ETIMEDOUT ? error_set(err, -EBUSY,
                                           MSG(TASK_STILL_WORKING_GUEST_MIGRATION,
                                               "a task is still working on the guest's migration"))
                               : r;
}
