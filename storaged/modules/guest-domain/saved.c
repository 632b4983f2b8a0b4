/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/saved.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/volume/state.h"
#include "modules/guest-domain/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-struct.h"

static const JsonField fields[] = {
        JSON_TREE(Saved, leases, "leases"),
        JSON_TREE(Saved, generations, "generations"),
        JSON_STRINGS(Saved, snapshots, "snapshots"),
        JSON_UINT(Saved, time, "time", JSON_ALWAYS),
        JSON_UINT(Saved, time_usec, "time-usec"),
        JSON_BOOL(Saved, has_run, "has-run", JSON_ALWAYS, JSON_LITERAL),
        JSON_BOOL(Saved, is_restored, "is-restored", JSON_ALWAYS, JSON_LITERAL),
        JSON_BOOL(Saved, is_superseded, "is-superseded", JSON_ALWAYS, JSON_LITERAL),
        JSON_STRINGS(Saved, old_save, "old-save"),
        JSON_STRING(Saved, managed_name, "managed-name"),
        JSON_STRING(Saved, boot, "boot"),
        JSON_UINT(Saved, clock, "clock"),
        { 0 },
};

void saved_deinit(Saved *s)
{
        json_struct_deinit(fields, s);
}

int saved_from_json(json_object *note, Saved *ret)
{
        int r = json_struct_read(fields, note, ret, NULL);

        ret->is_restored = json_get_bool(note, "is-restored", ret->has_run);
        ret->exists = r >= 0;
        return r;
}

int saved_load(const Core *c, const char *uuid, Saved *ret, struct storaged_error *err)
{
        AUTO_JSON *note = NULL;

        TRY(record_load(&c->paths, &saved_guest_record_kind, uuid, &note, err));
        if (!note)
                return 0;
        return saved_from_json(note, ret) < 0 ? record_damaged(&c->paths, &saved_guest_record_kind, uuid, err) : 0;
}

int saved_store(const Core *c, const char *uuid, Saved *s, struct storaged_error *err)
{
        AUTO_JSON *note = json_struct_new(fields, s);
        int r = note ? record_store(&c->paths, &saved_guest_record_kind, uuid, note, NULL, err) : error_oom(err);

        s->exists |= r >= 0;
        return r;
}

/* Returns the id under which the record of the guest's saved memory lists the volume, or NULL. */
static const char *find_id(const Saved *s, const VolumeRecords *v)
{
        if (!json_object_is_type(s->leases, json_type_object))
                return NULL;
        json_object_object_foreach (s->leases, volid, since) {
                (void) since;
                for (size_t i = 0; i < v->n_ids; i++)
                        if (volid_is_same(volid, v->ids[i].volid))
                                return volid;
        }
        return NULL;
}

/*
 * Returns whether the volume was written to since the guest's memory was saved, which is recorded as a lease time of 0.
 * A time of 0 without a lease generation does not count: release 0.3.0 recorded a hot-plugged disk that way, for which
 * it took no lease.
 */
static bool is_spoilt(const Saved *s, const char *id)
{
        return json_get_uint(s->leases, id, 1) == 0 && json_get(s->generations, id);
}

static bool covers(const Saved *s, const VolumeRecords *v)
{
        const char *id = find_id(s, v);

        return s->time > 0 || (id && (json_get_uint(s->leases, id, 0) > 0 || is_spoilt(s, id)));
}

static bool is_unchanged(const Saved *s, const VolumeRecords *v, const char *node)
{
        const Tenure now = volume_get_tenure(v, node);
        const char *id = find_id(s, v);

        if (now.generation == 0 || (id && json_get_uint(s->leases, id, 0) == 0))
                return false;
        /*
         * If only the time of the save is known, check that the lease is older. A lease's generation can be compared
         * with that time, because it is a timestamp from when the lease was taken, or later.
         */
        if (s->time > 0)
                return s->time_usec > 0 ? now.generation <= s->time_usec : now.since_s <= s->time;
        return id && json_get_uint(s->leases, id, 0) == now.since_s &&
               json_get_uint(s->generations, id, now.generation) == now.generation;
}

/* Whether the saved memory may still be restored. Checks the file, since `virsh managedsave-remove` calls no hook. */
static bool may_be_restored(const Core *c, const Saved *s, bool with_files)
{
        AUTO(freep) char *path = NULL;

        if (s->has_run || !s->managed_name)
                return !s->has_run && with_files;
        path = xasprintf("%s/var/lib/libvirt/qemu/save/%s.save", c->paths.root, s->managed_name);
        return fs_exists(path) != 0;
}

int saved_check_none(const Core *c, const VolumeRecords *v, bool with_files, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList uuids = STRLIST_INIT;

        TRY(record_list_names(&c->paths, &saved_guest_record_kind, &uuids, err));
        for (size_t i = 0; i < uuids.n; i++) {
                AUTO(saved_deinit) Saved s = { 0 };

                TRY(saved_load(c, uuids.items[i], &s, err));
                if (is_unchanged(&s, v, c->node) && may_be_restored(c, &s, with_files))
                        return error_set(err, -EBUSY,
                                         MSG(STAYS_NODE_GUEST_SAVED_MEMORY,
                                             "volume '%s' stays on node '%s' for a guest's saved memory"),
                                         v->volid, c->node);
        }
        return 0;
}

/* --- tracking writes and snapshots of a volume while its lease stays the same */

typedef struct VolumeChange {
        const char *volid, *except;
        const char *snapshot; /* VOLUME@NAME; or NULL */
        bool writes;
} VolumeChange;

static void set_tenure(Saved *s, const char *volid, Tenure tenure)
{
        s->leases = s->leases ?: json_empty_object();
        s->generations = s->generations ?: json_empty_object();
        JSON_SET(s->leases, J_UINT(volid, tenure.since_s));
        JSON_SET(s->generations, J_UINT(volid, tenure.generation));
}

/*
 * Updates one guest's record of saved memory after a write, snapshot or rollback of the volume. Returns 1 if the record
 * has changed.
 */
static int apply(Saved *s, const VolumeChange *change)
{
        const bool is_valid = !s->has_run && !is_spoilt(s, change->volid);
        size_t i = 0;

        if (s->time == 0 && !json_get(s->leases, change->volid))
                return 0;
        while (i < s->snapshots.n && !str_eq(s->snapshots.items[i], change->snapshot))
                i++;
        if (i == s->snapshots.n && !is_valid)
                return 0;
        if (i == s->snapshots.n) {
                if (change->writes)
                        set_tenure(s, change->volid, (Tenure) { 0 });
                else
                        strlist_append(&s->snapshots, change->snapshot);
                return 1;
        }
        if (is_valid)
                return 0;
        /* Forget the snapshot, because its name was reused for data that is newer than the saved memory. */
        if (!change->writes)
                s->snapshots.items[i][0] = '\0';
        /*
         * Clear the volume's mark as changed, because the rollback has restored the data that matches the saved memory.
         */
        else if (s->leases)
                json_object_object_del(s->leases, change->volid);
        return 1;
}

static int note_change(const Core *c, const VolumeChange *change, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList uuids = STRLIST_INIT;
        int r = record_list_names(&c->paths, &saved_guest_record_kind, &uuids, err);

        VEC_EACH (uuid, &uuids) {
                AUTO(saved_deinit) Saved s = { 0 };

                /* A damaged record is skipped: its guest can't be restored anyway. */
                if (r < 0 || str_eq(*uuid, change->except) || saved_load(c, *uuid, &s, NULL) < 0)
                        continue;
                r = apply(&s, change);
                if (r != 0)
                        r = r < 0 ? error_oom(err) : saved_store(c, *uuid, &s, err);
        }
        return r;
}

int saved_note_change(const Core *c, const char *volid, const char *except, struct storaged_error *err)
{
        return note_change(c, &(VolumeChange) { volid, except, .writes = true }, err);
}

int saved_note_snapshot(const Core *c, const char *volid, const char *snapshot, bool is_rollback,
                        struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("%s@%s", volid, snapshot);

        return note_change(c, &(VolumeChange) { volid, .snapshot = name, .writes = is_rollback }, err);
}

/* --- recording that a guest was saved or started */

void saved_note_save(Saved *s, const char *name, const StrList *fingerprint, uint64_t time_usec)
{
        if (s->has_run) {
                s->is_superseded = false;
                VEC_EACH (part, fingerprint)
                        s->is_superseded |= strlist_has(&s->old_save, *part);
        }
        json_object_put(TAKE(s->leases));
        json_object_put(TAKE(s->generations));
        strlist_deinit(&s->snapshots);
        s->time = time_usec / USEC_PER_SEC;
        s->time_usec = time_usec;
        s->has_run = s->is_restored = false;
        str_assign(&s->managed_name, fingerprint->n > 0 && !s->is_superseded ? name : NULL);
}

void saved_add_lease(Saved *s, const VolumeRecords *v, const char *node)
{
        set_tenure(s, v->volid, volume_get_tenure(v, node));
}

/*
 * Records that the guest has started. The start may be a fresh boot even after the hook call `restore begin`, because
 * libvirt calls no hook if it then rejects the restore.
 */
int saved_note_start(Saved *s, const StrList *fingerprint, bool was_booted)
{
        bool is_outdated;

        s->is_restored &= !was_booted;
        is_outdated = !s->is_restored || s->has_run || s->is_superseded;
        s->has_run = true;
        strlist_deinit(&s->old_save);
        /*
         * Remember the managed save's time, so that this save is not taken for a new one. Remember its hash only if the
         * save is outdated, because a guest that was restored in the paused state may validly save the same bytes
         * again.
         */
        for (size_t i = 0; i < fingerprint->n && (i == 0 || is_outdated); i++)
                strlist_append(&s->old_save, fingerprint->items[i]);
        return 0;
}

/* --- deciding whether saved memory still matches a volume, and keeps the volume on this node */

bool saved_keeps(const Saved *s, bool is_managed, const VolumeRecords *v, const char *node)
{
        if (!is_managed && s->has_run)
                return false;
        if (covers(s, v))
                return is_unchanged(s, v, node);
        /* Keep the volume for a managed save even if it is not recorded, because the record may have been lost. */
        return is_managed && volume_get_place(v, node) == HELD_HERE;
}

enum saved_verdict saved_judge(const Saved *s, bool is_managed, const VolumeRecords *v, const char *node)
{
        if (!is_managed && volume_get_place(v, node) == HELD_ELSEWHERE && !volume_get_target(v))
                return SAVED_ELSEWHERE;
        if (is_managed && (s->has_run || s->is_superseded))
                return SAVED_STARTED;
        return saved_judge_file(s, v, node);
}

enum saved_verdict saved_judge_file(const Saved *s, const VolumeRecords *v, const char *node)
{
        if (!covers(s, v) || v->is_shared_disk)
                return SAVED_VALID;
        if (s->has_run)
                return SAVED_HAS_RUN;
        return is_unchanged(s, v, node) ? SAVED_VALID : SAVED_RELEASED;
}
