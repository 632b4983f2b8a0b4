/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the moves of a plan, each as a task of its own on its node, and divides the bandwidth limit among them. It polls
 * the tasks, because it follows several at once.
 */
#include <assert.h>
#include <sys/param.h>

#include "base/fault.h"
#include "core/job/task.h"
#include "core/nodes/nodes.h"
#include "modules/drain/parts.h"

#define POLL_MIN_USEC (10 * USEC_PER_MSEC)
#define POLL_MAX_USEC (500 * USEC_PER_MSEC)

typedef struct Round {
        Drain *drain;
        DrainPlan *plan;
        size_t n_running, n_ended, parallel;
        bool has_phase; /* one of its moves has given the task its phase in this step */
} Round;

static uint64_t share_of(const Round *round, const DrainMove *m)
{
        return drain_share_rate(limit_get_rate_to(round->drain->limit, m->target),
                                round->plan->moves.n - round->n_ended, round->parallel);
}

/* failure NULL: it has moved. */
static void end(Job *j, Round *round, DrainMove *m, const char *failure)
{
        Drain *d = round->drain;

        assert(m->state == DRAIN_MOVE_RUNNING && round->n_running > 0);
        round->n_running--;
        round->n_ended++;
        m->state = failure ? DRAIN_MOVE_FAILED : DRAIN_MOVE_DONE;
        m->done = 0;
        if (failure) {
                (void) error_set(&d->failure, -EIO, "moving '%s' failed: %s", m->volume.volid, failure);
                job_log(j, "%s", d->failure.text);
                return;
        }
        d->n_moved++;
        d->moved_bytes += m->volume.size;
        (void) fault_point("drain.moved");
}

static int start(Job *j, Round *round, DrainMove *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = drain_check_owner(j, round->drain, err);

        if (r >= 0)
                r = job_check_stop(j, err);
        if (r < 0)
                return r;
        m->kib = share_of(round, m);
        m->state = DRAIN_MOVE_RUNNING;
        round->n_running++;
        if (drain_start_move(j, round->drain, m, &why) < 0)
                end(j, round, m, why.text);
        else
                job_log(j, "moving '%s' to '%s': %s", m->volume.volid, m->target, m->upid);
        (void) fault_point("drain.started");
        return 0;
}

static void note_result(Job *j, Round *round, DrainMove *m, const TaskStatus *status)
{
        json_object *result = json_get_row(status->result, 0);
        const char *todo = json_get_string(result, "todo");

        if (status->state != TASK_SUCCEEDED) {
                end(j, round, m, status->exit_status ?: "its task ended without a status");
                return;
        }
        job_log(j, "moved '%s' to '%s'", m->volume.volid, json_get_string(result, "to") ?: m->target);
        if (todo)
                job_log(j, "%s", todo);
        end(j, round, m, NULL);
}

/* If its node has left the cluster, the next plan shows what became of the move. */
static void follow(Job *j, Round *round, DrainMove *m)
{
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        NodeTask task = { m->volume.node, m->upid };
        int r = drain_task_status(j, &task, &status, &why);
        uint64_t kib = share_of(round, m);

        if (r < 0) {
                if (r != -ECANCELED && r != -ETIMEDOUT)
                        end(j, round, m, why.text);
                return;
        }
        if (status.state != TASK_RUNNING) {
                note_result(j, round, m, &status);
                return;
        }
        if (!round->has_phase) /* that of the first move, which may not have named one yet */
                task_set_phase(job_get_task(j), status.phase[0] ? status.phase : "copying");
        round->has_phase = true;
        m->done = MAX(m->done, task_status_scale(&status, m->volume.size)); /* each phase starts at 0 */
        task.user = round->drain->record.user;
        if (kib != m->kib && job_task_limit(j, &task, kib, &why) >= 0)
                m->kib = kib;
}

/* So that a resumed drain keeps a limit that was changed. */
static void save_limit(Job *j, Drain *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int64_t requested = limit_get_requested(d->limit);

        if (requested == (d->record.has_bwlimit ? d->record.bwlimit : LIMIT_UNSET))
                return;
        d->record.has_bwlimit = true;
        d->record.bwlimit = requested;
        if (drain_save(j, d, &why) < 0)
                job_log(j, "the new limit is not saved: %s", why.text);
}

static int step(Job *j, Round *round, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t done = 0;
        int r = 0;

        save_limit(j, round->drain);
        round->has_phase = false;
        VEC_EACH (m, &round->plan->moves) {
                if (m->state == DRAIN_MOVE_RUNNING)
                        follow(j, round, m);
                done += m->done;
        }
        job_progress(j, round->drain->moved_bytes + done, round->drain->total_bytes);
        if (node_check_quorum(job_get_core(j), NULL, &why) < 0)
                return 0;
        VEC_EACH (m, &round->plan->moves)
                if (r >= 0 && round->n_running < round->parallel && drain_may_start(round->plan, m))
                        r = start(j, round, m, err);
        return r;
}

static void stop_all(Job *j, const Round *round)
{
        job_undo(j);
        VEC_EACH (m, &round->plan->moves)
                if (m->state == DRAIN_MOVE_RUNNING)
                        drain_task_stop(j, &(NodeTask) { m->volume.node, m->upid });
}

/* What is blocked now may move in a later round, and the total of the progress must not grow then. */
static uint64_t count_bytes(const DrainPlan *plan)
{
        uint64_t bytes = 0;

        VEC_EACH (m, &plan->moves)
                bytes += m->volume.size;
        VEC_EACH (o, &plan->blocked)
                bytes += o->volume.size;
        return bytes;
}

int drain_run_moves(Job *j, Drain *d, DrainPlan *plan, struct storaged_error *err)
{
        Round round = { .drain = d, .plan = plan, .parallel = d->record.parallel ?: 1 };
        uint64_t pause = POLL_MIN_USEC;
        int r;

        if (d->total_bytes == 0)
                task_set_phase(job_get_task(j), "preparing");
        d->total_bytes = MAX(d->total_bytes, d->moved_bytes + count_bytes(plan));
        do {
                size_t n_ended = round.n_ended;

                r = step(j, &round, err);
                if (round.n_ended > n_ended)
                        pause = POLL_MIN_USEC;
                else if (pause < POLL_MAX_USEC)
                        pause += pause / 4;
                if (r >= 0 && round.n_running > 0)
                        r = job_sleep(j, pause, err);
        } while (r >= 0 && round.n_running > 0);
        if (r == -ECANCELED && !job_get_core(j)->is_stopping)
                stop_all(j, &round);
        return r;
}
