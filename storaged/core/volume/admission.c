/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The steps before and after a worker runs an operation on a volume. Before it, we lock the volume, decide whether the
 * operation is allowed, and take the operation lock. Afterwards, we update the volume's records. volume-job.c has their
 * order.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "core/volume/activation.h"

#include <assert.h>
#include <errno.h>

#include "base/guard.h"
#include "base/log.h"
#include "core/config/traits.h"
#include "core/job/task.h"
#include "core/storage/action.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/local-group.h"
#include "core/volume/removal.h"
#include "core/volume/unleased.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define ROLLBACK_WAIT_USEC (60 * USEC_PER_SEC)
#define LUNS_WAIT_S 120 /* how long an operation without its own timeout waits for LUNs */
#define POLL_USEC (500 * USEC_PER_MSEC)

static bool has_files(const VolumeJob *v)
{
        return storage_has_files(config_find(v->core->config, v->storage));
}

/* --- locking the volume and deciding whether the operation is allowed */

static enum volume_intent get_intent(const VolumeJob *v)
{
        const char *step = json_get_string(v->args, "step");
        bool is_snapshot = json_get(v->args, "snapshot");

        if (volume_op_has(v->op, OP_WRITES))
                return volume_op_has(v->op, OP_LIVE) ? TO_CHANGE_LIVE : TO_CHANGE;
        if (volume_op_has(v->op, OP_READS))
                return TO_COPY;
        if (volume_job_is(v, VOLUME_DEACTIVATE) && !is_snapshot)
                return TO_RELEASE;
        if (str_eq(step, "prepare"))
                return TO_MIGRATE;
        if (str_eq(step, "share") || str_eq(step, "unshare-and-hold"))
                return TO_SHARE;
        if (!volume_job_is(v, VOLUME_ACTIVATE))
                return TO_MANAGE;
        if (is_snapshot)
                return TO_VIEW_SNAPSHOT;
        if (str_eq(json_get_string(v->args, "mode"), "read-only"))
                return TO_VIEW;
        return json_get_bool(v->args, "force", false) ? TO_TAKE_OVER : TO_RUN;
}

/*
 * Tells whether the operation leaves the data of all snapshots untouched. Snapshots inside an image file can be
 * affected because they share that file's metadata tables.
 */
static bool keeps_snapshots(const VolumeJob *v)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        const char *step = json_get_string(v->args, "step");

        if (!v->is_disk || (has_files(v) && !storage_has_chains(s)))
                return false;
        if (volume_job_is(v, VOLUME_STEP_CHAIN))
                return !str_eq(step, "drop") && !str_eq(step, "replace");
        return volume_job_is(v, VOLUME_SNAPSHOT) || volume_job_is(v, VOLUME_RESIZE);
}

/* Tells whether the operation makes sense only for a disk's current data, and not for the old volume of a move. */
static bool builds_on_data(const VolumeJob *v)
{
        if (volume_job_is(v, VOLUME_RESIZE) || volume_job_is(v, VOLUME_SNAPSHOT))
                return true;
        return volume_op_has(v->op, OP_READS) || volume_job_is(v, VOLUME_TEMPLATE) || volume_job_is(v, VOLUME_CLONE);
}

static void describe_access(VolumeJob *v)
{
        const char *mode = json_get_string(v->args, "mode");
        VolumeAccess *a = &v->access;

        a->intent = get_intent(v);
        a->node = v->core->node;
        a->now_s = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        a->mode = str_eq(mode, "exclusive") ? MODE_EXCLUSIVE : MODE_ANY;
        if (str_eq(mode, "shared"))
                a->mode = MODE_SHARED;
        a->keeps_snapshots = keeps_snapshots(v);
        a->discards_data = volume_job_is(v, VOLUME_ROLLBACK) || volume_job_is(v, VOLUME_CHECK_ROLLBACK) ||
                           volume_job_is(v, VOLUME_FREE);
        a->is_new_guest = json_get(v->args, "reclaim");
        a->builds_on_data = builds_on_data(v);
}

int volume_finish_removal(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        if (!volume_job_is(v, VOLUME_ACTIVATE) || v->lock || !removal_is_interrupted(v->core, v->volid))
                return 0;
        job_removal_finish(j, v->volid);
        return job_check_stop(j, err);
}

static bool has_interrupted_rollback(const VolumeJob *v)
{
        return v->records->move_state.resumable_since > 0 && str_eq(v->records->move_state.node, v->core->node) &&
               v->records->move_state.resumable_since <= v->core->start_usec / USEC_PER_SEC;
}

/*
 * Waits until storaged has finished an interrupted rollback of the volume. After a reboot, the request to start the
 * guest may arrive before the rollback is finished.
 */
static int await_rollback(Job *j, VolumeJob *v, struct storaged_error *err)
{
        uint64_t end = now_usec() + ROLLBACK_WAIT_USEC;

        while (has_interrupted_rollback(v) && now_usec() < end) {
                v->lock = cluster_lock_release(v->lock);
                free(TAKE(v->records));
                TRY(job_sleep(j, POLL_USEC, err));
                TRY(job_lock_volume(j, v->volid, volume_op_get_scope(v->op), LOCK_WAIT_USEC, &v->lock, err));
                TRY(job_read_records(j, v->volid, &v->records, err));
        }
        return 0;
}

/* Waits until a shared group's LUNs answer. The storage's status would show that too, but is slow on a large group. */
static int await_luns(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        const uint64_t usec = (v->op->timeout_s ?: LUNS_WAIT_S) * USEC_PER_SEC;

        if (!s || !s->is_shared || !s->type)
                return 0;
        if (!type_find_action(s->type, ACTION_AWAIT_LUNS) || volume_op_has(v->op, OP_LEASED | OP_READS))
                return 0;
        return job_act_here(j, &(ActionCall) { s->type->name, ACTION_AWAIT_LUNS, v->storage, .timeout_usec = usec },
                            NULL, err);
}

int volume_take_lock(Job *j, VolumeJob *v, struct storaged_error *err)
{
        v->may_yield = job_volume_may_yield(j, v);
        if (volume_op_has(v->op, OP_LOCKED | OP_WRITES) && !volume_op_has(v->op, OP_LEASED | OP_READS))
                TRY(job_local_group_check_change(j, v->storage, err));
        if (v->lock || !volume_op_has(v->op, OP_LOCKED | OP_WRITES | OP_READS))
                return 0;
        if (volume_op_has(v->op, OP_VOLUME))
                TRY(job_storage_aliases_update(j, v->storage, err));
        TRY(await_luns(j, v, err));
        return job_lock_volume(j, v->volid, volume_op_get_scope(v->op), LOCK_WAIT_USEC, &v->lock, err);
}

int volume_check_records(Job *j, VolumeJob *v, struct storaged_error *err)
{
        if (!volume_op_has(v->op, OP_VOLUME))
                return 0;
        TRY(job_read_records(j, v->volid, &v->records, err));
        if (get_intent(v) == TO_RUN)
                TRY(await_rollback(j, v, err));
        describe_access(v);
        /* For an activation, postpone the access decision until after the in-use check, whose errors name the guest. */
        return volume_op_has(v->op, OP_LEASED) ? 0 : volume_access_next(v->records, &v->access, err);
}

int volume_job_void_op_locks(Job *j, VolumeJob *v, struct storaged_error *err)
{
        unsigned kinds = volume_access_get_voided(&v->access);
        bool has_any = v->records->holds.has_abandoned;

        assert(v->lock);
        for (enum op_lock_kind kind = 0; kind < OP_LOCK_KIND_MAX; kind++)
                has_any |= (kinds & 1u << kind) && v->records->holds.of[kind].node[0];
        return has_any ? job_op_locks_void(j, v->volid, kinds, v->lock, err) : 0;
}

/* --- preparing and completing operations that change a volume */

/*
 * Records a snapshot's removal, to finish it after a crash. Proxmox VE and moves need no record: they clean up
 * themselves.
 */
static void note_removal(Job *j, VolumeJob *v)
{
        v->merge.is_noted = volume_job_is(v, VOLUME_DELETE_SNAPSHOT) && str_ends_with(v->volname, ".qcow2") &&
                            !v->is_repeated && !v->access.is_move && !json_get(v->args, "reclaim");
        if (v->merge.is_noted)
                job_removal_note(j, &(Removal) { v->volid, (char *) json_get_string(v->args, "snapshot"), v->user,
                                                 v->limit ? (int64_t) (limit_get_rate(v->limit) / 1024) : LIMIT_UNSET,
                                                 .is_borrowed = v->merge.is_borrowed });
}

/*
 * Takes the volume's lease before a snapshot merge in a volume group. A merge releases the storage's lock while it runs
 * only if it has the lease, and thin disks need that lock to grow.
 */
static int prepare_merge(Job *j, VolumeJob *v, struct storaged_error *err)
{
        VolumeRecords *records = v->records;

        if (records->is_shared_disk)
                return 0;
        if (!lease_is_held(&records->lease) && storage_get_volume_group(config_find(v->core->config, v->storage)) &&
            str_ends_with(v->volname, ".qcow2")) {
                lease_take(&records->lease, records->ids[records->home].volid, v->core->node,
                           clock_usec(CLOCK_REALTIME));
                v->merge.is_borrowed = true;
        }
        v->merge.is_leased = lease_is_held(&records->lease);
        return v->merge.is_borrowed ? job_store_records(j, records, RECORDS_LEASE, v->lock, err) : 0;
}

int volume_change_begin(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r;

        assert(v->lock && v->records);
        if (!lease_holds(&v->records->lease, v->core->node)) {
                TRY(job_same_directory_check(j, v, err));
                TRY(job_local_group_check(j, v->volid, false, err));
        }
        TRY(job_unleased_remove_devices(j, v, err));
        /*
         * Check that the file is not active under another name. Skip that for a file outside the storage's layout,
         * whose data survives under the other name.
         */
        if (!volid_is_loose(v->volid))
                TRY(job_same_file_check(j, v, err));
        if (!volume_op_has(v->op, OP_DRY_RUN))
                TRY(volume_job_void_op_locks(j, v, err));
        if (volume_op_has(v->op, OP_MERGES))
                TRY(prepare_merge(j, v, err));
        note_removal(j, v);
        if (volume_op_has(v->op, OP_LOCKED) && !v->merge.is_leased)
                return 0;
        if (op_lock_new(v->core, v->volid, OP_LOCK_REWRITE, v->op->name, &v->hold) < 0)
                return error_oom(err);
        r = job_op_lock_publish(j, v->hold, v->lock, err);
        if (r < 0 && v->merge.is_noted)
                job_removal_end(j, v->volid, r);
        if (!volume_op_has(v->op, OP_LOCKED))
                v->lock = cluster_lock_release(v->lock);
        return r;
}

/* Removes the records of a volume that no longer exists under its name. */
static int forget(Job *j, VolumeJob *v, struct storaged_error *err)
{
        VolumeRecords *records = v->records;

        TRY(job_store_records(j, records, RECORDS_NO_MOVE_STATE, v->lock, err));
        if (records->is_shared_disk) {
                records->is_shared_disk = false;
                TRY(job_store_records(j, records, RECORDS_SHARED_DISK, v->lock, err));
        }
        return activation_leave(j, v, err);
}

/* Whether the success of this change shows that the volume's name leads to the guest's data again. */
static bool ends_move_state(const VolumeJob *v)
{
        const enum volume_move_phase phase = v->records->move_state.state;
        const char *step = json_get_string(v->args, "step");

        if (volume_job_is(v, VOLUME_ROLLBACK))
                return volume_move_phase_is_of_snapshot(phase);
        if (!volume_job_is(v, VOLUME_STEP_CHAIN) || !volume_move_phase_is_of_merge(phase))
                return false;
        if (str_eq(step, "drop"))
                return str_eq(json_get_string(v->args, "snapshot"), STORAGED_CHAIN_TOP);
        return str_eq(step, "add") || str_eq(json_get_string(v->args, "target"), STORAGED_CHAIN_TOP);
}

int volume_change_end(Job *j, VolumeJob *v, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = v->hold ? job_op_lock_finish(j, v->hold, err) : 0;

        v->hold = op_lock_free(v->hold);
        if (v->merge.is_noted)
                job_removal_end(j, v->volid, v->failure.code);
        if (!v->lock) /* The lock is missing if the worker died during a merge. The volume is then left active. */
                return r;
        /*
         * If the operation has removed or renamed the volume, remove its records. Do so even if the operation lock has
         * failed, because the volume's lock and lease have protected the change.
         */
        if (v->failure.code == 0 && volume_op_has(v->op, OP_ENDS_VOLUME) && forget(j, v, &why) < 0)
                log_warning("%s", why.text);
        if (v->failure.code == 0 && ends_move_state(v))
                TRY(job_store_records(j, v->records, RECORDS_NO_MOVE_STATE, v->lock, err));
        return v->merge.is_borrowed ? activation_leave(j, v, err) : 0;
}

/* --- preparing and completing copies and exports, which only read a volume */

static int get_ctime(Job *j, const VolumeJob *v, int64_t *ret, struct storaged_error *err)
{
        AUTO_JSON *row = NULL;
        int r = job_volume(j, &(VolumeCall) { VOLUME_STAT, v->storage, v->volname }, &row, err);

        *ret = json_get_int(row, "ctime", 0);
        return r;
}

/* Tells whether an error means that the cluster directory can't be written. A volume can still be copied out then. */
static bool is_cut_off(int r)
{
        return r == -EROFS || r == -EACCES || r == -EPERM || r == -ENOTCONN || r == -ENOSPC ||
               (r < 0 && r != -ECANCELED && guard_is_slow());
}

/* Returns whether the volume shares its lock with other volumes, so that work on one of those may have delayed us. */
static bool shares_its_lock(const VolumeJob *v)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);

        return !storage_has_trait(s, STORAGED_TRAIT_VOLUME_LOCKS) ||
               (s->is_shared && !volume_locks_are_agreed(v->core));
}

static bool may_read_unannounced(const VolumeJob *v, int r)
{
        return is_cut_off(r) || (r == -ETIMEDOUT && shares_its_lock(v));
}

static int check_ctime(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int64_t ctime = 0;
        int r = TRY(v->source_ctime != 0 ? get_ctime(j, v, &ctime, err) : 0);

        return ctime != v->source_ctime ? op_lock_report_void(v->hold, err) : r;
}

/*
 * Tells whether another node holds the lease of this logical volume in a volume group without a lock manager. This node
 * would not notice that node's writes.
 */
static bool has_unseen_writer(const VolumeJob *v)
{
        const Lease *l = &v->records->lease;

        return !json_get(v->args, "snapshot") && lease_is_held(l) && !lease_holds(l, v->core->node) &&
               unleased_can_be_active(v->core, config_find(v->core->config, v->storage));
}

/* `is_announced`: the volume's records were read, and the other nodes see the operation lock. */
static enum copy_method pick_method(const VolumeJob *v, bool is_announced)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        CopySource source = { .has_writer = v->writer.code < 0,
                              .is_active = !is_announced,
                              .is_in_doubt = v->has_unasked_guest || (!is_announced && s && s->is_shared),
                              .takes_snapshots = storage_has_trait(s, STORAGED_TRAIT_EXPORT_SNAPSHOTS),
                              .shows_writes = has_files(v) };

        if (json_get(v->args, "snapshot"))
                return COPY_DIRECTLY;
        if (is_announced) {
                const Lease *l = &v->records->lease;

                source.is_active = lease_holds(l, v->core->node);
                source.is_in_doubt |=
                        v->records->is_shared_disk || lease_is_shared(l) || (lease_is_held(l) && !source.is_active);
        }
        if (!v->has_stopped_writers)
                return volume_access_pick_copy_method(&source);
        return source.shows_writes && (source.is_active || source.is_in_doubt) ? COPY_WATCHING_CTIME : COPY_DIRECTLY;
}

static int refuse_copy(const VolumeJob *v, struct storaged_error *err)
{
        if (v->writer.code < 0)
                return error_set(err, v->writer.code, "%s", v->writer.text);
        return error_set(
                err, -EBUSY,
                MSG(SOURCE_MAY_BE_WRITTEN,
                    "volume '%s' can't be copied, because another node may write to it: run the command on "
                    "the node that has it active, with quorum, or take a snapshot and name it with --snapshot"),
                v->volid);
}

/* Refuses the old volume of a move without its lock: it is a template or an image, or the lock can't be had. */
static int check_source_unlocked(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;

        if (guard_is_slow() || job_read_records(j, v->volid, &records, &ignored) < 0)
                return job_check_stop(j, err);
        return volume_access_check_source(records, err);
}

/* Takes the volume's lock for a moment, to check the access and to show the operation lock to the other nodes. */
static int announce_read(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r = volume_take_lock(j, v, err);

        if (r >= 0)
                r = volume_check_records(j, v, err);
        /* Guests may start and stop while a snapshot is read. */
        if (r == ACCESS_GRANT && pick_method(v, true) == COPY_FROM_SNAPSHOT) {
                v->hold = op_lock_free(v->hold);
                r = op_lock_new(v->core, v->volid, OP_LOCK_READ_CONSTANT, v->op->name, &v->hold);
        }
        if (r == ACCESS_GRANT)
                r = job_op_lock_publish(j, v->hold, v->lock, err);
        v->lock = cluster_lock_release(v->lock);
        return r;
}

int volume_read_begin(Job *j, VolumeJob *v, struct storaged_error *err)
{
        enum copy_method method;
        int r;

        assert(v->hold);
        if (!v->is_disk)
                return check_source_unlocked(j, v, err);
        r = announce_read(j, v, err);
        if (r < 0 && !may_read_unannounced(v, r))
                return r;
        if (r < 0)
                TRY(check_source_unlocked(j, v, err));
        if (r >= 0 && v->writer.code == 0 && has_unseen_writer(v))
                return lease_refuse(&v->records->lease, err);
        method = pick_method(v, r >= 0);
        if (method == COPY_REFUSED)
                return refuse_copy(v, err);
        if (method == COPY_FROM_SNAPSHOT)
                JSON_SET(v->args, J_BOOL01("temporary-snapshot", true));
        if (has_files(v) && !json_get(v->args, "snapshot"))
                TRY(get_ctime(j, v, &v->source_ctime, err));
        if (method != COPY_WATCHING_CTIME || v->source_ctime == 0)
                return 0;
        /*
         * Wait a second, because the ctime counts whole seconds, and a write in the same second would not change it.
         * Even a ctime that looks old may be the current second, because it comes from the file server's clock.
         */
        TRY(job_sleep(j, USEC_PER_SEC, err));
        return check_ctime(j, v, err);
}

/* Whether the copy is right even if another node has started a guest without our knowing. */
static bool survives_cut_off(const VolumeJob *v)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);

        return !v->is_disk || v->has_stopped_writers || v->source_ctime != 0 || (s && !s->is_shared) ||
               json_get(v->args, "snapshot") || json_get(v->args, "temporary-snapshot");
}

int volume_read_end(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r = v->failure.code == 0 ? check_ctime(j, v, err) : 0;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int finished = job_op_lock_finish(j, v->hold, &why);

        if (r < 0 || finished >= 0 || v->failure.code < 0)
                return r;
        if (finished == -ESTALE || !is_cut_off(finished))
                return error_quote(err, finished, &why, "%s", why.text);
        return survives_cut_off(v) ? check_ctime(j, v, err) : refuse_copy(v, err);
}

int volume_lock_snapshots(Core *c, const char *storage, const char *volname, OpLock **ret, struct storaged_error *err)
{
        AUTO(freep) char *volid = NULL;
        OpLocks holds = { 0 };

        volid = xasprintf("%s:%s", storage, volname);
        if (op_locks_find_here(c, volid, &holds) < 0)
                return error_oom(err);
        TRY(volume_access_check_op_locks(&holds, volid, &(VolumeAccess) { TO_CHANGE, c->node }, err));
        return op_lock_new(c, volid, OP_LOCK_SNAPSHOTS, "snapshot", ret) < 0 ? error_oom(err) : 0;
}
