/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rolls several disks of a guest back to a snapshot.
 *
 * The guest must not start with only some of its disks rolled back. So each disk first gets a record, the move state
 * MOVE_PHASE_ROLLING_BACK, which keeps all nodes from activating the disk. Rolling the disk back removes that record.
 *
 * After a crash, storaged finishes the rollback on two conditions. First, the last disk's record must show that all
 * disks got their records. Second, it must be certain that no guest has written to the disks meanwhile. That is so if
 * libvirt's hook has refused the guest's start, if the logical volumes were inactive, or if the files have kept their
 * ctime.
 *
 * An interrupted merge (MOVE_PHASE_MERGED) is finished in the same way. The snapshot has the guest's current data then,
 * so rolling back to it only replaces the outdated top image with an empty one.
 */
#include <assert.h>

#include "base/try.h"
#include "core/record-kinds.h"
#include "modules/snapshot/change.h"

#include "base/alloc.h"
#include "base/log.h"
#include "core/config/traits.h"
#include "core/nodes/nodes.h"
#include "core/storage/action.h"
#include "core/volume/access.h"
#include "core/volume/lock.h"
#include "core/volume/lost-holder.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/inventory.h"
#include "modules/snapshot/snapshot.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/*
 * Writes the move state that marks a volume as being rolled back, but only if the volume's present move state is
 * `replaced`, or belongs to a rollback. The state of a real move is left alone, because it prevents an activation
 * anyway.
 */
static int store_state(Job *j, const VolumeMoveState *m, enum volume_move_phase replaced, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *o = NULL;

        assert(m->state == MOVE_PHASE_ROLLING_BACK);
        TRY(job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_move_state(j, m->volume, &v, err));
        if (v->move_state.state != replaced && v->move_state.state != MOVE_PHASE_ROLLING_BACK)
                return 0;
        o = volume_move_state_to_json(m);
        return job_record_write(j, volume_move_state_get_kind(v->is_local), m->volume, o, lock, err);
}

static int call_disk(Job *j, Change *c, const ChangeDisk *d, enum volume_op op, struct storaged_error *err)
{
        return change_call_volume(j, c, d, op,
                                  JSON_OBJECT(J_STRING("snapshot", op == VOLUME_ROLLBACK ? c->name : NULL)), NULL, err);
}

static int read_ctime(Job *j, const char *volid, int64_t *ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_STAT, storage };
        AUTO_JSON *row = NULL;

        TRY(volid_split(volid, storage, &call.volname, err));
        TRY(job_volume(j, &call, &row, err));
        *ret = json_get_int(row, "ctime", 0);
        return 0;
}

/*
 * Deactivates a logical volume, or notes a file's ctime. Returns true if a write to the disk is now impossible, or
 * would be detected.
 */
static bool seal_disk(Job *j, Change *c, ChangeDisk *d)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO(freep) char *volid = xasprintf("%s:%s", d->storage, d->volname);
        uint64_t now;

        if (!s || !s->type)
                return false;
        if (storage_get_volume_group(s)) {
                if (job_read_lease(j, volid, &v, &ignored) < 0 || call_disk(j, c, d, VOLUME_DEACTIVATE, &ignored) < 0)
                        return false;
                d->is_deactivated = !volume_is_free(v);
                return true;
        }
        if (s->type->naming != STORAGED_NAMING_FILE || read_ctime(j, volid, &d->ctime, &ignored) < 0 || d->ctime == 0)
                return false;
        /*
         * Wait until the clock has passed the second of the file's ctime, because a write within that second would
         * leave the ctime unchanged.
         */
        now = clock_usec(CLOCK_REALTIME);
        return (uint64_t) d->ctime != now / USEC_PER_SEC ||
               job_sleep(j, USEC_PER_SEC - now % USEC_PER_SEC, &ignored) >= 0;
}

static bool seal_disks(Job *j, Change *c)
{
        if (c->guest.owner == GUEST_LIBVIRT && domain_has_hook(job_get_core(j)))
                return true;
        CHANGE_EACH_DISK (d, c)
                if (!seal_disk(j, c, d))
                        return false;
        return true;
}

static int store_states(Job *j, Change *c, bool is_resumable, struct storaged_error *err)
{
        const ChangeDisk *end = &c->disks.items[c->disks.n - 1];
        AUTO(freep) char *last = NULL;

        if (is_resumable && seal_disks(j, c))
                last = xasprintf("%s:%s", end->storage, end->volname);
        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = xasprintf("%s:%s", d->storage, d->volname);
                const VolumeMoveState state = { .state = MOVE_PHASE_ROLLING_BACK,
                                                .volume = volid,
                                                .from = volid,
                                                .node = job_get_core(j)->node,
                                                .id = c->name,
                                                .last = last,
                                                .has_identity = d->ctime != 0,
                                                .identity = d->ctime,
                                                .since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC };

                TRY(store_state(j, &state, MOVE_PHASE_NONE, err));
        }
        return 0;
}

int rollback_bar_start(Job *j, Change *c, struct storaged_error *err)
{
        return store_states(j, c, false, err);
}

static int roll_disks_back(Job *j, Change *c, struct storaged_error *err)
{
        TRY(store_states(j, c, true, err));
        CHANGE_EACH_DISK (d, c) {
                assert(d->op_lock);
                TRY(call_disk(j, c, d, VOLUME_ROLLBACK, err));
        }
        return 0;
}

int rollback_run(Job *j, Change *c, struct storaged_error *err)
{
        int r = roll_disks_back(j, c, err);

        if (r < 0) {
                job_log(j, "WARN: not all disks are rolled back: repeat the rollback before you start the guest");
                return r;
        }
        CHANGE_EACH_DISK (d, c)
                if (d->is_deactivated)
                        TRY(call_disk(j, c, d, VOLUME_ACTIVATE, err));
        return 0;
}

/* --- finishing the rollbacks and merges that a crash has interrupted */

typedef VEC(VolumeMoveState) RollbackStates;

static void states_deinit(RollbackStates *states)
{
        VEC_EACH (m, states)
                volume_move_state_deinit(m);
        VEC_DEINIT(states);
}

/* Whether the state is one that storaged may end by itself. */
static bool is_resumable(const VolumeMoveState *m)
{
        return (m->state == MOVE_PHASE_ROLLING_BACK || m->state == MOVE_PHASE_MERGED) && m->last;
}

/* Collects the resumable move states of this node, or else those of the lost nodes. */
static int add_states(Job *j, const RecordKind *kind, bool are_own, RollbackStates *states, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        const Core *c = job_get_core(j);

        TRY(job_record_list(j, kind, &records, err));
        VEC_EACH (record, &records) {
                AUTO(volume_move_state_deinit) VolumeMoveState m = { 0 };

                if (volume_move_state_from_json(record->data, &m) < 0 || !is_resumable(&m))
                        continue;
                if (are_own ? !str_eq(m.node, c->node) : !settle_is_lost(c, m.node))
                        continue;
                VEC_APPEND(states, m);
                m = (VolumeMoveState) { 0 };
        }
        return 0;
}

/* Returns 1 if the volume still has the snapshot of a merge. Otherwise the merge was finished without storaged. */
static int has_snapshot(Job *j, const VolumeMoveState *m, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;

        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_LIST_SNAPSHOTS }, m->volume, json_empty_object(), &rows, err));
        return json_find_row(rows, "name", m->id) != NULL;
}

/*
 * Finishes the rollback of one disk, or only removes its move state. The state is read again under the lock, because
 * somebody may have repeated the rollback, and have used the disk since.
 */
static int end_state(Job *j, const VolumeMoveState *m, bool rolls_back, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *args = JSON_OBJECT(J_STRING("snapshot", m->id));
        const bool is_own = str_eq(m->node, job_get_core(j)->node);
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_ROLLBACK,    storage,      .args = args, .is_part = true, .is_repeated = true,
                            .is_move = !is_own, .lock = &lock };

        TRY(volid_split(m->volume, storage, &call.volname, err));
        TRY(job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_move_state(j, m->volume, &v, err));
        if (v->move_state.state != m->state || !str_eq(v->move_state.node, m->node))
                return 0;
        if (!rolls_back)
                return job_store_records(j, v, RECORDS_NO_MOVE_STATE, lock, err);
        TRY(job_volume(j, &call, NULL, err));
        if (m->state == MOVE_PHASE_MERGED)
                log_warning("finished the interrupted merge of '%s'; delete its snapshot '%s' again", m->volume, m->id);
        else
                log_info("finished the interrupted rollback of '%s' to '%s'", m->volume, m->id);
        return 0;
}

/* After a merge on this node, the guest may still run on the snapshot. It can't start again while the state remains. */
static int check_stopped(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory running = { 0 };

        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = volid }, &running, err));
        INVENTORY_EACH (g, &running)
                if (g->is_running && guest_find_disk_ref(g, volid))
                        return error_set_about(err, -EBUSY, ABOUT(.guest = g->id, .volume = volid),
                                               MSG(GUEST_STILL_RUNS_VOLUME, "guest %s still runs on volume '%s'"),
                                               g->id, volid);
        return 0;
}

/* Returns the volume's storage if that can empty a merged top image, and else NULL. */
static const StorageConfig *find_storage_to_empty(Core *c, const char *volid, const char **ret_volname)
{
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;

        if (volid_split(volid, storage, ret_volname, NULL) < 0)
                return NULL;
        s = core_find_usable(c, storage, NULL);
        return s && type_find_action(s->type, "empty-merged") ? s : NULL;
}

/* Empties the top image of an active volume. Returns 1, or 0 if somebody else has finished the merge meanwhile. */
static int empty_top(Job *j, const VolumeMoveState *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        struct storaged_pair args[] = { { "volume" }, { "snapshot", m->id } };
        Core *c = job_get_core(j);
        const StorageConfig *s;

        TRY(job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_records(j, m->volume, &v, err));
        if (v->move_state.state != m->state || !str_eq(v->move_state.node, m->node))
                return 0;
        TRY(volume_access_next(v, &(VolumeAccess) { TO_CHANGE_LIVE, c->node, .is_move = true }, err));
        s = find_storage_to_empty(c, m->volume, &args[0].value);
        if (!s)
                return error_set(err, -EAGAIN, "%s: %s", m->volume, strerror(EAGAIN)); /* storage.cfg has changed */
        TRY(job_act_here(j, &(ActionCall) { s->type_name, "empty-merged", s->id, args, 2 }, NULL, err));
        return 1;
}

/*
 * Thin LVM refuses a rollback to a snapshot that is being deleted. An empty top image gives the same data. The move
 * state is removed last, because a guest may start from then on.
 */
static int finish_by_emptying(Job *j, const VolumeMoveState *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_ACTIVATE, .is_move = true }, m->volume, json_empty_object(), NULL,
                             err));
        r = empty_top(j, m, err);
        if (r == 0)
                return 0;
        if (job_volume_by_id(j, (VolumeCall) { VOLUME_DEACTIVATE, .is_move = true }, m->volume, json_empty_object(),
                             NULL, &why) < 0)
                log_warning("%s", why.text);
        if (r < 0)
                return r;
        TRY(end_state(j, m, false, err));
        log_warning("finished the interrupted merge of '%s'; delete its snapshot '%s' again", m->volume, m->id);
        return 0;
}

/* Whether the rollback was refused because of its snapshot, and not because of the volume's lease or a task. */
static bool has_refused_snapshot(int r, const struct storaged_error *why)
{
        return r == -EBUSY && str_eq(why->param, "snapshot");
}

static int finish_disk(Job *j, const VolumeMoveState *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *volname;
        int r;

        if (m->state != MOVE_PHASE_MERGED)
                return end_state(j, m, true, err);
        if (!TRY(has_snapshot(j, m, err)))
                return end_state(j, m, false, err);
        TRY(check_stopped(j, m->volume, err));
        r = end_state(j, m, true, &why);
        if (has_refused_snapshot(r, &why) && find_storage_to_empty(job_get_core(j), m->volume, &volname))
                return finish_by_emptying(j, m, err);
        return r < 0 ? error_quote(err, r, &why, "%s", why.text) : 0;
}

/*
 * Returns 1 if a file of the rollback has changed, and 0 if not. Only the administrator can tell whether the rollback
 * or a guest has changed the file.
 */
static int has_changed_file(Job *j, const RollbackStates *states, const VolumeMoveState *last,
                            struct storaged_error *err)
{
        VEC_EACH (m, states) {
                int64_t ctime = m->identity;

                if (m->has_identity && str_eq(m->last, last->volume))
                        TRY(read_ctime(j, m->volume, &ctime, err));
                if (volume_move_state_is_stale(m, ctime))
                        return 1;
        }
        return 0;
}

/* Records that the rollback will not be finished automatically, so that no start of the guest waits for it. */
static int give_up(Job *j, const RollbackStates *states, const VolumeMoveState *last, struct storaged_error *err)
{
        VEC_EACH (m, states) {
                VolumeMoveState manual = *m;

                manual.last = NULL;
                if (str_eq(m->last, last->volume))
                        TRY(store_state(j, &manual, MOVE_PHASE_ROLLING_BACK, err));
        }
        return 0;
}

static int finish_guest(Job *j, const RollbackStates *states, const VolumeMoveState *last, struct storaged_error *err)
{
        if (TRY(has_changed_file(j, states, last, err)))
                return give_up(j, states, last, err);
        /*
         * Do nothing if the disks' move states belong to different rollbacks. That happens if a rollback to another
         * snapshot was interrupted while it wrote its move states.
         */
        VEC_EACH (m, states)
                if (m != last && str_eq(m->last, last->volume) && !str_eq(m->id, last->id))
                        return 0;
        VEC_EACH (m, states)
                if (m != last && str_eq(m->last, last->volume))
                        TRY(finish_disk(j, m, err));
        return finish_disk(j, last, err);
}

static int finish_own(Job *j, enum volume_move_phase phase, struct storaged_error *err)
{
        AUTO(states_deinit) RollbackStates states = { 0 };
        int r = 0;

        TRY(add_states(j, &local_volume_move_state_record_kind, true, &states, err));
        TRY(add_states(j, &volume_move_state_record_kind, true, &states, err));
        VEC_EACH (m, &states) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (m->state == phase && str_eq(m->last, m->volume) && finish_guest(j, &states, m, &why) < 0)
                        r = error_quote(err, why.code, &why, "%s", why.text);
        }
        return r;
}

static int finish_rollbacks(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return finish_own(j, MOVE_PHASE_ROLLING_BACK, err);
}

static int finish_merges(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return finish_own(j, MOVE_PHASE_MERGED, err);
}

const BackgroundTask merge_background_task = {
        .name = "finish",
        .id = "merges",
        .wake_on = WAKE_ON_READY,
        .run = finish_merges,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 15 * USEC_PER_SEC,
        .failure = "can't finish an interrupted merge yet",
};

const BackgroundTask rollback_background_task = {
        .name = "finish",
        .id = "rollbacks",
        .wake_on = WAKE_ON_READY,
        .run = finish_rollbacks,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't finish an interrupted rollback",
};

/* --- settling the rollbacks and merges of lost nodes */

/* Takes the lease from the lost node, and releases it. The caller has the proof. */
static int release_from(Job *j, const Settling *s, const VolumeMoveState *m, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, m->volume, &v, err));
        if (v->move_state.state != m->state || !volume_is_held_by(v, m->node))
                return 0;
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_ACTIVATE, .is_move = true }, m->volume,
                             settle_make_takeover_args(s), NULL, err));
        return job_volume_by_id(j, (VolumeCall) { VOLUME_DEACTIVATE, .is_move = true }, m->volume, json_empty_object(),
                                NULL, err);
}

static const VolumeMoveState *find_state(const RollbackStates *states, const char *volid)
{
        VEC_EACH (m, states)
                if (volid_is_same(m->volume, volid))
                        return m;
        return NULL;
}

static bool is_on_shared_storage(Core *c, const char *volid)
{
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;

        return volid_split(volid, storage, &volname, NULL) >= 0 && (s = core_find_usable(c, storage, NULL)) &&
               s->is_shared;
}

/* Settles the disks whose states name `last_volid` as the last one. */
static int settle_guest(Job *j, const Settling *s, const RollbackStates *states, const char *last_volid,
                        struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        const VolumeMoveState *last = find_state(states, last_volid);

        if (!is_on_shared_storage(job_get_core(j), last_volid))
                return 0; /* the guest can't run on this node */
        VEC_EACH (m, states)
                if (str_eq(m->last, last_volid) && !TRY(job_settle_find_proof(j, s, m->volume, m->node, err)))
                        return SETTLE_E_PENDING;
        TRY(job_lock(j, "lost-rollbacks", false, LOCK_WAIT_USEC, &lock, err));
        VEC_EACH (m, states) {
                if (!str_eq(m->last, last_volid))
                        continue;
                /* No disk changes before the last one has its state, and that one keeps it longest. */
                TRY(last ? release_from(j, s, m, err) : end_state(j, m, false, err));
        }
        return last ? finish_guest(j, states, last, err) : 0;
}

static int settle_rollbacks(Job *j, const Settling *s, struct storaged_error *err)
{
        AUTO(states_deinit) RollbackStates states = { 0 };
        AUTO(strlist_deinit) StrList done = STRLIST_INIT;
        AUTO(freep) VolumeRecords *v = NULL;
        SettleResults results = { 0 };

        if (s->volid) {
                TRY(job_read_move_state(j, s->volid, &v, err));
                if (v->move_state.resumable_since == 0 || !settle_is_lost(job_get_core(j), v->move_state.node))
                        return 0;
        }
        TRY(add_states(j, &volume_move_state_record_kind, false, &states, err));
        VEC_EACH (m, &states) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if ((v && !volid_is_same(m->volume, v->move_state.volume)) || strlist_has(&done, m->last))
                        continue;
                strlist_append(&done, m->last);
                settle_note(&results, settle_guest(j, s, &states, m->last, &why), &why);
        }
        return settle_sum_up(&results, err);
}

const Settler snapshot_settlers[] = {
        { &volume_move_state_record_kind, settle_rollbacks },
        { 0 },
};

/* --- finishing a merge whose outcome only the administrator knows */

static int check_interrupted_merge(Job *j, const VolumeRecords *v, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const bool is_own = str_eq(v->move_state.node, c->node);
        const bool may_be_running = v->move_state.state == MOVE_PHASE_MERGING && is_own &&
                                    v->move_state.is_of_this_boot && volume_is_held_by(v, c->node);

        if (!volume_move_phase_is_of_merge(v->move_state.state) || may_be_running)
                return error_set_param(err, -ENOENT, "volume",
                                       MSG(NO_INTERRUPTED_MERGE, "volume '%s' has no interrupted merge"), v->volid);
        if (is_own)
                return 0;
        if (!settle_is_lost(c, v->move_state.node))
                return error_set(
                        err, -EBUSY,
                        MSG(MERGE_OF_ONLINE_NODE,
                            "the merge of volume '%s' belongs to node '%s', which is online: run the command there"),
                        v->volid, v->move_state.node);
        return job_volume_require_proof(j, v->volid, v->move_state.node, WORD_NAMED, err);
}

/*
 * Records that the guest had switched to the snapshot, and reads the new state into *m. One write replaces the old
 * state, so there is no moment at which the guest could start on the outdated top image.
 */
static int confirm_switch(Job *j, const char *volid, VolumeMoveState *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *old = NULL, *record = NULL;
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const RecordKind *kind;
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        s = core_find_usable(job_get_core(j), storage, err);
        if (!s)
                return err->code;
        kind = volume_move_state_get_kind(!s->is_shared);
        TRY(node_check_quorum(job_get_core(j), s, err));
        TRY(job_lock_volume(j, volid, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_records(j, volid, &v, err));
        TRY(check_interrupted_merge(j, v, err));
        TRY(job_record_read(j, kind, v->move_state.volume, &old, err));
        if (!old || volume_move_state_from_json(old, m) < 0)
                return record_damaged(&job_get_core(j)->paths, kind, v->move_state.volume, err);
        m->state = MOVE_PHASE_MERGED;
        str_assign(&m->last, m->volume);
        record = volume_move_state_to_json(m);
        return job_record_write(j, kind, m->volume, record, lock, err);
}

int job_finish_merge(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(volume_move_state_deinit) VolumeMoveState m = { 0 };
        Core *c = job_get_core(j);
        bool is_own;
        int r;

        TRY(confirm_switch(j, volid, &m, err));
        is_own = str_eq(m.node, c->node);
        /* A lost node keeps its lease until there is a proof. Without one, the start of the guest asks for it. */
        r = is_own ? finish_disk(j, &m, err) : job_settle_volume(j, &(Settling) { m.volume }, err);
        if (r != 0)
                background_task_schedule(c, is_own ? &merge_background_task : &settle_background_task, 0);
        return r == SETTLE_E_PENDING ? 0 : r;
}
