/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes and lists marks (core/volume/move-state.h). They change under the volume's lock, like the leases they guard. */
#include "core/record-kinds.h"
#include "modules/move/parts.h"

#include "core/config/config.h"
#include "core/nodes/nodes.h"
#include "core/volume/lock.h"
#include "core/volume/records.h"
#include "modules/guest/in-use.h"
#include "modules/ha-state/survivor.h"
#include "modules/move/file.h"
#include "modules/move/outcome.h"

typedef struct MarkFile {
        const char *volid;
        const RecordKind *kind;
        VolumeRecords *records;
        Mark mark; /* under any id of the volume */
        ClusterLock *lock;
} MarkFile;

static void file_deinit(MarkFile *f)
{
        mark_deinit(&f->mark);
        free(f->records);
        (void) cluster_lock_release(f->lock);
}

static int file_open(Job *j, const char *volid, bool for_change, MarkFile *f, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        AUTO_JSON *o = NULL;
        const char *volname;
        int r = volid_split(volid, storage, &volname, err);

        if (r < 0)
                return r;
        s = config_find(c->config, storage);
        if (!s)
                return error_set(err, -ENODEV, "storage '%s' does not exist", storage);
        f->volid = volid;
        f->kind = mark_get_kind(!s->is_shared);
        if (for_change)
                r = node_check_quorum(c, s, err);
        if (r >= 0 && for_change)
                r = job_lock_volume(j, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &f->lock, err);
        if (r >= 0)
                r = job_read_mark(j, volid, &f->records, err);
        if (r >= 0 && f->records->mark.state != MARK_NONE)
                r = job_record_read(j, f->kind, f->records->mark.volume, &o, err);
        if (r < 0 || !o)
                return r;
        r = mark_from_json(o, &f->mark);
        return r == -EBADMSG ? record_damaged(&c->paths, f->kind, volid, err) : move_check_memory(r, err);
}

static int file_remove(Job *j, const MarkFile *f, struct storaged_error *err)
{
        assert(f->lock);
        return job_store_records(j, f->records, RECORDS_NO_MARK, f->lock, err);
}

int marks_read(Job *j, const char *volid, Mark *ret, struct storaged_error *err)
{
        MarkFile f = { 0 };
        int r = path_is_local(volid) ? 0 : file_open(j, volid, false, &f, err);

        assert(ret->state == MARK_NONE);
        *ret = f.mark;
        free(f.records);
        return r;
}

int marks_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err)
{
        AUTO(mark_deinit) Mark mark = { 0 };
        int r = marks_read(j, volid, &mark, err);

        return r < 0 ? r : str_eq(mark.id, m->id);
}

int64_t marks_identify(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        (void) move_stat(j, volid, &stat, &ignored);
        return stat.ctime;
}

bool marks_knows_copy(Job *j, const Mark *mark)
{
        return mark->copy_identity != 0 && mark->copy_identity == marks_identify(j, mark->to);
}

int marks_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum mark_state state,
              struct storaged_error *err)
{
        /* It only borrows its texts. */
        Mark mark = { state, side == SIDE_TO ? d->to : d->from, d->from, d->to, job_get_core(j)->node, m->id };
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(file_deinit) MarkFile f = { 0 };
        AUTO_JSON *o = NULL;
        int r = state == MARK_MOVED ? move_stat(j, mark.volume, &stat, err) : 0;

        assert(state == MARK_NONE || (side == SIDE_TO) == (state == MARK_INCOMPLETE));
        assert(state != MARK_MOVED || d->live == SIDE_TO);
        if (path_is_local(mark.volume))
                return 0;
        mark.has_identity = state == MARK_MOVED && r >= 0;
        mark.identity = stat.ctime;
        if (mark.has_identity)
                mark.copy_identity = d->source.name.is_template ? marks_identify(j, d->to) : d->to_identity;
        if (r == -ENOENT)
                state = MARK_NONE;
        if (r >= 0 || r == -ENOENT)
                r = file_open(j, mark.volume, true, &f, err);
        if (r < 0)
                return r;
        if (state == MARK_NONE)
                return str_eq(f.mark.id, m->id) ? file_remove(j, &f, err) : 0;
        r = outcome_check_mark(m, d, side, state, &f.mark, err);
        if (r < 0)
                return r;
        mark.since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        o = mark_to_json(&mark);
        f.records->ids[0].has_mark = false; /* the new mark replaces those under other ids */
        return job_record_write(j, f.kind, f.volid, o, f.lock, err) ?: file_remove(j, &f, err);
}

/* --- for others */

static int list(Job *j, const RecordKind *kind, json_object *rows, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList marks = { 0 };
        int r = job_record_list(j, kind, &marks, err);

        VEC_EACH (mark, &marks)
                if (r >= 0 && !str_eq(json_get_string(mark->data, "state"), mark_state_to_string(MARK_ROLLING_BACK)))
                        r = mark->data ? move_check_memory(json_push(rows, TAKE(mark->data)), err)
                                       : record_damaged(&job_get_core(j)->paths, kind, mark->name, err);
        return r;
}

int job_move_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = json_object_new_array();
        int r = rows ? list(j, &mark_record_kind, rows, err) ?: list(j, &local_mark_record_kind, rows, err)
                     : error_oom(err);

        if (r >= 0)
                *ret = TAKE(rows);
        return r;
}

static int list_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_move_list(j, ret, err);
}

void move_list(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "moves", .run = list_run }, fn, userdata);
}

int job_move_delete_old(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(mark_deinit) Mark mark = { 0 };
        int r;

        if (path_is_local(volid))
                return move_file_remove(j, volid, err);
        if (!move_find_storage(j, volid, err))
                return err->code;
        r = move_stat(j, volid, &stat, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = marks_read(j, volid, &mark, err);
        if (r >= 0 && (mark.state != MARK_MOVED || mark_is_stale(&mark, stat.ctime)))
                return error_set(err, -EINVAL, "volume '%s' was not left behind by a move, or has changed since",
                                 volid);
        if (r >= 0)
                r = job_check_in_use(j, volid, NULL, IN_USE_DISCARD, err);
        if (r >= 0 && stat.is_protected) /* its copy is protected now */
                r = move_call(j, VOLUME_SET_ATTRIBUTES, volid,
                              move_with(json_object_new_object(), "protected", json_object_new_boolean(false)), NULL,
                              err);
        return r < 0 ? r : move_do(j, VOLUME_FREE, volid, err);
}

/* The journal of a lost node is out of reach. But the other mark, or the guest, may show that this is the wrong copy.
 */
static int refuse_outdated(Job *j, const Mark *mark, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool is_target = mark->state == MARK_INCOMPLETE;
        const char *other = is_target ? mark->from : mark->state == MARK_SWITCHING ? mark->to : NULL;
        AUTO(mark_deinit) Mark twin = { 0 };
        enum move_side live = SIDE_UNKNOWN;
        int r;

        if (!other || marks_read(j, other, &twin, &ignored) < 0 || !str_eq(twin.id, mark->id))
                return 0;
        r = lost_find_live(j, is_target ? &twin : mark, &live, err);
        if (r < 0 || live != (is_target ? SIDE_FROM : SIDE_TO))
                return r;
        return error_set(
                err, -EBUSY,
                "volume '%s' is not the live copy; '%s' has the current data: unmark that one first, and keep it",
                mark->volume, other);
}

static int unmark_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(file_deinit) MarkFile f = { 0 };
        const char *volid = data;
        int r = volid ? file_open(j, volid, true, &f, err) : error_oom(err);
        const Move *m;

        (void) ret;
        if (r < 0)
                return r;
        if (f.mark.state == MARK_NONE)
                return error_set_param(err, -ENOENT, "volume", "volume '%s' is not marked", volid);
        m = move_find(volid);
        if (m && m->spec)
                return error_set(err, -EBUSY, "volume '%s' is being moved: stop the task instead", volid);
        if (f.mark.state != MARK_MOVED && !str_eq(f.mark.node, job_get_core(j)->node)) {
                r = job_check_gone_from(j, f.mark.node, volid, err);
                if (r >= 0)
                        r = refuse_outdated(j, &f.mark, err);
        }
        return r < 0 ? r : file_remove(j, &f, err);
}

void move_unmark(Core *c, const char *volid, reply_fn fn, void *userdata)
{
        job_begin(c,
                  &(JobSpec) {
                          .name = "unmark", .id = volid, .run = unmark_run, .data = strdup(volid), .free_data = free },
                  fn, userdata);
}
