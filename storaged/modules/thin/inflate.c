/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Inflates each disk on the node that has it active, because only that node's devices get the new size. The plugin
 * takes one step for each call, and the storage's lock is released in between, so that other thin disks can grow.
 *
 * LVM's metadata says how far an inflation has come (plugins/lvm/layers/inflate.c). The record of an inflation only
 * says that there may be work: it is written before the first step, and removed after the last. Any step may be taken
 * again, also by another node.
 */
#include "modules/thin/inflate.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/nodes/node-call.h"
#include "core/storage/storage.h"
#include "core/volume/lock.h"
#include "core/volume/settle.h"
#include "core/volume/state.h"
#include "modules/guest/inventory.h"
#include "modules/guest-control/resume.h"
#include "modules/thin/extend.h"
#include "modules/thin/inflate-plan.h"
#include "modules/thin/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

enum inflation_state {
        INFLATION_UNFINISHED,
        INFLATION_DONE,
        INFLATION_NOT_BEGUN, /* or aborted */
};

/* The work on one disk. */
typedef struct Inflation {
        Job *job;
        const char *volid, *volname;
        char storage[STORAGE_ID_MAX];
        bool is_local; /* the storage is not shared, so other nodes may have other volumes with this id */
        char *record;  /* the record's name */
        ClusterLock *turn;
        Worker *worker;
} Inflation;

static void inflation_deinit(Inflation *i)
{
        (void) worker_free(i->worker);
        (void) cluster_lock_release(i->turn);
        free(i->record);
}

static int inflation_init(Inflation *i, Job *j, const char *volid, bool is_local, struct storaged_error *err)
{
        *i = (Inflation) { .job = j, .volid = volid, .is_local = is_local };
        i->record = is_local ? xasprintf("%s@%s", volid, job_get_core(j)->node) : xstrdup(volid);
        return volid_split(volid, i->storage, &i->volname, err);
}

/* Takes a lock of this node, which keeps the background task from continuing the work of a task that still runs. */
static int await_turn(Inflation *i, uint64_t wait_usec, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("inflate-%s", i->storage);

        return job_lock(i->job, name, true, wait_usec, &i->turn, err);
}

static int save(const Inflation *i, const char *error, struct storaged_error *err)
{
        AUTO_JSON *record = JSON_OBJECT(J_STRING("volume", i->volid), J_STRING("node", job_get_core(i->job)->node),
                                        J_BOOL01("local", i->is_local), J_STRING("error", error));

        return job_record_write(i->job, &inflation_record_kind, i->record, record, NULL, err);
}

static int forget(const Inflation *i, struct storaged_error *err)
{
        return job_record_remove(i->job, &inflation_record_kind, i->record, NULL, err);
}

/* --- the steps on this node */

static int lock_storage(Inflation *i, ClusterLock **ret, struct storaged_error *err)
{
        TRY(job_thin_await(i->job, &(ThinCall) { &i->worker, i->storage }, err));
        return job_lock_volume(i->job, i->volid, LOCK_STORAGE, LOCK_WAIT_USEC, ret, err);
}

static int act(Inflation *i, const JobAction *action, ClusterLock *lock, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(i->job);
        const int r = job_thin_act(i->job, &(ThinCall) { &i->worker, i->storage }, action, lock, ret, err);

        /* Also after a failure, the watcher has to learn the sizes of the devices, and which disks are still thin. */
        storage_touch(c, i->storage);
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = i->storage, .action = "resize",
                                                        .volname = i->volname });
        return r;
}

/* Returns the enum inflation_state after the step, or an error. */
static int take_step(Inflation *i, bool begins, struct storaged_error *err)
{
        const JobAction action = { .action = "inflate-step",
                                   .args = { { "volume", i->volname }, { "begin", begins ? "1" : NULL } } };
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *answer = NULL;

        TRY(lock_storage(i, &lock, err));
        TRY(job_read_records(i->job, i->volid, &v, err));
        TRY(inflate_check_access(v, job_get_core(i->job)->node, err));
        if (begins) {
                TRY(job_inflate_check_configs(i->job, i->volid, err));
                TRY(save(i, NULL, err));
        }
        TRY(act(i, &action, lock, &answer, err));
        if (json_get(answer, "log"))
                job_log(i->job, "%s", json_get_string(answer, "log"));
        if (str_eq(json_get_string(answer, "state"), "more"))
                return INFLATION_UNFINISHED;
        return str_eq(json_get_string(answer, "state"), "done") ? INFLATION_DONE : INFLATION_NOT_BEGUN;
}

/* Resumes a guest that has been waiting for space, because the watcher of thin disks no longer knows its disk. */
static void resume_guest(const Inflation *i)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Guest *g;

        (void) job_inventory_here(i->job, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = i->volid }, &guests, &why);
        g = inventory_find_user(&guests, i->volid, NULL);
        strlist_append(&names, i->volname);
        /* After a failure, the guest is resumed like any other that an I/O error has paused. */
        if (g && job_resume_grown(i->job, g->pid, i->volid, &names, &why) < 0)
                log_debug("guest %s was not resumed: %s", g->id, why.text);
}

/* Takes all steps that are left, and removes the record. Returns the enum inflation_state, or an error. */
static int take_steps(Inflation *i, bool begins, struct storaged_error *err)
{
        int state = TRY(take_step(i, begins, err));

        while (state == INFLATION_UNFINISHED) {
                (void) fault_point("inflate.stepped");
                state = TRY(take_step(i, false, err));
        }
        (void) fault_point("inflate.ended");
        if (state == INFLATION_DONE)
                resume_guest(i);
        TRY(forget(i, err));
        return state;
}

static int inflate_here(Inflation *i, struct storaged_error *err)
{
        TRY(await_turn(i, LOCK_WAIT_LONG_USEC, err));
        if (TRY(take_steps(i, true, err)) == INFLATION_NOT_BEGUN)
                return error_set(err, -EBUSY,
                                 MSG(INFLATE_WAS_ABORTED, "volume '%s' stays thin, because its inflation was aborted"),
                                 i->volid);
        job_log(i->job, "volume '%s' has its full size", i->volid);
        return 0;
}

static int abort_here(Inflation *i, struct storaged_error *err)
{
        const JobAction action = { .action = "inflate-abort", .args = { { "volume", i->volname } } };
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(lock_storage(i, &lock, err));
        TRY(act(i, &action, lock, NULL, err));
        job_log(i->job, "volume '%s' stays thin", i->volid);
        return forget(i, err);
}

/* --- the task */

static int run_on_node(Job *j, const InflateCall *call, const char *volid, const char *node, struct storaged_error *err)
{
        const NodeCall request = { node,
                                   "POST",
                                   { "storage", call->storage, "inflate" },
                                   .form = { { "volume", volid }, { "abort", call->is_abort ? "1" : NULL } },
                                   .user = call->user };
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        AUTO(freep) char *upid = NULL;

        TRY(job_task_start(j, &request, &upid, err));
        return job_task_follow(j, &(NodeTask) { node, upid, call->user }, &(TaskFollow) { .copies_log = true }, &status,
                               err);
}

static int run_on_holder(Job *j, const InflateCall *call, const char *volid, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(inflation_deinit) Inflation i = { 0 };
        AUTO(freep) VolumeRecords *v = NULL;
        const char *holder;
        int r;

        TRY(job_read_records(j, volid, &v, err));
        holder = volume_get_holder(v);
        if (holder && !str_eq(holder, c->node))
                return run_on_node(j, call, volid, holder, err);
        TRY(inflation_init(&i, j, volid, v->is_local, err));
        r = call->is_abort ? abort_here(&i, err) : inflate_here(&i, err);
        if (r < 0)
                background_task_schedule(c, &inflate_background_task, 0);
        return r;
}

static int run_abort(Job *j, const InflateCall *call, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;
        size_t n = 0;

        TRY(job_inflate_read_disks(j, call->storage, call->volname, &plan, err));
        TRY(job_become_task(j, &(TaskSpec) { call->user, call->storage, call->volname }, err));
        JSON_EACH (disk, json_get(plan, "disks")) {
                if (!json_get_bool(disk, "unfinished", false))
                        continue;
                TRY(run_on_holder(j, call, json_get_string(disk, "volid"), err));
                n++;
        }
        if (n == 0)
                job_log(j, "no inflation is unfinished");
        return 0;
}

static int run_plan(Job *j, const InflateCall *call, json_object *plan, struct storaged_error *err)
{
        json_object *disks = json_get(plan, "disks");

        TRY(inflate_check_plan(job_get_core(j), call->storage, plan, err));
        TRY(job_become_task(j, &(TaskSpec) { call->user, call->storage, call->volname }, err));
        JSON_EACH (warning, json_get(plan, "warnings"))
                job_log(j, "warning: %s", json_object_get_string(warning));
        if (json_count_rows(disks) == 0)
                job_log(j, "there is no thin disk to inflate");
        JSON_EACH (disk, disks) {
                TRY(run_on_holder(j, call, json_get_string(disk, "volid"), err));
                job_progress(j, disk_i + 1, json_count_rows(disks));
        }
        return 0;
}

int job_inflate_run(Job *j, const InflateCall *call, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;

        if (call->is_abort && call->is_dry_run)
                return error_set_param(
                        err, -EINVAL, "abort",
                        MSG(INFLATE_ABORT_HAS_NO_DRY_RUN, "an abort has no dry run: give only one of them"));
        if (call->is_abort)
                return run_abort(j, call, err);
        TRY(job_inflate_plan(j, call->storage, call->volname, &plan, err));
        if (!call->is_dry_run)
                return run_plan(j, call, plan, err);
        *ret = TAKE(plan);
        return 0;
}

/* --- continuing interrupted inflations */

/*
 * Tells whether this node is the one to continue. That is the holder of the volume. A free volume is left to the node
 * that has begun, unless that node is lost.
 */
static int is_ours(const Inflation *i, const char *beginner, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Core *c = job_get_core(i->job);
        AUTO(freep) VolumeRecords *v = NULL;

        if (i->is_local || !config_find(c->config, i->storage))
                return true;
        TRY(job_read_lease(i->job, i->volid, &v, err));
        if (!volume_is_free(v))
                return str_eq(volume_get_holder(v), c->node);
        return str_eq(beginner, c->node) || (settle_is_lost(c, beginner) && core_find_usable(c, i->storage, &ignored));
}

static int finish_or_note(Inflation *i, json_object *record, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the step's error is the one to report */
        const int r = take_steps(i, false, err);
        const bool is_volume_gone = r == -ENOENT && str_eq(err->param, "volume");

        if (r == INFLATION_DONE)
                log_info("finished the interrupted inflation of volume '%s'", i->volid);
        if (r >= 0)
                return 0;
        if (is_volume_gone || !config_find(job_get_core(i->job)->config, i->storage))
                return forget(i, &ignored) < 0 ? r : 0;
        /* Write only news, because each change of a record wakes this task. */
        if (r != -ECANCELED && !str_eq(json_get_string(record, "error"), err->text))
                (void) save(i, err->text, &ignored);
        return r;
}

static int continue_one(Job *j, json_object *listed, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *beginner = json_get_string(listed, "node");
        const bool is_local = json_get_bool(listed, "local", false);
        AUTO(inflation_deinit) Inflation i = { 0 };
        AUTO_JSON *record = NULL;

        if (is_local && !str_eq(beginner, job_get_core(j)->node))
                return 0;
        TRY(inflation_init(&i, j, json_get_string(listed, "volume"), is_local, err));
        if (!TRY(is_ours(&i, beginner, err)) || await_turn(&i, USEC_PER_SEC, &ignored) < 0)
                return SETTLE_E_PENDING;
        TRY(job_record_read(j, &inflation_record_kind, i.record, &record, err));
        if (!record)
                return 0;
        if (fault_point("inflate.continue") < 0)
                return SETTLE_E_PENDING;
        return finish_or_note(&i, record, err);
}

static int continue_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        SettleResults results = { 0 };

        (void) data;
        TRY(job_record_list(j, &inflation_record_kind, &records, err));
        /* Without a configuration, each storage would seem to have been removed. */
        if (records.n > 0 && !job_get_core(j)->config)
                return BACKGROUND_E_AGAIN;
        VEC_EACH (record, &records) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (record->data)
                        settle_note(&results, continue_one(j, record->data, &why), &why);
        }
        return TRY(settle_sum_up(&results, err)) == SETTLE_E_PENDING ? BACKGROUND_E_AGAIN : 0;
}

const BackgroundTask inflate_background_task = {
        .name = "continue",
        .id = "inflations",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/inflations/*"),
        .run = continue_all,
        .retry_first_usec = 2 * USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "can't finish the inflation of a thin disk",
};
