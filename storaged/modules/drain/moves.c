/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the moves of a plan, each as a separate task on the volume's node, and divides the bandwidth limit among the
 * moves. The drain polls the tasks, because it follows several at once.
 */
#include <assert.h>
#include <sys/param.h>

#include "base/fault.h"
#include "base/try.h"
#include "core/job/task.h"
#include "core/nodes/nodes.h"
#include "modules/drain/parts.h"

#define POLL_MIN_USEC (10 * USEC_PER_MSEC)
#define POLL_MAX_USEC (500 * USEC_PER_MSEC)

typedef struct Round {
        Drain *drain;
        DrainPlan *plan;
        size_t n_running, n_ended, parallel;
        bool has_phase; /* a move has already set the phase of the drain's task in this poll */
} Round;

static uint64_t get_rate_share(const Round *round, const DrainMove *m)
{
        return drain_share_rate(limit_get_rate_to(round->drain->limit, m->target),
                                round->plan->moves.n - round->n_ended, round->parallel);
}

/* Counts a move as ended. `failure` is its error text, or NULL if the volume has moved. */
static void end_move(Job *j, Round *round, DrainMove *m, const char *failure)
{
        Drain *d = round->drain;

        assert(m->state == DRAIN_MOVE_RUNNING && round->n_running > 0);
        round->n_running--;
        round->n_ended++;
        m->state = failure ? DRAIN_MOVE_FAILED : DRAIN_MOVE_DONE;
        m->done = 0;
        if (failure) {
                (void) error_set(&d->failure, -EIO, MSG(MOVING_FAILED, "moving '%s' failed: %s"), m->volume.volid,
                                 failure);
                job_log(j, "%s", d->failure.text);
                return;
        }
        d->n_moved++;
        d->moved_bytes += m->volume.size;
        (void) fault_point("drain.moved");
}

static int start_move(Job *j, Round *round, DrainMove *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        assert(m->state == DRAIN_MOVE_WAITING && round->n_running < round->parallel);
        TRY(drain_check_owner(j, round->drain, err));
        TRY(job_check_stop(j, err));
        m->kib = get_rate_share(round, m);
        m->state = DRAIN_MOVE_RUNNING;
        round->n_running++;
        if (drain_start_move(j, round->drain, m, &why) < 0)
                end_move(j, round, m, why.text);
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
                end_move(j, round, m,
                         status->exit_status ?: MSG(TASK_ENDED_WITHOUT_STATUS, "its task ended without a status"));
                return;
        }
        job_log(j, "moved '%s' to '%s'", m->volume.volid, json_get_string(result, "to") ?: m->target);
        if (todo)
                job_log(j, "%s", todo);
        end_move(j, round, m, NULL);
}

/*
 * Reads the status of a move's task, and updates the move's progress and bandwidth limit. If the task's node has left
 * the cluster, the move counts as failed, and the next plan shows what became of the volume.
 */
static void poll_move(Job *j, Round *round, DrainMove *m)
{
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        NodeTask task = { m->volume.node, m->upid };
        int r = drain_task_status(j, &task, &status, &why);
        uint64_t kib = get_rate_share(round, m);

        if (r < 0) {
                if (r != -ECANCELED && r != -ETIMEDOUT)
                        end_move(j, round, m, why.text);
                return;
        }
        if (status.state != TASK_RUNNING) {
                note_result(j, round, m, &status);
                return;
        }
        /* Show the phase of the first running move, or "copying" if it has not reported a phase yet. */
        if (!round->has_phase)
                task_set_phase(job_get_task(j), status.phase[0] ? status.phase : "copying");
        round->has_phase = true;
        /* Keep the highest value, because the progress of a move restarts at 0 in each phase. */
        m->done = MAX(m->done, task_status_scale(&status, m->volume.size));
        task.user = round->drain->record.user;
        if (kib != m->kib && job_task_limit(j, &task, kib, &why) >= 0)
                m->kib = kib;
}

/* Saves a changed bandwidth limit in the record, so that a resumed drain keeps the limit. */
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

static int advance_round(Job *j, Round *round, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t done = 0;

        save_limit(j, round->drain);
        round->has_phase = false;
        VEC_EACH (m, &round->plan->moves) {
                if (m->state == DRAIN_MOVE_RUNNING)
                        poll_move(j, round, m);
                done += m->done;
        }
        job_progress(j, round->drain->moved_bytes + done, round->drain->total_bytes);
        if (node_check_quorum(job_get_core(j), NULL, &why) < 0)
                return 0;
        VEC_EACH (m, &round->plan->moves)
                if (round->n_running < round->parallel && drain_may_start(round->plan, m))
                        TRY(start_move(j, round, m, err));
        return 0;
}

static void stop_all(Job *j, const Round *round)
{
        job_undo(j);
        VEC_EACH (m, &round->plan->moves)
                if (m->state == DRAIN_MOVE_RUNNING)
                        drain_task_stop(j, &(NodeTask) { m->volume.node, m->upid });
}

/*
 * Returns the total number of bytes for the drain's progress. Blocked volumes count too, because they may become
 * movable later, and the total must not grow then.
 */
static uint64_t count_bytes(const DrainPlan *plan)
{
        uint64_t bytes = 0;

        VEC_EACH (m, &plan->moves)
                bytes += m->volume.size;
        VEC_EACH (o, &plan->blocked)
                bytes += o->volume.size;
        return bytes;
}

/* Starts and polls the moves until none is running. The polls get less frequent while no move ends. */
static int poll_until_idle(Job *j, Round *round, struct storaged_error *err)
{
        uint64_t pause = POLL_MIN_USEC;

        for (;;) {
                size_t n_ended = round->n_ended;

                TRY(advance_round(j, round, err));
                if (round->n_running == 0)
                        return 0;
                if (round->n_ended > n_ended)
                        pause = POLL_MIN_USEC;
                else if (pause < POLL_MAX_USEC)
                        pause += pause / 4;
                TRY(job_sleep(j, pause, err));
        }
}

int drain_run_moves(Job *j, Drain *d, DrainPlan *plan, struct storaged_error *err)
{
        Round round = { .drain = d, .plan = plan, .parallel = d->record.parallel ?: 1 };
        int r;

        if (d->total_bytes == 0)
                task_set_phase(job_get_task(j), "preparing");
        d->total_bytes = MAX(d->total_bytes, d->moved_bytes + count_bytes(plan));
        r = poll_until_idle(j, &round, err);
        if (r == -ECANCELED && !job_get_core(j)->is_stopping)
                stop_all(j, &round);
        return r;
}
