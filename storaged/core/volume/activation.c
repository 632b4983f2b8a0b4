/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activating and deactivating volumes, under their lock. A node enters the lease before its plugin activates the
 * volume, and leaves it after its plugin has deactivated it. So a node that may have the volume active is always in the
 * record, and a step that a crash interrupted can be repeated. If a plugin has no activate_volume, the lease alone is
 * the activation, once the volume is known to exist. Snapshots are only read and have no lease.
 */
#include "core/volume/activation.h"

#include <assert.h>
#include <errno.h>

#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/module.h"
#include "core/record-kinds.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "core/storage/managed.h"
#include "core/volume/held.h"
#include "core/volume/local-group.h"
#include "core/volume/state.h"
#include "core/volume/unleased.h"
#include "host/guest-process.h"
#include "wire/json-build.h"
#include "wire/wwid.h"

#define TIDY_WAIT_USEC (2 * USEC_PER_SEC)
#define STARTED_OF_DAEMON "daemon" /* no process has this start time, so the activator counts as ended */

/* --- the plugin's part */

/* The worker must not wait for the storage's lock: the holder may be a call that is queued behind it. */
static int on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        const JobCall *call = userdata;
        VolumeJob *v = call->place;

        if (!call->job)
                return error_set(err, -ESTALE, MSG(LOCK_NOT_HELD, "the lock is not held any more"));
        if (question != WORKER_WANTS_LOCK || cluster_lock_includes(v->lock, STORAGE_LOCK_PREFIX) ||
            !storage_has_trait(config_find(v->core->config, v->storage), STORAGED_TRAIT_ACTIVATION_LOCKS))
                return volume_worker_on_ask(v, question, ret, err);
        v->wants_storage_lock = true;
        return error_set(err, -ENOLCK, "storage '%s': " MSG(WAITING_LOCK, "waiting for its lock"), v->storage);
}

/* Only an activation under a lease joins a batch, so that no volume becomes active on a node that is not its holder. */
static bool may_join_batch(const VolumeJob *v, const char *op, json_object *args)
{
        return str_eq(op, volume_ops[VOLUME_ACTIVATE].name) && !json_get(args, "snapshot") &&
               !str_eq(json_get_string(args, "mode"), "read-only") && lease_holds(&v->records->lease, v->core->node);
}

int activation_call(Job *j, VolumeJob *v, const VolumeOp *as, const char *op, json_object *args, json_object **ret,
                    struct storaged_error *err)
{
        AUTO_JSON *owned = args;
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);

        if (!s || !owned)
                return s ? error_oom(err) : err->code;
        return job_storage(j, s,
                           &(StorageCall) { .op = op,
                                            .args = owned,
                                            .fd = -1,
                                            .timeout_usec = as->timeout_s * USEC_PER_SEC,
                                            .needs_activation = volume_op_needs_activation(as, s),
                                            .joins_batch = may_join_batch(v, op, owned),
                                            .ask = on_ask,
                                            .userdata = v },
                           ret, err);
}

static int call_plugin(Job *j, VolumeJob *v, const char *mode, json_object **ret, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);
        const VolumeOp *as = &volume_ops[mode ? VOLUME_ACTIVATE : VOLUME_DEACTIVATE];
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool is_native;
        int r;

        if (!s)
                return err->code;
        is_native = type_has_op(s->type, mode ? SCHEMA_OP_ACTIVATE_VOLUME : SCHEMA_OP_DEACTIVATE_VOLUME);
        if (v->is_lease_only ? !mode || !is_native || storage_has_files(s)
                             : !is_native && (!mode || !type_has_op(s->type, SCHEMA_OP_STAT)))
                return 0;
        r = activation_call(j, v, as, is_native ? as->name : "stat",
                            TEXTS("volume", v->volname, "snapshot", json_get_string(v->args, "snapshot"), "mode", mode),
                            ret, err);
        /* The storage follows no symbolic link. QEMU does, so such a disk needs only its lease. */
        return r == -ELOOP && v->is_disk && job_managed_get(j, v->storage, &ignored) == 0 ? 0 : r;
}

/* Repeats the call under the storage's lock if the plugin asks for that. A volume that is active waits only briefly. */
static int call_with_locks(Job *j, VolumeJob *v, const char *mode, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        int r;

        v->wants_storage_lock = false;
        r = call_plugin(j, v, mode, ret, err);
        if (!v->wants_storage_lock)
                return r;
        if (job_lock_volume(j, v->storage, LOCK_FOR_GUEST, r < 0 ? LOCK_WAIT_USEC : TIDY_WAIT_USEC, &lock, &why) < 0)
                return r < 0 ? error_set(err, why.code, "%s", why.text) : r;
        cluster_lock_couple(v->lock, lock);
        json_object_put(TAKE(*ret));
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        return call_plugin(j, v, mode, ret, err);
}

/* Only after a refusal is it certain that nothing was activated; after a timeout or a crash it may have been. */
static bool is_refusal(int code)
{
        return code == -ENOENT || code == -EINVAL || code == -EOPNOTSUPP || code == -EBUSY || code == -EPERM ||
               code == -EACCES;
}

/* Whether a call fails before it reaches the plugin. */
static bool is_unreachable(const VolumeJob *v)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(v->core, v->storage, &ignored);

        return !s || storage_get_status(v->core, s)->state == STORAGE_UNRESPONSIVE;
}

static bool blocks_other_nodes(const VolumeJob *v)
{
        return membership_is_cluster(v->core->members) && cluster_lock_includes(v->lock, STORAGE_LOCK_PREFIX);
}

/*
 * A start may be the first to meet a stall, or the only one, as when one OSD of many hangs. Plugins with short timeouts
 * then give up where QEMU would wait.
 */
static int call_through_stall(Job *j, VolumeJob *v, const char *mode, json_object **ret, struct storaged_error *err)
{
        const bool may_wait = mode && v->is_patient && !is_unreachable(v);
        const uint64_t end_usec = now_usec() + v->core->stall_wait_s * USEC_PER_SEC;
        int r = call_with_locks(j, v, mode, ret, err);

        while (r == -ETIMEDOUT && may_wait && !v->wants_storage_lock && !blocks_other_nodes(v) &&
               now_usec() < end_usec) {
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
                r = job_sleep(j, USEC_PER_SEC, err) ?: job_storage_await(j, v->storage, err);
                if (r >= 0)
                        r = call_with_locks(j, v, mode, ret, err);
        }
        return r;
}

/* Finishing an interrupted rollback takes long, so the plugin does that as an action, in a worker of its own. */
static int call_after_rollback(Job *j, VolumeJob *v, const char *mode, json_object **ret, struct storaged_error *err)
{
        const struct storaged_pair volume = { "volume", v->volname };
        int r = call_through_stall(j, v, mode, ret, err);
        const StorageConfig *s = config_find(v->core->config, v->storage);

        if (r != -EUCLEAN || !storage_has_follow_ups(s))
                return r;
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        r = job_act_here(j, &(ActionCall) { s->type->name, "finish-rollback", v->storage, &volume, 1 }, NULL, err);
        return r < 0 ? r : call_through_stall(j, v, mode, ret, err);
}

static int set_mode(Job *j, VolumeJob *v, const char *mode, bool *ret_is_unchanged, struct storaged_error *err)
{
        Lease *lease = &v->records->lease;
        AUTO_JSON *reply = NULL;
        json_object *client;
        int r = 0;

        if (mode && !v->records->is_local && lease_holds(lease, v->core->node))
                r = MODULES_CHECK(check_activation, j, v->storage, err);
        *ret_is_unchanged = r < 0 || is_unreachable(v);
        if (r >= 0)
                r = call_after_rollback(j, v, mode, &reply, err);
        *ret_is_unchanged |= is_refusal(r);
        client = json_get(reply, "client");
        /* The lease notes what client of the storage this node is, in case another node has to fence it. */
        if (r >= 0 && json_object_is_type(client, json_type_object) &&
            lease_set_client(lease, v->core->node, json_text(client)))
                r = job_store_records(j, v->records, RECORDS_LEASE, v->lock, err);
        return r;
}

int activation_set_mode(Job *j, VolumeJob *v, const char *mode, struct storaged_error *err)
{
        bool is_unchanged;

        return set_mode(j, v, mode, &is_unchanged, err);
}

/* --- the lease */

static const char *get_mode(const VolumeRecords *r)
{
        bool is_prepared = r->ticket.state == TICKET_PREPARED && ticket_is_for(&r->ticket, &r->lease);

        return is_prepared || lease_is_shared(&r->lease) ? "shared" : "exclusive";
}

/*
 * Enters the activating process in the lease. True: the lease has changed. A process that has ended already needs no
 * protection. A daemon gets none, because it never ends; its entry only shows that the lease was not taken by hand.
 */
static bool note_process(const VolumeJob *v)
{
        uint32_t pid = (uint32_t) json_get_uint(v->args, "pid", 0);
        AUTO(freep) char *started = NULL;

        if (pid == 0)
                return false;
        if (json_get_bool(v->args, "daemon", false))
                return !volume_find_activator(v->records, v->core->node) &&
                       lease_set_process(&v->records->lease, v->core->node, pid, STARTED_OF_DAEMON);
        return guest_process_get_start((pid_t) pid, &started) >= 0 &&
               lease_set_process(&v->records->lease, v->core->node, pid, started);
}

static void take_lease(const VolumeJob *v)
{
        VolumeRecords *records = v->records;

        lease_take(&records->lease, records->ids[records->home].volid, v->core->node, clock_usec(CLOCK_REALTIME));
        records->lease.inode = v->inode;
}

/*
 * Checks for a holder that the volume's lease can't show. This node is in the lease already, so that of two nodes that
 * begin at the same time, at least one sees the other.
 */
static int check_unseen_holders(Job *j, VolumeJob *v, enum access_step step, struct storaged_error *err)
{
        const bool is_forced = step != ACCESS_TAKE || v->access.intent == TO_TAKE_OVER;

        if (!is_forced)
                TRY(job_same_directory_check(j, v, err));
        return job_local_group_check(j, v->volid, is_forced, err);
}

int activation_enter(Job *j, VolumeJob *v, enum access_step step, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        VolumeRecords *records = v->records;
        const Lease before = records->lease;
        const enum records_part part = step == ACCESS_TAKE_OVER ? RECORDS_TAKEOVER : RECORDS_LEASE;
        char boot[BOOT_ID_SIZE] = "";
        bool is_inactive = true, has_changed;
        int r = 0;

        if (step == ACCESS_JOIN)
                (void) lease_join(&records->lease, v->core->node);
        else if (step != ACCESS_GRANT)
                take_lease(v);
        assert(lease_holds(&records->lease, v->core->node));
        (void) boot_id_read(boot); /* without it, the lease never lapses */
        has_changed = lease_set_boot(&records->lease, v->core->node, boot);
        if (records->lease.is_followed && !volume_find_activator(records, v->core->node)) {
                records->lease.is_followed = false;
                has_changed = true;
        }
        if (v->inode > 0 &&
            v->inode != records->lease.inode) { /* the file was replaced, and another may get its number */
                records->lease.inode = v->inode;
                has_changed = true;
        }
        if (note_process(v) || has_changed || step != ACCESS_GRANT)
                r = job_store_records(j, records, part, v->lock, err);
        if (r < 0)
                return r;
        r = check_unseen_holders(j, v, step, err);
        if (r >= 0)
                r = set_mode(j, v, get_mode(records), &is_inactive, err);
        if (r >= 0 || step == ACCESS_GRANT)
                return r;
        /* The plugin may have activated it in part. A new lease is given up once the volume is surely inactive. */
        if (!is_inactive && step == ACCESS_TAKE && v->op == &volume_ops[VOLUME_ACTIVATE])
                is_inactive = call_plugin(j, v, NULL, NULL, &why) >= 0;
        if (!is_inactive)
                return r;
        if (step == ACCESS_TAKE_OVER)
                log_warning(
                        "volume '%s': its storage refuses to activate it here; the lease goes back to node '%s': %s",
                        v->volid, before.node, err->text);
        records->lease = before;
        if (job_store_records(j, records, part, v->lock, &why) < 0)
                log_error("%s", why.text);
        local_group_note_release(v->core, v->storage);
        return r;
}

int activation_leave(Job *j, VolumeJob *v, struct storaged_error *err)
{
        if (!lease_leave(&v->records->lease, v->core->node))
                return 0;
        TRY(job_store_records(j, v->records, RECORDS_LEASE, v->lock, err));
        local_group_note_release(v->core, v->storage);
        return 0;
}

/* --- the operations */

static int find_rival_lun(Core *c, void *data, struct storaged_error *err)
{
        VolumeRecords *records = data;

        (void) err;
        (void) held_check_lun(c, records->volid, &records->conflict);
        return 0;
}

/* A move marks only the name that it was given. The mark of a removed storage could never be lifted. */
static int adopt_lun_mark(Job *j, VolumeRecords *v, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList marks = { 0 };
        int r = v->move_state.state == MOVE_PHASE_NONE ? job_record_list(j, &volume_move_state_record_kind, &marks, err)
                                                       : 0;

        VEC_EACH (record, &marks) {
                const char *other = json_get_string(record->data, "volume") ?: "", *volname;
                AUTO(freep) VolumeRecords *theirs = NULL;
                char storage[STORAGE_ID_MAX];

                if (volid_split(other, storage, &volname, NULL) < 0 ||
                    !storage_has_whole_luns(config_find(job_get_core(j)->config, storage)) ||
                    !wwid_is_same(wwid_in_volid(other), wwid_in_volid(v->volid)))
                        continue;
                r = job_read_move_state(j, other, &theirs, err);
                if (r >= 0)
                        v->move_state = theirs->move_state;
                break;
        }
        return r;
}

/* Other storages may offer a whole LUN under other names, or keep their volumes on it. */
static int check_lun(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r;

        if (!storage_has_whole_luns(config_find(v->core->config, v->storage)))
                return 0;
        r = group_check_lun_is_free(v->core, v->volid, err);
        if (r < 0 || v->records->is_local || lease_is_held(&v->records->lease))
                return r;
        return adopt_lun_mark(j, v->records, err) ?: job_in_io_thread(j, find_rival_lun, v->records, err);
}

static int follow(Job *j, VolumeJob *v, enum access_step step, struct storaged_error *err)
{
        VolumeRecords *records = v->records;
        uint64_t pid = json_get_uint(v->args, "pid", 0);

        /* A lease that was taken for a start follows only a known process, whose end is certain to show. */
        if (pid > 0 ? step != ACCESS_GRANT || lease_is_shared(&records->lease) : step != ACCESS_TAKE)
                return 0;
        if (step == ACCESS_TAKE)
                take_lease(v);
        else if (!note_process(v) && volume_find_activator(records, v->core->node) != pid)
                return 0;
        records->lease.is_followed = true;
        return job_store_records(j, records, RECORDS_LEASE, v->lock, err)
                       ?: MODULES_CHECK(check_activation, j, v->storage, err);
}

static int activate(Job *j, VolumeJob *v, struct storaged_error *err)
{
        const VolumeRecords *records = v->records;
        const enum volume_intent intent = v->access.intent;
        int step = check_lun(j, v, err) ?: volume_access_next(records, &v->access, err), r = 0;

        if (step < 0)
                return step;
        if ((step == ACCESS_TAKE || !json_get(v->args, "follow")) && job_same_file_check(j, v, err) < 0)
                return err->code;
        if (json_get(v->args, "follow"))
                return follow(j, v, step, err);
        /* A holder stays a writer: as a reader it would admit another writer. */
        if (intent == TO_VIEW && lease_holds(&records->lease, v->core->node))
                return activation_set_mode(j, v, get_mode(records), err);
        if (intent == TO_VIEW || intent == TO_VIEW_SNAPSHOT)
                return activation_set_mode(j, v, "read-only", err);
        if (step == ACCESS_TAKE_OVER)
                return takeover_run(j, v, err);
        if (records->is_shared_disk)
                return volume_job_void_op_locks(j, v, err) ?: activation_set_mode(j, v, "shared", err);
        /* A lease outlives its guest and a reboot, and meanwhile someone may have started the guest elsewhere. */
        if (step == ACCESS_TAKE || (!lease_is_shared(&records->lease) && records->ticket.state == TICKET_NONE))
                r = job_unleased_check(j, v, step == ACCESS_GRANT || intent == TO_TAKE_OVER, err);
        return r ?: volume_job_void_op_locks(j, v, err) ?: activation_enter(j, v, step, err);
}

/* Proxmox VE opens snapshots for writing. A failure must not keep the guest from starting. */
static int protect_snapshots(Job *j, const VolumeJob *v)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        const struct storaged_pair volume = { "volume", v->volname };
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (s && s->type && type_find_action(s->type, "protect-layers") && str_ends_with(v->volname, ".qcow2") &&
            !json_get(v->args, "reclaim") && !schema_is_beside_pve(v->core->schema) &&
            job_act_here(j, &(ActionCall) { s->type_name, "protect-layers", v->storage, &volume, 1 }, NULL, &why) < 0)
                log_warning("the snapshots of '%s' stay writable: %s", v->volid, why.text);
        return 0;
}

/* A followed lease with a process has passed to a guest of libvirt, whose hook ends it. */
static int unfollow(Job *j, VolumeJob *v, struct storaged_error *err)
{
        Lease *lease = &v->records->lease;

        if (!lease->is_followed || lease->pid != json_get_uint(v->args, "pid", 0))
                return 0;
        if (lease->pid == 0)
                return activation_leave(j, v, err);
        return lease_set_process(lease, v->core->node, 0, "")
                       ? job_store_records(j, v->records, RECORDS_LEASE, v->lock, err)
                       : 0;
}

static int deactivate(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r = volume_access_next(v->records, &v->access, err);

        if (r >= 0 && json_get(v->args, "follow"))
                return unfollow(j, v, err);
        if (r >= 0 && !json_get(v->args, "only_lease"))
                r = activation_set_mode(j, v, NULL, err);
        return r < 0 || json_get(v->args, "snapshot") ? r : activation_leave(j, v, err);
}

static int list_holders(Job *j, VolumeJob *v, json_object **ret, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);
        AUTO_JSON *rows = json_object_new_array(), *more = NULL;
        int r = s ? 0 : err->code;

        if (s && type_has_op(s->type, SCHEMA_OP_HOLDERS))
                r = activation_call(j, v, v->op, "holders", json_object_get(v->args), &more, err);
        if (r < 0)
                return r;
        r = rows ? lease_add_holders(rows, &v->records->lease) : -ENOMEM;
        JSON_EACH (row, more)
                r = r ?: json_push(rows, json_object_get(row));
        if (r < 0)
                return error_oom(err);
        *ret = TAKE(rows);
        return 0;
}

/* Only the storage can tell a disk that was named by hand from a mistyped volume. */
static int check_loose_name(Job *j, VolumeJob *v, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        struct storaged_volname name;
        AUTO_JSON *holders = NULL;
        const StorageConfig *s;

        if (lease_is_held(&v->records->lease) || v->records->ticket.state != TICKET_NONE ||
            list_holders(j, v, &holders, &why) != -ENOENT)
                return 0;
        s = core_find_usable(v->core, v->storage, NULL);
        if (!s || str_skip(v->volname, VOLNAME_LOOSE))
                return error_set(err, -ENOENT, "%s", why.text);
        return volname_parse(s->type->naming, v->volname, &name, err);
}

int activation_run(Job *j, VolumeJob *v, json_object **ret, struct storaged_error *err)
{
        const Lease *lease = &v->records->lease;

        if (v->is_lease_only && check_loose_name(j, v, err) < 0)
                return err->code;
        if (v->op == &volume_ops[VOLUME_HOLDERS])
                return list_holders(j, v, ret, err);
        assert(v->lock);
        /* A holder first completes its own records, so that earlier releases find them under the id in use. */
        if (lease->is_unsynced && !lease->is_split && lease_holds(lease, v->core->node) &&
            job_store_records(j, v->records, RECORDS_LEASE, v->lock, err) < 0)
                return err->code;
        if (v->op == &volume_ops[VOLUME_ACTIVATE])
                return activate(j, v, err) ?: protect_snapshots(j, v);
        if (v->op == &volume_ops[VOLUME_DEACTIVATE])
                return deactivate(j, v, err);
        return handover_run(j, v, ret, err);
}
