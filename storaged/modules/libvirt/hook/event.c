/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the events of libvirt's hook. The records need only the node's own disk, so they are written at once,
 * whatever the state of the cluster.
 */
#include "modules/libvirt/hook/event.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/libvirt/record-kinds.h"
#include "modules/migration/traces.h"
#include "wire/error-objects.h"
#include "wire/json-struct.h"

static const char *const operations[HOOK_OPERATION_MAX] = { "migrate",   "restore", "prepare", "started",
                                                            "reconnect", "stopped", "release" };

static const JsonField fields[] = {
        JSON_ENUM(HookEvent, operation, "operation", operations, JSON_REQUIRED),
        JSON_STRING(HookEvent, name, "guest", JSON_REQUIRED),
        JSON_STRING(HookEvent, uuid, "uuid", JSON_REQUIRED),
        JSON_STRING(HookEvent, xml, "xml"),
        JSON_STRING(HookEvent, reason, "reason"),
        JSON_STRING(HookEvent, job, "job"),
        JSON_STRING(HookEvent, phase, "phase"),
        JSON_UINT(HookEvent, time_usec, "time-usec", JSON_REQUIRED),
        JSON_STRING(HookEvent, boot, "boot", JSON_REQUIRED),
        JSON_UINT(HookEvent, clock, "clock", JSON_REQUIRED),
        JSON_BOOL(HookEvent, was_booted, "booted"),
        JSON_BOOL(HookEvent, has_managed_save, "managed-save"),
        JSON_STRINGS(HookEvent, fingerprint, "fingerprint"),
        JSON_STRING(HookEvent, stored_disks, "stored-disks"),
        { 0 },
};

void hook_event_deinit(HookEvent *e)
{
        json_struct_deinit(fields, e);
}

int hook_event_from_json(json_object *o, HookEvent *ret, struct storaged_error *err)
{
        return json_struct_read(fields, o, ret, err);
}

/* Applies the event to the record of saved memory. Returns 1 if the record has changed. */
static int change_note(Saved *s, const HookEvent *e)
{
        if (e->operation == HOOK_STOPPED && str_eq(e->job, "save")) {
                saved_note_save(s, e->name, &e->fingerprint, e->time_usec);
                return 1;
        }
        if (e->operation == HOOK_STARTED && (s->exists || e->has_managed_save)) {
                TRY(saved_note_start(s, &e->fingerprint, e->was_booted));
                return 1;
        }
        /*
         * Clear `is_restored`, which stays set after libvirt has rejected a restore. The migration would otherwise be
         * mistaken for that restore.
         */
        if (e->operation == HOOK_MIGRATE && s->is_restored) {
                s->is_restored = false;
                return 1;
        }
        return 0;
}

static int note_departure(const Core *c, const HookEvent *e, struct storaged_error *err)
{
        AUTO(migration_deinit) Migration m = { 0 };
        int r = migration_find(c, e->name, &m, err);

        if (r <= 0)
                return r;
        return migration_is_outgoing(&m) ? traces_note_departure(c, &m, err) : 0;
}

static int note(Core *c, const HookEvent *e, struct storaged_error *err)
{
        AUTO(saved_deinit) Saved s = { 0 };
        int r;

        if (e->stored_disks) {
                const StartAttempt start = hook_event_get_start(e);

                outdated_note_refusal(c, &start, e->stored_disks);
                return 0;
        }
        if (e->operation == HOOK_STOPPED && e->xml)
                outdated_note_overlays(c, e->name, e->uuid, e->xml);
        if (str_eq(e->job, "migration out") && str_eq(e->phase, "confirm3"))
                return note_departure(c, e, err);
        TRY(saved_load(c, e->uuid, &s, err));
        if (str_eq(s.boot, e->boot) && e->clock <= s.clock)
                return 0;
        r = change_note(&s, e);
        if (r == 0)
                return 0;
        s.clock = e->clock;
        if (r < 0)
                return error_oom(err);
        str_assign(&s.boot, e->boot);
        return saved_store(c, e->uuid, &s, err);
}

/*
 * Records the events that libvirt's hook has queued while storaged did not answer. An event that can't be recorded
 * stays queued, together with the later events of its guest. Only a failure for the guest `uuid` is returned, or for
 * any guest if `uuid` is NULL.
 */
static int note_kept(Core *c, const char *uuid, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList kept = { 0 };
        AUTO(strlist_deinit) StrList failed = STRLIST_INIT;
        int r = record_list(&c->paths, &hook_event_record_kind, &kept, err);

        VEC_EACH (file, &kept) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(hook_event_deinit) HookEvent e = { 0 };

                if (hook_event_from_json(file->data, &e, &why) < 0 || strlist_has(&failed, e.uuid))
                        continue;
                if (note(c, &e, &why) >= 0 &&
                    record_remove(&c->paths, &hook_event_record_kind, file->name, NULL, &why) >= 0)
                        continue;
                strlist_append(&failed, e.uuid);
                if (!uuid || str_eq(uuid, e.uuid))
                        r = error_quote(err, why.code, &why, "%s", why.text);
        }
        return r;
}

int hook_event_note(Core *c, const HookEvent *e, struct storaged_error *err)
{
        TRY(note_kept(c, e->uuid, err));
        return note(c, e, err);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const bool is_rollback = str_eq(e->action, "rollback");
        AUTO(freep) char *volid = NULL;

        if (e->trigger == WAKE_ON_START && note_kept(c, NULL, &err) < 0)
                log_warning("can't note what libvirt's hook has reported: %s", err.text);
        if (!e->snapshot || !(is_rollback || str_eq(e->action, "snapshot")))
                return;
        volid = xasprintf("%s:%s", e->storage, e->volname);
        if (saved_note_snapshot(c, volid, e->snapshot, is_rollback, &err) < 0)
                log_warning("can't note whether saved memory still matches volume '%s': %s", volid, err.text);
}

const BackgroundTask hook_events_background_task = { .wake_on = WAKE_ON_START | WAKE_ON_VOLUME, .on_event = on_event };
