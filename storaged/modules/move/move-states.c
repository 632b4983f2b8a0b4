/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes and lists marks (core/volume/move-state.h). They change under the volume's lock, like the leases they guard.
 */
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
        VolumeMoveState move_state; /* under any id of the volume */
        ClusterLock *lock;
} MarkFile;

static void file_deinit(MarkFile *f)
{
        volume_move_state_deinit(&f->move_state);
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
        f->kind = volume_move_state_get_kind(!s->is_shared);
        if (for_change)
                r = node_check_quorum(c, s, err);
        if (r >= 0 && for_change)
                r = job_lock_volume(j, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &f->lock, err);
        if (r >= 0)
                r = job_read_move_state(j, volid, &f->records, err);
        if (r >= 0 && f->records->move_state.state != MOVE_PHASE_NONE)
                r = job_record_read(j, f->kind, f->records->move_state.volume, &o, err);
        if (r < 0 || !o)
                return r;
        r = volume_move_state_from_json(o, &f->move_state);
        return r == -EBADMSG ? record_damaged(&c->paths, f->kind, volid, err) : move_check_memory(r, err);
}

static int file_remove(Job *j, const MarkFile *f, struct storaged_error *err)
{
        assert(f->lock);
        return job_store_records(j, f->records, RECORDS_NO_MOVE_STATE, f->lock, err);
}

int move_states_read(Job *j, const char *volid, VolumeMoveState *ret, struct storaged_error *err)
{
        MarkFile f = { 0 };
        int r = path_is_local(volid) ? 0 : file_open(j, volid, false, &f, err);

        assert(ret->state == MOVE_PHASE_NONE);
        *ret = f.move_state;
        free(f.records);
        return r;
}

int move_states_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err)
{
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };
        int r = move_states_read(j, volid, &move_state, err);

        return r < 0 ? r : str_eq(move_state.id, m->id);
}

int64_t marks_identify(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        (void) move_stat(j, volid, &stat, &ignored);
        return stat.ctime;
}

bool move_states_knows_copy(Job *j, const VolumeMoveState *move_state)
{
        return move_state->copy_identity != 0 && move_state->copy_identity == marks_identify(j, move_state->to);
}

int move_states_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                    struct storaged_error *err)
{
        /* It only borrows its texts. */
        VolumeMoveState move_state = { state, side == SIDE_TO ? d->to : d->from, d->from, d->to, job_get_core(j)->node,
                                       m->id };
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(file_deinit) MarkFile f = { 0 };
        AUTO_JSON *o = NULL;
        int r = state == MOVE_PHASE_MOVED ? move_stat(j, move_state.volume, &stat, err) : 0;

        assert(state == MOVE_PHASE_NONE || (side == SIDE_TO) == (state == MOVE_PHASE_INCOMPLETE));
        assert(state != MOVE_PHASE_MOVED || d->live == SIDE_TO);
        if (path_is_local(move_state.volume))
                return 0;
        move_state.has_identity = state == MOVE_PHASE_MOVED && r >= 0;
        move_state.identity = stat.ctime;
        if (move_state.has_identity)
                move_state.copy_identity = d->source.name.is_template ? marks_identify(j, d->to) : d->to_identity;
        if (r == -ENOENT)
                state = MOVE_PHASE_NONE;
        if (r >= 0 || r == -ENOENT)
                r = file_open(j, move_state.volume, true, &f, err);
        if (r < 0)
                return r;
        if (state == MOVE_PHASE_NONE)
                return str_eq(f.move_state.id, m->id) ? file_remove(j, &f, err) : 0;
        r = outcome_check_move_state(m, d, side, state, &f.move_state, err);
        if (r < 0)
                return r;
        move_state.since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        o = volume_move_state_to_json(&move_state);
        f.records->ids[0].has_mark = false; /* the new mark replaces those under other ids */
        return job_record_write(j, f.kind, f.volid, o, f.lock, err) ?: file_remove(j, &f, err);
}

/* --- for others */

static int list(Job *j, const RecordKind *kind, json_object *rows, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList marks = { 0 };
        int r = job_record_list(j, kind, &marks, err);

        VEC_EACH (move_state, &marks)
                if (r >= 0 && !str_eq(json_get_string(move_state->data, "state"),
                                      volume_move_phase_to_string(MOVE_PHASE_ROLLING_BACK)))
                        r = move_state->data ? move_check_memory(json_push(rows, TAKE(move_state->data)), err)
                                             : record_damaged(&job_get_core(j)->paths, kind, move_state->name, err);
        return r;
}

int job_move_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = json_object_new_array();
        int r = rows ? list(j, &volume_move_state_record_kind, rows, err)
                                ?: list(j, &local_volume_move_state_record_kind, rows, err)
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
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };
        int r;

        if (path_is_local(volid))
                return move_file_remove(j, volid, err);
        if (!move_find_storage(j, volid, err))
                return err->code;
        r = move_stat(j, volid, &stat, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = move_states_read(j, volid, &move_state, err);
        if (r >= 0 && (move_state.state != MOVE_PHASE_MOVED || volume_move_state_is_stale(&move_state, stat.ctime)))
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
static int refuse_outdated(Job *j, const VolumeMoveState *move_state, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool is_target = move_state->state == MOVE_PHASE_INCOMPLETE;
        const char *other = is_target                                   ? move_state->from
                            : move_state->state == MOVE_PHASE_SWITCHING ? move_state->to
                                                                        : NULL;
        AUTO(volume_move_state_deinit) VolumeMoveState twin = { 0 };
        enum move_side live = SIDE_UNKNOWN;
        int r;

        if (!other || move_states_read(j, other, &twin, &ignored) < 0 || !str_eq(twin.id, move_state->id))
                return 0;
        r = lost_find_live(j, is_target ? &twin : move_state, &live, err);
        if (r < 0 || live != (is_target ? SIDE_FROM : SIDE_TO))
                return r;
        return error_set(
                err, -EBUSY,
                "volume '%s' is not the live copy; '%s' has the current data: unmark that one first, and keep it",
                move_state->volume, other);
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
        if (f.move_state.state == MOVE_PHASE_NONE)
                return error_set_param(err, -ENOENT, "volume", "volume '%s' is not marked", volid);
        m = move_find(volid);
        if (m && m->spec)
                return error_set(err, -EBUSY, "volume '%s' is being moved: stop the task instead", volid);
        if (f.move_state.state != MOVE_PHASE_MOVED && !str_eq(f.move_state.node, job_get_core(j)->node)) {
                r = job_check_gone_from(j, f.move_state.node, volid, err);
                if (r >= 0)
                        r = refuse_outdated(j, &f.move_state, err);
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
