/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes and lists the move states of volumes (core/volume/move-state.h). A move state changes only under the volume's
 * lock, like the lease that it protects.
 */
#include "base/try.h"
#include "core/record-kinds.h"
#include "modules/move/parts.h"

#include "core/config/config.h"
#include "core/nodes/nodes.h"
#include "core/volume/lock.h"
#include "core/volume/lost-holder.h"
#include "core/volume/records.h"
#include "modules/guest/in-use.h"
#include "modules/guest/unlisted.h"
#include "modules/move/file.h"
#include "modules/move/old-volume.h"
#include "modules/move/outcome.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"

typedef struct StateFile {
        const char *volid;
        const RecordKind *kind;
        VolumeRecords *records;
        VolumeMoveState move_state; /* the move state, found under the volume's own id or that of a storage alias */
        ClusterLock *lock;
} StateFile;

static void file_deinit(StateFile *f)
{
        volume_move_state_deinit(&f->move_state);
        free(f->records);
        (void) cluster_lock_release(f->lock);
}

static int file_open(Job *j, const char *volid, bool for_change, StateFile *f, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        AUTO_JSON *o = NULL;
        const char *volname;
        int r;

        TRY(volid_split(volid, storage, &volname, err));
        s = config_find(c->config, storage);
        if (!s)
                return error_set(err, -ENODEV, PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                 storage);
        f->volid = volid;
        f->kind = volume_move_state_get_kind(!s->is_shared);
        if (for_change) {
                TRY(node_check_quorum(c, s, err));
                TRY(job_lock_volume(j, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &f->lock, err));
        }
        TRY(job_read_move_state(j, volid, &f->records, err));
        if (f->records->move_state.state != MOVE_PHASE_NONE)
                TRY(job_record_read(j, f->kind, f->records->move_state.volume, &o, err));
        if (!o)
                return 0;
        r = volume_move_state_from_json(o, &f->move_state);
        if (r == -EBADMSG)
                return record_damaged(&c->paths, f->kind, volid, err);
        return r < 0 ? error_oom(err) : 0;
}

static int file_remove(Job *j, const StateFile *f, struct storaged_error *err)
{
        assert(f->lock);
        return job_store_records(j, f->records, RECORDS_NO_MOVE_STATE, f->lock, err);
}

int move_states_read(Job *j, const char *volid, VolumeMoveState *ret, struct storaged_error *err)
{
        StateFile f = { 0 };
        int r = path_is_local(volid) ? 0 : file_open(j, volid, false, &f, err);

        assert(ret->state == MOVE_PHASE_NONE);
        *ret = f.move_state;
        free(f.records);
        return r;
}

int move_states_is_ours(Job *j, const Move *m, const char *volid, struct storaged_error *err)
{
        AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };

        TRY(move_states_read(j, volid, &move_state, err));
        return str_eq(move_state.id, m->id);
}

int64_t move_read_identity(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        (void) move_stat(j, volid, &stat, &ignored);
        return stat.ctime;
}

bool move_states_knows_copy(Job *j, const VolumeMoveState *move_state)
{
        return move_state->copy_identity != 0 && move_state->copy_identity == move_read_identity(j, move_state->to);
}

int move_states_set(Job *j, const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                    struct storaged_error *err)
{
        /* `move_state` only borrows its strings, so it needs no deinit. */
        VolumeMoveState move_state = { state, side == SIDE_TO ? d->to : d->from, d->from, d->to, job_get_core(j)->node,
                                       m->id };
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(file_deinit) StateFile f = { 0 };
        AUTO_JSON *o = NULL;
        int r = state == MOVE_PHASE_MOVED ? move_stat(j, move_state.volume, &stat, err) : 0;

        assert(state == MOVE_PHASE_NONE || (side == SIDE_TO) == (state == MOVE_PHASE_INCOMPLETE));
        assert(state != MOVE_PHASE_MOVED || d->live == SIDE_TO);
        if (path_is_local(move_state.volume))
                return 0;
        move_state.has_identity = state == MOVE_PHASE_MOVED && r >= 0;
        move_state.identity = stat.ctime;
        if (state == MOVE_PHASE_MOVED)
                old_volume_note_new_copy(job_get_core(j), d->to);
        if (move_state.has_identity)
                move_state.copy_identity = d->source.name.is_template ? move_read_identity(j, d->to) : d->to_identity;
        if (r == -ENOENT) /* if the old volume is already gone, remove its move state instead */
                state = MOVE_PHASE_NONE;
        else
                TRY(r);
        TRY(file_open(j, move_state.volume, true, &f, err));
        if (state == MOVE_PHASE_NONE)
                return str_eq(f.move_state.id, m->id) ? file_remove(j, &f, err) : 0;
        TRY(outcome_check_move_state(m, d, side, state, &f.move_state, err));
        move_state.is_guarded = state == MOVE_PHASE_SWITCHING && outcome_is_guarded(m, d);
        move_state.since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        o = volume_move_state_to_json(&move_state);
        /*
         * Make file_remove() keep the move state that was just written. It then removes only the move states under the
         * ids that the volume has through storage aliases.
         */
        f.records->ids[0].has_move_state = false;
        TRY(job_record_write(j, f.kind, f.volid, o, f.lock, err));
        return file_remove(j, &f, err);
}

int move_states_abandon(Job *j, const Move *m, const char *target, struct storaged_error *err)
{
        AUTO(file_deinit) StateFile f = { 0 };
        AUTO_JSON *o = NULL;
        const int r = file_open(j, target, true, &f, err);

        if (r < 0)
                return r == -ENODEV ? 0 : r; /* the target's storage has been removed */
        if (f.move_state.state != MOVE_PHASE_INCOMPLETE || !str_eq(f.move_state.id, m->id))
                return 0;
        f.move_state.is_abandoned = true;
        o = volume_move_state_to_json(&f.move_state);
        return job_record_write(j, f.kind, f.move_state.volume, o, f.lock, err);
}

int move_states_note_lost_copy(Job *j, const char *volid, const char *id, struct storaged_error *err)
{
        AUTO(file_deinit) StateFile f = { 0 };
        AUTO_JSON *o = NULL;
        const int r = file_open(j, volid, true, &f, err);

        if (r < 0)
                return r == -ENODEV ? 0 : r; /* the volume's storage has been removed */
        if (f.move_state.state != MOVE_PHASE_MOVED || !str_eq(f.move_state.id, id))
                return 0;
        f.move_state.has_lost_copy = true;
        o = volume_move_state_to_json(&f.move_state);
        return job_record_write(j, f.kind, f.move_state.volume, o, f.lock, err);
}

/* --- listing moves, deleting old volumes and removing move states */

static int list_states(Job *j, const RecordKind *kind, json_object *rows, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };

        TRY(job_record_list(j, kind, &records, err));
        VEC_EACH (record, &records) {
                AUTO(volume_move_state_deinit) VolumeMoveState state = { 0 };

                if (!record->data)
                        return record_damaged(&job_get_core(j)->paths, kind, record->name, err);
                if (volume_move_state_from_json(record->data, &state) < 0 ||
                    !volume_move_phase_is_of_snapshot(state.state))
                        json_array_append(rows, TAKE(record->data));
        }
        return 0;
}

int job_move_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = json_array();

        TRY(list_states(j, &volume_move_state_record_kind, rows, err));
        TRY(list_states(j, &local_volume_move_state_record_kind, rows, err));
        *ret = TAKE(rows);
        return 0;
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
        TRY(move_states_read(j, volid, &move_state, err));
        if (move_state.state != MOVE_PHASE_MOVED || volume_move_state_is_stale(&move_state, stat.ctime))
                return error_set(err, -EINVAL,
                                 MSG(NOT_LEFT_BEHIND_MOVE_CHANGED,
                                     "volume '%s' was not left behind by a move, or has changed since"),
                                 volid);
        if (job_old_volume_find_copy(j, &move_state) == COPY_GONE)
                return error_set(err, -ESTALE,
                                 MSG(OLD_VOLUME_MAY_BE_ONLY_COPY,
                                     "volume '%s' has moved to '%s', which is gone, so it may be the only copy"),
                                 volid, move_state.to);
        TRY(job_check_in_use(j, volid, NULL, IN_USE_DISCARD, err));
        TRY(job_check_unlisted_clones(j, volid, err));
        /* Lift the old volume's protection against deletion, because the copy has inherited that protection. */
        if (stat.is_protected)
                TRY(move_call(j, VOLUME_SET_ATTRIBUTES, volid, JSON_OBJECT(J_BOOLEAN("protected", false)), NULL, err));
        if (guest_backup_name_parse(volid, NULL))
                return backup_move_free(j, volid, err);
        return move_do(j, VOLUME_FREE, volid, err);
}

/*
 * Refuses to remove the move state of a volume (`pvesm unmark`) if the volume is known not to have the current data. If
 * the move's node is lost, its journal can't be read. But the move state of the other copy, or the guest's
 * configuration, may still show which copy is current.
 */
static int refuse_outdated(Job *j, const VolumeMoveState *move_state, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool is_target = move_state->state == MOVE_PHASE_INCOMPLETE;
        const char *other = is_target ? move_state->from : move_state->to;
        AUTO(volume_move_state_deinit) VolumeMoveState other_state = { 0 };
        enum move_side live = SIDE_UNKNOWN;

        if (!is_target && move_state->state != MOVE_PHASE_SWITCHING)
                return 0;
        if (!other || move_states_read(j, other, &other_state, &ignored) < 0 || !str_eq(other_state.id, move_state->id))
                return 0;
        TRY(lost_find_live(j, is_target ? &other_state : move_state, &live, err));
        if (live != (is_target ? SIDE_FROM : SIDE_TO))
                return 0;
        return error_set(
                err, -EBUSY,
                MSG(VOLUME_NOT_LIVE_COPY,
                    "volume '%s' is not the live copy; '%s' has the current data: unmark that one first, and keep it"),
                move_state->volume, other);
}

int job_move_unmark(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(file_deinit) StateFile f = { 0 };

        TRY(file_open(j, volid, true, &f, err));
        if (f.move_state.state == MOVE_PHASE_NONE)
                return error_set_param(err, -ENOENT, "volume", MSG(VOLUME_NOT_MARKED, "volume '%s' is not marked"),
                                       volid);
        if (move_is_running(volid))
                return error_set(
                        err, -EBUSY,
                        MSG(VOLUME_MOVED_STOP_TASK_INSTEAD, "volume '%s' is being moved: stop the task instead"),
                        volid);
        if (f.move_state.state != MOVE_PHASE_MOVED && !str_eq(f.move_state.node, job_get_core(j)->node)) {
                TRY(job_volume_require_proof(j, volid, f.move_state.node, WORD_NAMED, err));
                TRY(refuse_outdated(j, &f.move_state, err));
        }
        TRY(file_remove(j, &f, err));
        if (f.move_state.state == MOVE_PHASE_INCOMPLETE)
                target_untag_later(job_get_core(j), volid);
        return 0;
}
