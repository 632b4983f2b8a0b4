/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drains a storage, which means moving all volumes off it. The work is done in rounds. Each round plans the moves for
 * the volumes that are on the storage now, and tries each move once. The drain ends when a plan is empty. So resuming a
 * drain, retrying a failed move and moving a volume that arrived late need no special code.
 */
#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/nodes/nodes.h"
#include "modules/drain/parts.h"
#include "modules/drain/record-kinds.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

static Drain *drain_free(Drain *d)
{
        if (!d)
                return NULL;
        (void) limit_free(d->limit);
        drain_record_deinit(&d->record);
        free(d);
        return NULL;
}

DEFINE_CLEANUP(Drain *, drain_free)

/* Reads a request or a stored record, and checks that its storage exists. */
static int drain_new(Drain **ret, const Core *c, json_object *request, struct storaged_error *err)
{
        AUTO(drain_freep) Drain *d = xcalloc(1, sizeof(*d));
        int r = drain_record_from_json(request, &d->record);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_REQUEST_DRAIN, "can't read the request for a drain: %s"),
                                 strerror(-r));
        if (!config_find(c->config, d->record.storage))
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                       d->record.storage);
        d->failure = (struct storaged_error) STORAGED_ERROR_INIT;
        d->storage = d->record.storage;
        *ret = TAKE(d);
        return 0;
}

static void log_blocked(const Job *j, const DrainPlan *plan)
{
        VEC_EACH (o, &plan->blocked) {
                const char *what = o->guest ? "all that a guest needs" : "the volumes";

                job_log(j, "can't move %s on node '%s': %s", o->volume.volid ?: what, o->volume.node,
                        o->refusal.reason);
                job_log(j, "  remedy: %s", o->refusal.remedy);
        }
}

/* --- running rounds of planning and moving until the storage is empty */

/*
 * Deletes the old volumes that moves have left on the storage. A move keeps its old volume if the move was interrupted,
 * or if the volume is a template that still has clones.
 */
static void delete_old(Job *j, Drain *d, const DrainPlan *plan)
{
        VEC_EACH (v, &plan->old) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (!drain_may_delete(plan, v))
                        continue;
                if (drain_delete_old(j, d, v, &why) < 0) {
                        d->failure = why;
                        job_log(j, "%s", why.text);
                        continue;
                }
                job_log(j, "deleted '%s', which has moved", v->volid);
                d->n_deleted++;
        }
}

/* The answer of run_round() when the storage is empty and has been disabled. */
enum { DRAIN_E_COMPLETE = 1 };

/* Makes a plan, unless `plan` is filled already, and carries it out. Returns 0, DRAIN_E_COMPLETE or an error. */
static int run_round(Job *j, Drain *d, DrainPlan *plan, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        bool is_done = s && s->is_disabled && d->record.is_emptied;

        d->failure.code = 0;
        TRY(node_check_quorum(job_get_core(j), NULL, err));
        TRY(drain_check_owner(j, d, err));
        if (!plan->is_complete && !is_done)
                TRY(drain_plan(j, d, plan, err));
        if (plan->is_complete ? drain_plan_is_empty(plan) : is_done) {
                TRY(drain_finish(j, d, err));
                return DRAIN_E_COMPLETE;
        }
        /* Check again that this task still owns the drain, because planning may take long. */
        TRY(drain_check_owner(j, d, err));
        delete_old(j, d, plan);
        return drain_run_moves(j, d, plan, err);
}

/*
 * Returns true if the planned moves are blocked by a problem that will end without the administrator's help, and
 * describes it in `why`.
 */
static bool has_to_wait(const Core *c, const DrainPlan *plan, struct storaged_error *why)
{
        const DrainObstacle *o = drain_find_transient_obstacle(plan);

        if (node_check_quorum(c, NULL, why) < 0)
                return true;
        if (o)
                (void) error_set(why, -EAGAIN, "%s", o->refusal.reason);
        return o != NULL;
}

static int give_up(const Job *j, const Drain *d, const DrainPlan *plan, struct storaged_error *err)
{
        log_blocked(j, plan);
        if (d->failure.code < 0)
                return error_quote(err, -EIO, &d->failure,
                                   MSG(DRAIN_STORAGE_INCOMPLETE, "the drain of storage '%s' is incomplete: %s"),
                                   d->storage, d->failure.text);
        return error_set(
                err, -EBUSY,
                MSG(STORAGE_NOT_EMPTY,
                    "storage '%s' is not empty: %zu volume(s) can't move; apply the remedies and drain it again"),
                d->storage, plan->blocked.n);
}

/*
 * Repeatedly plans and runs moves, until the drain is complete or gives up. `plan` is the first plan, or zeroed. Each
 * repetition replaces it.
 */
static int run_rounds(Job *j, Drain *d, DrainPlan *plan, struct storaged_error *err)
{
        DrainBackoff backoff = { 0 };

        for (;; drain_plan_deinit(plan)) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                unsigned before = d->n_moved + d->n_deleted;
                enum drain_round round = ROUND_NO_PROGRESS;
                int r = run_round(j, d, plan, err), pause;

                if (r == DRAIN_E_COMPLETE || r == -ECANCELED || r == -ESRCH)
                        return r;
                if (r < 0)
                        d->failure = *err;
                if (d->n_moved + d->n_deleted > before)
                        round = ROUND_ADVANCED;
                else if (has_to_wait(job_get_core(j), plan, &why))
                        round = ROUND_HELD_UP;
                if (round == ROUND_HELD_UP && backoff.n_held_up == 0)
                        job_log(j, "waiting: %s", why.text);
                pause = drain_next_pause(&backoff, round);
                if (pause < 0)
                        return give_up(j, d, plan, err);
                if (pause > 0)
                        TRY(job_sleep(j, (uint64_t) pause * USEC_PER_SEC, err));
        }
}

/*
 * Records that the drain has failed or was stopped. The record keeps new volumes off the storage, but the drain is not
 * resumed.
 */
static void record_stop(Job *j, Drain *d, const struct storaged_error *reason)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_undo(j);
        d->record.state = DRAIN_STOPPED;
        if (reason->code != -ECANCELED)
                str_assign(&d->record.error, reason->text);
        if (drain_save(j, d, &why) < 0)
                job_log(j, "can't record that the drain has stopped: %s", why.text);
        job_log(j, "storage '%s' takes no new volumes until 'pvesm undrain %s'", d->storage, d->storage);
}

static int run_drain(Job *j, Drain *d, DrainPlan *plan, json_object **ret, struct storaged_error *err)
{
        int r = run_rounds(j, d, plan, err);

        if (r < 0) {
                if (r != -ESRCH && !job_get_core(j)->is_stopping)
                        record_stop(j, d, err);
                return r;
        }
        job_log(j, "storage '%s' is empty and disabled", d->storage);
        *ret = JSON_OBJECT(J_UINT("moved", d->n_moved));
        return 0;
}

/* --- the jobs that start, resume, show and undo a drain */

static int open_limit(Job *j, Drain *d, struct storaged_error *err)
{
        LimitSpec spec = { .operation = "move",
                           .storages = { d->storage },
                           .user = d->record.user,
                           .requested = d->record.has_bwlimit ? d->record.bwlimit : LIMIT_UNSET };

        return job_limit(j, &spec, &d->limit, err);
}

/*
 * Returns true if the task in the drain's record is known to be running. If its node does not answer, another task may
 * take the drain over. That is safe, because a drain checks before each move that the record still names it as the
 * owner.
 */
static bool is_running(Job *j, const DrainRecord *record)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(task_status_deinit) TaskStatus status = { 0 };

        return record->upid &&
               drain_task_status(j, &(NodeTask) { record->node, record->upid }, &status, &ignored) >= 0 &&
               status.state == TASK_RUNNING;
}

static int check_plan(const Job *j, const Drain *d, const DrainPlan *plan, struct storaged_error *err)
{
        log_blocked(j, plan);
        /*
         * Refuse to start while the storage has old copies that earlier moves have kept. The drain would later mistake
         * them for leftovers of its own moves, and delete them.
         */
        if (drain_find_obstacle(plan, CAUSE_ONLY_COPY))
                return error_set(err, -EBUSY,
                                 MSG(OLD_VOLUMES_WITHOUT_COPY,
                                     "storage '%s' has old volumes of earlier moves that may be the only copies: run "
                                     "`pvesm unmark` to move them, too; nothing was changed"),
                                 d->storage);
        if (drain_find_obstacle(plan, CAUSE_MOVED))
                return error_set(err, -EBUSY,
                                 MSG(OLD_VOLUMES_EARLIER_MOVES_KEPT,
                                     "storage '%s' has old volumes that earlier moves have "
                                     "kept: remove them first; nothing was changed"),
                                 d->storage);
        if (plan->blocked.n > 0 && !d->record.is_partial)
                return error_set(err, -EBUSY,
                                 MSG(STORAGE_VOLUMES_CANNOT_MOVE,
                                     "storage '%s': %zu volume(s) can't move, so nothing was changed: apply the "
                                     "remedies, or use --partial to move the others"),
                                 d->storage, plan->blocked.n);
        job_log(j, "%zu volume(s) to move", plan->moves.n);
        return 0;
}

static int become_task(Job *j, const Drain *d, struct storaged_error *err)
{
        return job_become_task(j, &(TaskSpec) { .user = d->record.user, .storage = d->storage }, err);
}

int job_drain_run(Job *j, json_object *request, json_object **ret, struct storaged_error *err)
{
        AUTO(drain_record_deinit) DrainRecord previous = { 0 };
        AUTO(drain_plan_deinit) DrainPlan plan = { 0 };
        AUTO(drain_freep) Drain *d = NULL;

        TRY(drain_new(&d, job_get_core(j), request, err));
        TRY(become_task(j, d, err));
        TRY(node_check_quorum(job_get_core(j), NULL, err));
        TRY(open_limit(j, d, err));
        TRY(drain_read(j, d->storage, &previous, err));
        if (is_running(j, &previous))
                return error_set(err, -EBUSY,
                                 MSG(STORAGE_ALREADY_DRAINED_TASK, "storage '%s' is already being drained by task %s"),
                                 d->storage, previous.upid);
        d->is_begun = previous.upid != NULL;
        TRY(drain_plan(j, d, &plan, err));
        TRY(check_plan(j, d, &plan, err));
        TRY(drain_claim(j, d, previous.upid, err));
        (void) fault_point("drain.recorded");
        /*
         * If the plan has no moves, plan again. It was made before the drain's record blocked new volumes, so it does
         * not prove that the storage is empty.
         */
        if (plan.moves.n == 0)
                drain_plan_deinit(&plan);
        return run_drain(j, d, &plan, ret, err);
}

static int resume_run(Job *j, void *record, json_object **ret, struct storaged_error *err)
{
        AUTO(drain_plan_deinit) DrainPlan plan = { 0 };
        AUTO(drain_freep) Drain *d = NULL;
        AUTO(freep) char *previous = NULL;
        int r;

        TRY(drain_new(&d, job_get_core(j), record, err));
        TRY(become_task(j, d, err));
        previous = TAKE(d->record.upid);
        r = open_limit(j, d, err);
        job_log(j, "resuming the drain of task %s", previous);
        TRY(r);
        /* Keep trying to make this task the drain's owner, because there may be no quorum yet after a reboot. */
        while ((r = drain_claim(j, d, previous, err)) < 0) {
                if (r == -ESRCH || r == -EBADMSG)
                        return r;
                TRY(job_sleep(j, USEC_PER_SEC, err));
        }
        return run_drain(j, d, &plan, ret, err);
}

/* Moves the recorded targets and the snapshot option into a request that names no targets. */
static void adopt_options(DrainRecord *request, DrainRecord *record)
{
        request->has_targets = record->has_targets;
        request->targets = record->targets;
        record->targets = (StrList) STRLIST_INIT;
        if (record->has_drop_snapshots)
                request->drops_snapshots = record->drops_snapshots;
}

int job_drain_show(Job *j, json_object *request, json_object **ret, struct storaged_error *err)
{
        AUTO(drain_record_deinit) DrainRecord record = { 0 };
        AUTO(drain_plan_deinit) DrainPlan plan = { 0 };
        AUTO_JSON *shown = json_empty_object(), *stored = NULL;
        AUTO(drain_freep) Drain *d = NULL;
        const StorageConfig *s;
        bool is_disabled;

        TRY(drain_new(&d, job_get_core(j), request, err));
        TRY(drain_read(j, d->storage, &record, err));
        s = config_find(job_get_core(j)->config, d->storage);
        is_disabled = s && s->is_disabled;
        d->is_begun = record.upid != NULL;
        if (!is_disabled && !d->record.has_targets)
                adopt_options(&d->record, &record);
        if (d->record.has_targets)
                TRY(drain_plan(j, d, &plan, err));
        if (plan.is_complete && drain_plan_write(&plan, shown) < 0)
                return error_oom(err);

        stored = json_checked(drain_record_to_json(&record));
        JSON_SET(shown, J_STRING("storage", d->storage), J_STRING("state", is_disabled ? "disabled" : "open"));
        /* If the storage has a drain record, show that record's state instead of the storage's own state. */
        JSON_SET(shown, J_COPY("state", stored), J_COPY("node", stored), J_COPY("upid", stored),
                 J_COPY("error", stored));
        *ret = TAKE(shown);
        return 0;
}

int job_drain_undo(Job *j, json_object *request, struct storaged_error *err)
{
        AUTO(drain_record_deinit) DrainRecord record = { 0 };
        AUTO(drain_freep) Drain *d = NULL;
        int r;

        TRY(drain_new(&d, job_get_core(j), request, err));
        TRY(node_check_quorum(job_get_core(j), NULL, err));
        r = drain_read(j, d->storage, &record, err);
        if (r < 0 && r != -EBADMSG)
                return r;
        if (record.upid)
                drain_task_stop(j, &(NodeTask) { record.node, record.upid });
        return drain_reopen(j, d, err);
}

static void log_failure(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err && err->code != -ECANCELED)
                log_warning("can't resume a drain: %s", err->text);
}

static void put_record(void *record)
{
        json_object_put(record);
}

static void begin_resuming(Core *c, const RecordEntry *stored)
{
        const JobSpec spec = { .name = "drain",
                               .id = json_get_string(stored->data, "storage"),
                               .run = resume_run,
                               .data = json_object_get(stored->data),
                               .free_data = put_record };

        job_begin(c, &spec, log_failure, NULL);
}

static int resume_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList list = { 0 };
        Core *c = job_get_core(j);
        int r = job_record_list(j, &drain_record_kind, &list, err);

        (void) data;
        for (size_t i = 0; i < list.n; i++) {
                AUTO(drain_record_deinit) DrainRecord record = { 0 };

                if (drain_record_from_json(list.items[i].data, &record) < 0 || !str_eq(record.node, c->node))
                        continue;
                if (record.state == DRAIN_RUNNING && !is_running(j, &record))
                        begin_resuming(c, &list.items[i]);
        }
        return r;
}

const BackgroundTask drain_resume_background_task = {
        .name = "resume",
        .id = "drains",
        .wake_on = WAKE_ON_READY,
        .run = resume_all,
        .failure = "can't resume a drain",
};
