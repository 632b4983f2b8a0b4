/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores the journals of moves, from which an interrupted move is recovered. A journal is kept on the node and not in
 * the cluster directory, because a guest must get its disk back even without quorum.
 */
#include "modules/move/journal.h"

#include <sys/random.h>

#include "base/alloc.h"
#include "base/invariant.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/move/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"
#include "wire/volname.h"

static const char *const states[] = { "copying", "switching", "settled" };
static const char *const sides[] = { NULL, "from", "to" };
static const char *const fates[] = { "none", "moved", "lost" };
static const char *const failovers[] = { [FAILOVER_RESTRICTED] = "partly", [FAILOVER_LOST] = "wholly" };
static const char *const clones[] = { NULL, "kept", "flattened" };
const char *const move_methods[] = { "copy", "mirror" };

static const char *const obstacles[] = {
        [OBSTACLE_CHANGED] = "changed",       [OBSTACLE_MOVED] = "moved",
        [OBSTACLE_MOVING] = "moving",         [OBSTACLE_LINK] = "link",
        [OBSTACLE_BACKING] = "backing",       [OBSTACLE_SAME_STORAGE] = "same-storage",
        [OBSTACLE_SAME_PLACE] = "same-place", [OBSTACLE_UNUSABLE] = "unusable",
        [OBSTACLE_CONTENT] = "content",       [OBSTACLE_UNSUPPORTED] = "unsupported",
        [OBSTACLE_FORBIDDEN] = "forbidden",   [OBSTACLE_FORMAT] = "format",
        [OBSTACLE_ELSEWHERE] = "elsewhere",   [OBSTACLE_IN_USE] = "in-use",
        [OBSTACLE_SPACE] = "space",           [OBSTACLE_SNAPSHOTS] = "snapshots",
        [OBSTACLE_EXISTS] = "exists",         [OBSTACLE_ONLY_COPY] = "only-copy",
};

static const JsonField snapshot_fields[] = {
        JSON_ENUM(SnapshotPlan, fate, "fate", fates),
        JSON_STRING(SnapshotPlan, loss, "reason"),
        JSON_BOOL(SnapshotPlan, is_referenced, "referenced"),
        JSON_STRINGS(SnapshotPlan, names, "names", JSON_ALWAYS),
        { 0 },
};

/* The JSON fields of a plan. In the journal, a disk is one object with these fields and disk_fields. */
const JsonField plan_fields[] = {
        JSON_STRING(MovePlan, storage, "storage", JSON_REQUIRED),
        JSON_STRING(MovePlan, type, "type"),
        JSON_BOOL(MovePlan, is_possible, "possible", JSON_ALWAYS),
        JSON_ENUM(MovePlan, obstacle, "code", obstacles),
        JSON_STRING(MovePlan, reason, "reason"),
        JSON_STRING(MovePlan, remedy, "remedy"),
        JSON_STRING(MovePlan, node, "node"),
        JSON_STRING(MovePlan, format, "format"),
        JSON_ENUM(MovePlan, method, "method", move_methods),
        JSON_STRING(MovePlan, stream, "stream"),
        JSON_ENUM(MovePlan, clone, "linked", clones),
        JSON_UINT(MovePlan, size, "size", JSON_ALWAYS),
        JSON_UINT(MovePlan, needed, "needed", JSON_ALWAYS),
        JSON_UINT(MovePlan, avail, "avail", JSON_ALWAYS),
        JSON_TREE(MovePlan, layers, "layers"),
        JSON_STRUCT(MovePlan, snapshots, "snapshots", snapshot_fields),
        JSON_BOOL(MovePlan, loses_backups, "loses_backups"),
        JSON_BOOL(MovePlan, ends_bitmaps, "ends_bitmaps"),
        JSON_BOOL(MovePlan, is_local, "local"),
        JSON_BOOL(MovePlan, loses_nodes, "loses_nodes"),
        JSON_ENUM(MovePlan, loses_failover, "loses_failover", failovers),
        JSON_BOOL(MovePlan, has_lasting_lock, "lasting_lock"),
        { 0 },
};

static const JsonField source_fields[] = {
        JSON_STRING(Source, volid, "volid"),
        JSON_TREE(Source, name.json, "name"),
        JSON_TREE(Source, stat.json, "row"),
        JSON_STRINGS(Source, snapshots, "snapshots", JSON_ALWAYS),
        JSON_BOOL(Source, has_vmstate, "has_vmstate"),
        JSON_STRING(Source, holder, "holder"),
        JSON_BOOL(Source, is_in_guest_snapshot, "is_in_guest_snapshot"),
        JSON_UINT(Source, base_used, "base_used", JSON_IF(Source, has_base_used)),
        JSON_STRING(Source, base, "base"),
        { 0 },
};

static const JsonField note_fields[] = {
        JSON_STRINGS(DriverNotes, nodes, "nodes"),
        JSON_BOOL(DriverNotes, is_added, "added"),
        JSON_UINT(DriverNotes, done, "done", JSON_IF(DriverNotes, is_polled)),
        JSON_UINT(DriverNotes, first_pass, "first", JSON_IF(DriverNotes, is_polled)),
        JSON_UINT(DriverNotes, close_usec, "close", JSON_IF(DriverNotes, is_polled)),
        JSON_BOOL(DriverNotes, is_paused, "paused", JSON_IF(DriverNotes, was_paused)),
        JSON_BOOL(DriverNotes, is_committed, "committed"),
        JSON_BOOL(DriverNotes, is_spoiled, "spoiled"),
        JSON_BOOL(DriverNotes, is_switched, "switched", JSON_IF(DriverNotes, has_switched)),
        JSON_UINT(DriverNotes, speed, "speed", JSON_IF(DriverNotes, has_speed)),
        JSON_STRINGS(DriverNotes, before, "before", JSON_IF(DriverNotes, has_before)),
        JSON_BOOL(DriverNotes, is_guarded, "guarded"),
        JSON_BOOL(DriverNotes, is_announced, "announced"),
        JSON_BOOL(DriverNotes, is_ended, "ended"),
        JSON_STRING(DriverNotes, live, "live"),
        JSON_STRING(DriverNotes, to, "to"),
        { 0 },
};

static const JsonField disk_fields[] = {
        JSON_STRING(MoveDisk, from, "from", JSON_REQUIRED),
        JSON_TREE(MoveDisk, source.use.json, "use"),
        JSON_BOOL(MoveDisk, was_active, "was_active", JSON_ALWAYS),
        JSON_STRUCT(MoveDisk, notes, "notes", note_fields, JSON_ALWAYS),
        JSON_STRUCT(MoveDisk, source, "source", source_fields),
        JSON_STRING(MoveDisk, id, "id", JSON_REQUIRED),
        JSON_STRING(MoveDisk, from_path, "from_path"),
        JSON_STRING(MoveDisk, temporary, "temporary"),
        JSON_UINT(MoveDisk, clone_vmid, "clone_vmid"),
        JSON_STRING(MoveDisk, to, "to"),
        JSON_STRING(MoveDisk, to_path, "to_path"),
        JSON_BOOL(MoveDisk, has_target_state, "is_marked"),
        JSON_UINT(MoveDisk, to_size, "to_size"),
        JSON_INT(MoveDisk, to_identity, "to_identity"),
        JSON_ENUM(MoveDisk, live, "side", sides),
        { 0 },
};

static const JsonField move_fields[] = {
        JSON_STRING(Move, id, "id", JSON_REQUIRED),
        JSON_STRING(Move, storage, "storage"),
        JSON_ENUM(Move, method, "method", move_methods, JSON_REQUIRED),
        JSON_ENUM(Move, state, "state", states, JSON_REQUIRED),
        JSON_BOOL(Move, was_announced, "was_announced"),
        JSON_BOOL(Move, is_started, "is_started"),
        JSON_BOOL(Move, deletes, "delete"),
        { 0 },
};

static LIST_HEAD(, Move) moves;

MoveDisk *move_disk_new(void)
{
        MoveDisk *d = xcalloc(1, sizeof(*d));

        d->n_refs = 1;
        return d;
}

MoveDisk *move_disk_unref(MoveDisk *d)
{
        if (!d || --d->n_refs > 0)
                return NULL;
        source_deinit(&d->source);
        plan_deinit(&d->plan);
        json_struct_deinit(disk_fields, d);
        free(d);
        return NULL;
}

static Move *move_alloc(void)
{
        Move *m = xcalloc(1, sizeof(*m));

        LIST_INSERT_HEAD(&moves, m, entry);
        return m;
}

Move *move_free(Move *m)
{
        if (!m)
                return NULL;
        LIST_REMOVE(m, entry);
        (void) limit_free(m->limit);
        MOVE_EACH_DISK (d, m)
                (void) move_disk_unref(d);
        json_struct_deinit(move_fields, m);
        free(m);
        return NULL;
}

int move_new(const MoveSpec *spec, enum move_method method, Move **ret, struct storaged_error *err)
{
        AUTO(move_freep) Move *m = move_alloc();
        unsigned long long number = 0;

        if (getrandom(&number, sizeof(number), 0) < 0)
                return error_set(err, -errno, MSG(CANNOT_GET_RANDOM_NUMBER, "can't get a random number: %m"));
        m->id = xasprintf("%012llx", number >> 16);
        m->storage = xstrdup(spec->storage);
        m->method = method;
        m->deletes = spec->delete_source;
        m->spec = spec;
        *ret = TAKE(m);
        return 0;
}

static size_t get_max_disks(const Move *m)
{
        return m->method == METHOD_MIRROR ? MOVE_DISKS_MAX : 1;
}

void move_add_disk(Move *m, MoveDisk *d)
{
        assert(m->n_disks < get_max_disks(m));
        assert(!d->id && d->plan.is_possible && d->plan.method == m->method);
        d->id = xasprintf("%s%02zx", m->id, m->n_disks);
        d->n_refs++;
        m->disks[m->n_disks++] = d;
}

const Move *move_find(const char *volid)
{
        const Move *m;

        LIST_FOREACH (m, &moves, entry)
                MOVE_EACH_DISK (d, m)
                        if (volid_is_same(d->from, volid) || volid_is_same(d->to, volid))
                                return m;
        return NULL;
}

bool move_is_running(const char *volid)
{
        const Move *m = move_find(volid);

        return m && m->spec;
}

/* --- converting a move to and from JSON */

static int disk_from_json(json_object *o, MoveDisk *d)
{
        TRY(json_struct_read(plan_fields, o, &d->plan, NULL));
        TRY(json_struct_read(disk_fields, o, d, NULL));
        volume_name_read(d->source.name.json, &d->source.name);
        volume_stat_read(d->source.stat.json, &d->source.stat);
        return guest_use_read(d->source.use.json, &d->source.use);
}

int move_from_json(json_object *o, Move **ret)
{
        AUTO(move_freep) Move *m = move_alloc();
        json_object *disks = json_get(o, "disks");
        size_t n = json_count_rows(disks);

        TRY(json_struct_read(move_fields, o, m, NULL));
        if (n == 0 || n > get_max_disks(m))
                return -EBADMSG;
        JSON_EACH (row, disks) {
                MoveDisk *d = move_disk_new();

                m->disks[m->n_disks++] = d;
                TRY(disk_from_json(row, d));
                if (m->state == MOVE_RECONCILED && d->live == SIDE_UNKNOWN)
                        return -EBADMSG;
        }
        m->stored_state = m->state;
        *ret = TAKE(m);
        return 0;
}

json_object *move_to_json(const Move *m)
{
        AUTO_JSON *o = json_struct_new(move_fields, m);
        json_object *disks = json_ensure(o, "disks", json_array);

        MOVE_EACH_DISK (d, m) {
                json_object *row = json_push_object(disks);

                /* The source had no move state when it was read, because planning refuses a volume that has one. */
                assert(d->source.move_state.state == MOVE_PHASE_NONE);
                if (json_struct_write(plan_fields, &d->plan, row) < 0 || json_struct_write(disk_fields, d, row) < 0)
                        return NULL;
                json_set_or_null(json_get(row, "source"), "mark", NULL);
        }
        return TAKE(o);
}

/* --- writing, removing and loading journal files */

const char *move_find_broken_invariant(const Move *m)
{
        if (m->state < m->stored_state)
                return "a move goes back to an earlier state";
        if (m->state != MOVE_RECONCILED)
                return NULL;
        MOVE_EACH_DISK (d, m)
                if (d->live == SIDE_UNKNOWN || !move_disk_get_volid(d, d->live))
                        return "a settled move does not name the live copy of a disk";
        return NULL;
}

int move_save(Job *j, Move *m, struct storaged_error *err)
{
        const char *broken = move_find_broken_invariant(m);
        AUTO_JSON *journal = move_to_json(m);

        assert(m->n_disks > 0);
        if (broken)
                return invariant_refuse(m->disks[0]->from, broken, err);
        TRY(job_record_write(j, &move_record_kind, m->id, journal, NULL, err));
        m->stored_state = m->state;
        return 0;
}

int move_remove_journal(Job *j, Move *m, struct storaged_error *err)
{
        return job_record_remove(j, &move_record_kind, m->id, NULL, err);
}

static int load_journal(const Paths *p, const char *name, Move **ret, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;
        int r;

        TRY(record_load(p, &move_record_kind, name, &journal, err));
        if (!journal)
                return 0;
        r = str_eq(json_get_string(journal, "id"), name) ? move_from_json(journal, ret) : -EBADMSG;
        if (r == -EBADMSG)
                return record_damaged(p, &move_record_kind, name, err);
        return r < 0 ? error_oom(err) : 0;
}

void moves_load(Core *c, void (*fn)(Core *c, Move *m))
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (record_list_names(&c->paths, &move_record_kind, &names, &err) < 0)
                log_error("can't find the unfinished moves: %s", err.text);
        for (size_t i = 0; i < names.n; i++) {
                Move *m = NULL;

                if (load_journal(&c->paths, names.items[i], &m, &err) < 0)
                        log_error("%s", err.text);
                else if (m)
                        fn(c, m);
        }
}
