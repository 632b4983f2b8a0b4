/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the moves of a plan, each as a task of its own on its node, and divides the bandwidth limit among them. */
#include "base/fault.h"
#include "core/drain/parts.h"
#include "core/nodes/nodes.h"

#define POLL_MIN_USEC (10 * USEC_PER_MSEC)
#define POLL_MAX_USEC (500 * USEC_PER_MSEC)

typedef struct Entry {
        json_object *item;
        enum { WAITING, RUNNING, MOVED, FAILED } state;
        uint64_t kib;  /* its limit */
        uint64_t done; /* bytes */
} Entry;

typedef struct Round {
        Drain *drain;
        Entry *entries;
        size_t n, n_running, n_ended, parallel;
        uint64_t total;
} Round;

static uint64_t size_of(const Entry *e)
{
        return json_get_uint(e->item, "size", 0);
}

static uint64_t share_of(const Round *round, const Entry *e)
{
        uint64_t rate = limit_get_rate_to(round->drain->limit, json_get_string(e->item, "target"));
        size_t left = round->n - round->n_ended;
        uint64_t kib = rate / 1024 / (left < round->parallel ? left : round->parallel);

        return rate > 0 && kib == 0 ? 1 : kib;
}

/* A clone follows its template, or it would become a full copy. A guest has one move at a time. */
static bool may_start(const Round *round, const Entry *e)
{
        const char *base = json_get_string(e->item, "base");
        uint64_t vmid = json_get_uint(e->item, "vmid", 0);

        for (const Entry *other = round->entries; other < round->entries + round->n; other++) {
                if (base && other->state != MOVED && str_eq(json_get_string(other->item, "template"), base))
                        return false;
                if (vmid > 0 && other->state == RUNNING && json_get_uint(other->item, "vmid", 0) == vmid)
                        return false;
        }
        return true;
}

/* failure NULL: it has moved. */
static void end(Job *j, Round *round, Entry *e, const char *failure)
{
        const char *volid = json_get_string(e->item, "volid");
        Drain *d = round->drain;

        round->n_running--;
        round->n_ended++;
        e->state = failure ? FAILED : MOVED;
        e->done = 0;
        if (failure) {
                (void) error_set(&d->failure, -EIO, "moving '%s' failed: %s", volid, failure);
                job_log(j, "%s", d->failure.text);
                return;
        }
        d->n_moved++;
        d->moved_bytes += size_of(e);
        (void) fault_point("drain.moved");
}

static int start(Job *j, Round *round, Entry *e, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = drain_check_owner(j, round->drain, err);

        if (r >= 0)
                r = job_check_stop(j, err);
        if (r < 0)
                return r;
        e->kib = share_of(round, e);
        e->state = RUNNING;
        round->n_running++;
        if (drain_start_move(j, round->drain, e->item, e->kib, &why) < 0)
                end(j, round, e, why.text);
        else
                job_log(j, "moving '%s' to '%s': %s", json_get_string(e->item, "volid"),
                        json_get_string(e->item, "target"), json_get_string(e->item, "upid"));
        (void) fault_point("drain.started");
        return 0;
}

static void note_result(Job *j, Round *round, Entry *e, json_object *status)
{
        const char *outcome = json_get_string(status, "exitstatus");
        json_object *result = json_get_row(json_get(status, "result"), 0);
        const char *to = json_get_string(result, "to"), *todo = json_get_string(result, "todo");

        if (!str_eq(outcome, "OK")) {
                end(j, round, e, outcome ? outcome : "its task ended without a status");
                return;
        }
        job_log(j, "moved '%s' to '%s'", json_get_string(e->item, "volid"),
                to ? to : json_get_string(e->item, "target"));
        if (todo)
                job_log(j, "%s", todo);
        end(j, round, e, NULL);
}

/* If its node has left the cluster, the next plan shows what became of the move. */
static void follow(Job *j, Round *round, Entry *e)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *status = NULL;
        int r = drain_task_status(j, e->item, &status, &why);
        json_object *progress = json_get(status, "progress");
        uint64_t kib = share_of(round, e), done = json_get_uint(progress, "done", 0),
                 total = json_get_uint(progress, "total", 0);

        if (r < 0) {
                if (r != -ECANCELED && r != -ETIMEDOUT)
                        end(j, round, e, why.text);
                return;
        }
        if (!str_eq(json_get_string(status, "status"), "running")) {
                note_result(j, round, e, status);
                return;
        }
        if (total > 0 && done <= total)
                e->done = (uint64_t) ((double) size_of(e) * ((double) done / (double) total));
        if (kib != e->kib && drain_task_limit(j, round->drain, e->item, kib, &why) >= 0)
                e->kib = kib;
}

/* So that a resumed drain keeps a limit that was changed. */
static void save_limit(Job *j, const Drain *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int64_t requested = limit_get_requested(d->limit);

        if (requested != json_get_int(d->record, "bwlimit", LIMIT_UNSET) &&
            json_add_int(d->record, "bwlimit", requested) >= 0 && drain_save(j, d, &why) < 0)
                job_log(j, "the new limit is not saved: %s", why.text);
}

static int step(Job *j, Round *round, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t done = 0;
        int r = 0;

        save_limit(j, round->drain);
        for (size_t i = 0; i < round->n; i++) {
                if (round->entries[i].state == RUNNING)
                        follow(j, round, &round->entries[i]);
                done += round->entries[i].done;
        }
        job_progress(j, round->drain->moved_bytes + done, round->total);
        if (node_check_quorum(job_get_core(j), NULL, &why) < 0)
                return 0;
        for (size_t i = 0; r >= 0 && i < round->n && round->n_running < round->parallel; i++)
                if (round->entries[i].state == WAITING && may_start(round, &round->entries[i]))
                        r = start(j, round, &round->entries[i], err);
        return r;
}

static void stop_all(Job *j, const Round *round)
{
        job_undo(j);
        for (size_t i = 0; i < round->n; i++)
                if (round->entries[i].state == RUNNING)
                        drain_task_stop(j, round->entries[i].item);
}

int drain_run_moves(Job *j, Drain *d, json_object *moves, struct storaged_error *err)
{
        AUTO(freep) Entry *entries = calloc(json_count_rows(moves) + 1, sizeof(*entries));
        Round round = { .drain = d,
                        .entries = entries,
                        .n = json_count_rows(moves),
                        .parallel = json_get_uint(d->record, "parallel", 1),
                        .total = d->moved_bytes };
        uint64_t pause = POLL_MIN_USEC;
        int r;

        if (!entries)
                return error_set(err, -ENOMEM, "out of memory");
        for (size_t i = 0; i < round.n; i++) {
                entries[i].item = json_get_row(moves, i);
                round.total += size_of(&entries[i]);
        }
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
