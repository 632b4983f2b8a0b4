/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the calls of an operation on a volume to a worker, and answers that worker's questions. Long work gets a worker
 * of its own, which can be cancelled. All other work is queued for the storage's worker.
 *
 * The operation keeps its locks until the worker has ended. When storaged stops, its jobs end before its workers do.
 * The operation then outlives its job, and the worker's end also ends the operation.
 */
#include "core/volume/volume-job.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/task.h"
#include "core/volume/wipe-leftovers.h"
#include "wire/json-literal.h"

#define PATIENT_TIMEOUT_USEC (70 * USEC_PER_SEC)

/* --- what the worker reports and asks */

static void on_progress(void *userdata, uint64_t done, uint64_t total)
{
        VolumeJob *v = userdata;

        if (v->task)
                task_progress(v->task, done, total);
        else if (v->zeroes && v->fn == job_call_on_reply) /* a part of a job's task */
                job_call_on_progress(v->userdata, done, total);
}

static void on_log(void *userdata, int level, const char *text)
{
        VolumeJob *v = userdata;

        if (level != STORAGED_LOG_WARNING || !volume_op_has(v->op, OP_WRITES))
                return;
        if (v->task)
                task_log(v->task, "WARN: %s", text);
        else if (v->fn == job_call_on_reply) /* a part of a job's task */
                job_call_on_log(v->userdata, level, text);
}

int volume_worker_on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        VolumeJob *v = userdata;
        const bool may_return_lock = v->merge.is_leased || v->zeroes;

        if (!volume_op_has(v->op, OP_LOCKED))
                return call_lock_answer(&v->moment, v->core, v->storage, question, ret, err);
        if (may_return_lock && (!v->lock || question == WORKER_RETURNS_LOCK))
                return volume_merge_answer(v, question, err);
        if (v->yield) /* the worker is about to look at the lock */
                volume_yield_if_slow(v);
        if (!v->lock)
                return 0;
        TRY(cluster_lock_check(v->lock, err));
        return cluster_lock_identify(v->lock, ret);
}

/* --- choosing the worker */

/* Its worker must not activate the storage first: that finishes some of them unreported, even in a dry run. */
static bool repairs_removals(const VolumeJob *v, const StorageConfig *s)
{
        return volume_job_is(v, VOLUME_REPAIR) && storage_has_follow_ups(s);
}

/* Preallocating a volume and zeroing it take as long as writing it: too long for the storage's own worker. */
static bool is_long(const VolumeJob *v, const StorageConfig *s)
{
        const char *preallocation = storage_config_get(s, "preallocation");

        if (volume_op_has(v->op, OP_LONG) || v->zeroes || repairs_removals(v, s))
                return true;
        if (volume_job_is(v, VOLUME_ALLOC))
                return str_eq(preallocation, "full") || str_eq(preallocation, "falloc");
        return volume_job_is(v, VOLUME_FREE) && wipe_is_wanted(s);
}

bool volume_job_can_stop(const VolumeJob *v)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);

        return s && is_long(v, s);
}

void volume_job_cancel(void *job)
{
        VolumeJob *v = job;

        v->is_stopped = true;
        if (v->oneshot)
                oneshot_cancel(v->oneshot); /* other work is short, or waits for a lock with a timeout */
}

int volume_worker_submit(VolumeJob *v, const char *op, worker_done_fn done, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);
        const bool is_usable = s != NULL;
        StorageCall call = { .op = op,
                             .args = v->args,
                             .fd = v->stream_fd >= 0 ? v->stream_fd : -1,
                             .timeout_usec = v->op->timeout_s * USEC_PER_SEC,
                             .is_pure = volume_op_has(v->op, OP_PURE),
                             .done = done,
                             .progress = on_progress,
                             .ask = volume_worker_on_ask,
                             .log = on_log,
                             .limit = v->limit,
                             .userdata = v };

        if (!s && volume_op_has(v->op, OP_PURE)) /* needs no access to the storage */
                s = config_find(v->core->config, v->storage);
        if (!s)
                return err->code;
        if (v->is_patient) /* the call itself may be the first to meet the stall */
                call.timeout_usec = MAX(call.timeout_usec, PATIENT_TIMEOUT_USEC);
        call.needs_activation = volume_op_needs_activation(v->op, s) && !repairs_removals(v, s);
        if (is_usable && !is_long(v, s))
                return storage_submit(v->core, s, &call, err);
        if (is_usable && !v->zeroes) /* zeroing reports its progress, which renews the timeout */
                call.timeout_usec = 0;
        /* The worker gets a copy of the stream's end. Without ours, the stream ends with the worker. */
        AUTO(closep) int fd = TAKE_FD(v->stream_fd);
        return oneshot_run(v->core, s->type, s, &call, &v->oneshot, err);
}

/* --- waiting for the worker */

static void on_done(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        VolumeJob *v = userdata;
        JobCall *wait = TAKE(v->worker_wait);
        const bool has_outlived_job = !wait->job;

        v->oneshot = NULL;
        v->yield = sd_event_source_disable_unref(v->yield);
        volume_merge_end(v);
        free(v->body);
        v->body = err ? NULL : xstrndup(body, len);
        job_call_done(wait, NULL, err);
        if (has_outlived_job)
                volume_job_end(v, NULL, err ?: &v->job_error);
}

static int begin_wait(Job *j, VolumeJob *v, const char *op, struct storaged_error *err)
{
        assert(!v->worker_wait);
        v->worker_wait = job_call_new(j, err, "running '%s' on storage '%s'", op, v->storage);
        return v->worker_wait ? 0 : err->code;
}

int volume_worker_run(Job *j, VolumeJob *v, const char *op, struct storaged_error *err)
{
        TRY(begin_wait(j, v, op, err));
        JobCall *wait = v->worker_wait;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = 0;

        if (v->is_stopped && volume_job_can_stop(v))
                r = error_set(&why, -ECANCELED, "storage '%s': " MSG(WAS_CANCELLED, "'%s' was cancelled"), v->storage,
                              op);
        volume_yield_if_slow(v);
        if (r < 0 || volume_worker_submit(v, op, on_done, &why) < 0)
                on_done(v, NULL, 0, &why);
        return job_call_wait(wait, NULL, NULL, NULL, err);
}

int volume_worker_act(Job *j, VolumeJob *v, const char *action, json_object *params, uint64_t timeout_usec,
                      struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_VALUE("params", params), J_STRING("action", action));
        const StorageConfig *s = core_find_usable(v->core, v->storage, err);
        const StorageCall call = { .op = "act",
                                   .args = args,
                                   .fd = -1,
                                   .timeout_usec = timeout_usec,
                                   .done = on_done,
                                   .progress = on_progress,
                                   .ask = volume_worker_on_ask,
                                   .userdata = v };
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (!s)
                return err->code;
        TRY(begin_wait(j, v, action, err));
        JobCall *wait = v->worker_wait;
        if (oneshot_run(v->core, s->type, s, &call, &v->oneshot, &why) < 0)
                on_done(v, NULL, 0, &why);
        return job_call_wait(wait, NULL, NULL, NULL, err);
}

int volume_worker_parse_answer(const VolumeJob *v, const char *op, json_object **ret, struct storaged_error *err)
{
        if (json_parse(v->body, strlen(v->body), ret) >= 0)
                return 0;
        return error_set(err, -EPROTO,
                         "storage '%s': " MSG(WORKER_ANSWER_CANNOT_READ, "its worker's answer to '%s' can't be read"),
                         v->storage, op);
}
