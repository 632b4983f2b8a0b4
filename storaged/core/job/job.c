/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs jobs. A job opens its task and takes its lock, if it has them, and runs its function on a stack of its own
 * (core/job/fiber.c). Then it releases the lock, frees its data, and ends the task or replies.
 *
 * Cancelling a job only sets a flag and wakes the job. The job's own function does all the cleanup.
 *
 * A JobCall connects a waiting job with the callback that delivers its answer. Both hold a reference, and whichever
 * finishes last frees it, because the answer may come long after the job has stopped waiting.
 */
#include "core/job/job.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "core/job/fiber.h"
#include "core/job/task.h"
#include "core/module.h"
#include "wire/json-literal.h"
#include "wire/json.h"

typedef struct Two Two;

struct Job {
        LIST_ENTRY(Job) entry; /* links the job into Core.jobs, unless it is a part of job_both() */
        Core *core;
        Job *whole;      /* for a part that job_both() has started: its parent job; else NULL */
        Two *two;        /* the pair to which this part of job_both() belongs */
        char *name;      /* what the job does and what it works on, such as "add c2" */
        char *type, *id; /* the two parts of `name` */
        Fiber *fiber;
        JobSpec spec; /* except for `lock`, the spec's strings may be gone after job_begin() */
        job_part part;
        void *data;
        ClusterLock *lock;
        Task *task;
        reply_fn fn;
        void *userdata;
        bool is_stopped, is_undoing, is_over;
        json_object *result;
        StrBuf text;
        struct storaged_error err;
        char step[160]; /* what the job is doing; the parts of job_both() use their parent's text */
        uint64_t step_usec;
};

static const Job *job_whole(const Job *j)
{
        while (j->whole)
                j = j->whole;
        return j;
}

bool job_is_vital(const Job *j)
{
        return job_whole(j)->spec.is_vital;
}

/* The reasons for cancelling a job, in order of increasing urgency. */
enum cancel { CANCEL_NO, CANCEL_TASK, CANCEL_STORAGED };

static enum cancel job_is_cancelled(const Job *j)
{
        if (j->core->is_stopping)
                return CANCEL_STORAGED;
        while (j->whole && !j->is_undoing && !j->is_stopped)
                j = j->whole;
        return j->is_stopped && !j->is_undoing ? CANCEL_TASK : CANCEL_NO;
}

/* --- suspending a job until a callback delivers its answer */

void job_set_step(Job *j, const char *step)
{
        Job *whole = (Job *) job_whole(j);

        (void) str_show(step, strlen(step), whole->step, sizeof(whole->step));
        whole->step_usec = now_usec();
}

int job_check_stop(const Job *j, struct storaged_error *err)
{
        return job_is_cancelled(j) ? error_set(err, -ECANCELED, "%s: stopped", job_whole(j)->name) : 0;
}

JobCall *job_call_new(Job *j, struct storaged_error *err, const char *fmt, ...)
{
        const Job *whole = job_whole(j);
        JobCall *call = NULL;
        char step[512];
        va_list ap;

        assert(j->fiber == fiber_current());
        if (job_check_stop(j, err) < 0)
                return NULL;
        va_start(ap, fmt);
        (void) vsnprintf(step, sizeof(step), fmt, ap);
        va_end(ap);
        job_set_step(j, step);
        log_full(LOG_DEBUG, 0, &(LogContext) { .task = whole->task ? task_get_upid(whole->task) : NULL }, "%s: %s",
                 whole->name, whole->step);
        call = xcalloc(1, sizeof(*call));
        *call = (JobCall) { .job = j, .err = STORAGED_ERROR_INIT };
        return call;
}

static void call_free(JobCall *call)
{
        json_object_put(call->data);
        free(call);
}

void job_call_done(void *userdata, json_object *data, const struct storaged_error *err)
{
        JobCall *call = userdata;

        assert(!call->is_done);
        if (!call->job) {
                call_free(call);
                return;
        }
        call->data = json_object_get(data);
        if (err)
                call->err = *err;
        call->is_done = true;
        fiber_wake(call->job->fiber);
}

void job_call_fail(JobCall *call, int code, const char *fmt, ...)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(&err, code, NULL, fmt, ap);
        va_end(ap);
        job_call_done(call, NULL, &err);
}

void job_call_on_body(void *call, const char *body, size_t len, const struct storaged_error *err)
{
        AUTO_JSON *data = NULL;

        if (!err && len > 0 && json_parse(body, len, &data) < 0)
                job_call_fail(call, -EPROTO, MSG(ANSWER_INVALID, "the answer is invalid"));
        else
                job_call_done(call, data, err);
}

void job_call_on_reply(void *call, const Reply *reply, const struct storaged_error *err)
{
        if (!err && reply->raw)
                job_call_on_body(call, reply->raw, reply->raw_len, NULL);
        else
                job_call_done(call, err ? NULL : reply->data, err);
}

void job_call_on_log(void *userdata, int level, const char *text)
{
        const JobCall *call = userdata;

        if (call->job && level <= LOG_INFO)
                job_log(call->job, "%s", text);
}

void job_call_on_progress(void *userdata, uint64_t done, uint64_t total)
{
        const JobCall *call = userdata;

        if (call->job)
                job_progress(call->job, done, total);
}

enum job_stop job_stop_at_end(void *data, bool is_end)
{
        (void) data;
        return is_end ? JOB_STOP_LEAVE : JOB_STOP_FOLLOW;
}

/*
 * Waits for the call's answer. If the job is cancelled meanwhile, the callback `stop` decides whether to keep waiting.
 */
static enum job_stop call_wait(const JobCall *call, job_stop_fn stop, void *stop_data)
{
        enum cancel known = CANCEL_NO;
        enum job_stop how = JOB_STOP_FOLLOW;

        while (!call->is_done && how == JOB_STOP_FOLLOW) {
                enum cancel now = job_is_cancelled(call->job);

                if (now > known) {
                        known = now;
                        how = stop ? stop(stop_data, now == CANCEL_STORAGED) : JOB_STOP_LEAVE;
                } else {
                        fiber_wait();
                }
        }
        return call->is_done ? JOB_STOP_FOLLOW : how;
}

int job_call_wait(JobCall *call, job_stop_fn stop, void *stop_data, json_object **ret, struct storaged_error *err)
{
        const Job *j = call->job;
        enum job_stop how = call_wait(call, stop, stop_data);
        int r;

        MODULES_NOTIFY(job_waited, j->core);
        if (how != JOB_STOP_FOLLOW) {
                call->job = NULL;
                if (how == JOB_STOP_OVER)
                        call_free(call);
                return error_set(err, -ECANCELED, "%s: " MSG(STOPPED_WHILE, "stopped while %s"), job_whole(j)->name,
                                 job_whole(j)->step);
        }
        r = call->err.code;
        if (r < 0)
                *err = call->err;
        if (ret)
                *ret = json_object_get(call->data);
        call_free(call);
        return r;
}

/* --- running two parts of a job concurrently, for job_both() */

struct Two {
        Job parts[2];
        const Job *failed; /* the part that failed first */
};

static void part_stop(Job *part)
{
        part->is_stopped = true;
        if (!part->is_over)
                fiber_wake(part->fiber);
}

static void part_run(void *userdata)
{
        Job *j = userdata;
        int r = j->part(j, j->data, &j->err);

        if (r >= 0 && strbuf_error(&j->text) < 0)
                r = error_set(&j->err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        j->err.code = r > 0 ? 0 : r;
}

static void part_ended(void *userdata)
{
        Job *j = userdata;
        Two *two = j->two;

        j->is_over = true;
        if (!two->failed && j->err.code < 0) {
                two->failed = j;
                part_stop(&two->parts[j == &two->parts[0]]);
        }
        fiber_wake(j->whole->fiber);
}

static int two_begin(Job *j, Two *two, job_part a, job_part b, void *data)
{
        int r = 0;

        for (int i = 0; i < 2; i++) {
                Job *part = &two->parts[i];

                *part = (Job) { .core = j->core, .whole = j, .two = two, .part = i == 0 ? a : b, .data = data };
                part->err = (struct storaged_error) STORAGED_ERROR_INIT;
                if (r >= 0)
                        r = fiber_new(&part->fiber, j->core->event, part_run, part_ended, part);
                part->is_over = r < 0;
        }
        if (r < 0)
                part_stop(&two->parts[0]);
        return r;
}

int job_both(Job *j, job_part a, job_part b, void *data, struct storaged_error *err)
{
        Two two = { 0 };
        enum cancel known = CANCEL_NO;
        int r = two_begin(j, &two, a, b, data);

        while (!two.parts[0].is_over || !two.parts[1].is_over) {
                if (job_is_cancelled(j) > known) {
                        known = job_is_cancelled(j);
                        part_stop(&two.parts[0]);
                        part_stop(&two.parts[1]);
                }
                fiber_wait();
        }
        if (r < 0)
                return error_set(err, r, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), job_whole(j)->name);
        if (!two.failed)
                return 0;
        *err = two.failed->err;
        return err->code;
}

/* --- starting a job, running it, and cleaning up after it */

StrBuf *job_get_text(Job *j)
{
        assert(!j->task && !j->whole);
        return &j->text;
}

void job_rename(Job *j, const char *name, const char *id)
{
        AUTO(freep) char *old_type = j->type, *old_id = j->id, *old_name = j->name;

        assert(!j->task && !j->whole);
        j->type = xstrdup(name ?: old_type);
        j->id = xstrdup(id ?: old_id);
        j->name = xasprintf("%s%s%s", j->type, str_eq(j->id, "") ? "" : " ", j->id);
}

static void job_free(Job *j)
{
        json_object_put(j->result);
        strbuf_deinit(&j->text);
        free(j->type);
        free(j->id);
        free(j->name);
        free(j);
}

int job_hold_lock(Job *j, const char *name, uint64_t wait_usec, struct storaged_error *err)
{
        assert(!j->lock && !j->whole);
        return job_lock(j, name, false, wait_usec, &j->lock, err);
}

static void job_run(void *userdata)
{
        Job *j = userdata;
        int r = j->spec.lock ? job_hold_lock(j, j->spec.lock, j->spec.lock_wait_usec, &j->err) : 0;

        if (r >= 0)
                r = j->spec.run(j, j->spec.data, &j->result, &j->err);
        j->err.code = r > 0 ? 0 : r;
}

static void job_answer(Job *j, json_object *data, const struct storaged_error *err)
{
        reply_fn fn = j->fn;

        j->fn = NULL;
        if (fn)
                fn(j->userdata, err ? NULL : &(Reply) { data, j->text.data, j->text.len }, err);
}

/* Releases what a job holds, and sends its reply. This runs on the event loop's stack. */
static void job_ended(void *userdata)
{
        Job *j = userdata;
        const struct storaged_error *err = j->err.code < 0 ? &j->err : NULL;

        LIST_REMOVE(j, entry);
        j->core->n_jobs--;
        (void) cluster_lock_release(j->lock);
        if (j->spec.free_data)
                j->spec.free_data(j->spec.data);
        if (j->task) {
                task_set_result(j->task, j->result);
                task_finish(j->task, err);
        }
        job_answer(j, j->result, err);
        job_free(j);
}

static void job_stop(void *userdata)
{
        Job *j = userdata;

        j->is_stopped = true;
        fiber_wake(j->fiber);
}

static int check_not_stopping(const Job *j, struct storaged_error *err)
{
        if (j->core->is_stopping)
                return error_set(err, -ECANCELED, "%s %s: " PUBLIC_MSG(STOPPING, "storaged is stopping"), j->type,
                                 j->id);
        return 0;
}

static int check_limits(const Job *j, struct storaged_error *err)
{
        const JobSpec *spec = &j->spec;
        const Core *c = j->core;

        TRY(check_not_stopping(j, err));
        if (c->n_jobs >= JOBS_MAX && !spec->is_vital)
                return error_set(err, -EAGAIN,
                                 "%s %s: " MSG(NODE_REACHED_LIMIT_JOBS,
                                               "node '%s' has reached its limit of %u jobs: try again later"),
                                 spec->name, spec->id, c->node, c->n_jobs);
        return 0;
}

static int job_init(Job *j, struct storaged_error *err)
{
        const JobSpec *spec = &j->spec;
        Core *c = j->core;
        int r;

        r = fiber_new(&j->fiber, c->event, job_run, job_ended, j);
        if (r < 0)
                return error_set(err, r, "%s %s: " MSG(OUT_OF_MEMORY, "out of memory"), spec->name, spec->id);
        job_set_step(j, "starting");
        LIST_INSERT_HEAD(&c->jobs, j, entry);
        c->n_jobs++;
        return 0;
}

static int job_open_task(Job *j, const TaskSpec *spec, struct storaged_error *err)
{
        if (!j->core->tasks)
                return error_set(err, -EOPNOTSUPP, "the task '%s' needs a running storaged", j->name);
        TRY(task_new(j->core->tasks, j->type, j->id, spec->user, &j->task, err));
        if (spec->storage)
                task_set_storage(j->task, spec->storage, spec->volname);
        task_set_step(j->task, j->step);
        task_on_cancel(j->task, job_stop, j);
        return 0;
}

static void job_answer_upid(Job *j)
{
        AUTO_JSON *upid = json_object_new_string(task_get_upid(j->task));

        job_answer(j, upid, NULL);
}

int job_become_task(Job *j, const TaskSpec *spec, struct storaged_error *err)
{
        assert(!j->task && !j->whole && j->text.len == 0 && spec->user);
        TRY(check_not_stopping(j, err));
        TRY(job_open_task(j, spec, err));
        if (j->is_undoing)
                task_set_unstoppable(j->task);
        if (!spec->is_sync)
                job_answer_upid(j);
        return 0;
}

static int job_start(Job *j, struct storaged_error *err)
{
        const JobSpec *spec = &j->spec;

        job_rename(j, spec->name, spec->id);
        TRY(check_limits(j, err));
        if (spec->has_task)
                TRY(job_open_task(j, &(TaskSpec) { spec->user ?: "root@pam", spec->storage, spec->volname }, err));
        return job_init(j, err);
}

void job_begin(Core *c, const JobSpec *spec, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Job *j = xcalloc(1, sizeof(*j));

        *j = (Job) { .core = c, .spec = *spec, .fn = fn, .userdata = userdata, .err = STORAGED_ERROR_INIT };
        if (job_start(j, &err) < 0) {
                if (j->task)
                        task_finish(j->task, &err);
                if (spec->free_data)
                        spec->free_data(spec->data);
                fn(userdata, NULL, &err);
                job_free(j);
                return;
        }
        if (j->task && !spec->is_sync)
                job_answer_upid(j);
}

void jobs_end(Core *c)
{
        Job *j;

        LIST_FOREACH (j, &c->jobs, entry)
                job_stop(j);
        fibers_run();
        LIST_FOREACH (j, &c->jobs, entry)
                log_warning("%s: abandoned while %s: the cluster file system does not answer", j->name, j->step);
}

json_object *jobs_to_json(const Core *c)
{
        json_object *rows = json_array();
        const Job *j;

        LIST_FOREACH (j, &c->jobs, entry)
                json_array_append(rows, JSON_OBJECT(J_STRING("name", j->name), J_STRING("step", j->step),
                                                    J_UINT("seconds", (now_usec() - j->step_usec) / USEC_PER_SEC)));
        return rows;
}

/* --- accessors and other functions that never suspend the job */

Core *job_get_core(const Job *j)
{
        return j->core;
}

const char *job_get_name(const Job *j)
{
        return job_whole(j)->name;
}

const char *job_get_upid(const Job *j)
{
        return job_whole(j)->task ? task_get_upid(job_whole(j)->task) : NULL;
}

Task *job_get_task(const Job *j)
{
        return job_whole(j)->task;
}

const ClusterLock *job_get_lock(const Job *j)
{
        return job_whole(j)->lock;
}

void job_log(const Job *j, const char *fmt, ...)
{
        Task *task = job_whole(j)->task;
        AUTO(freep) char *text = NULL;
        va_list ap;

        va_start(ap, fmt);
        if (task && vasprintf(&text, fmt, ap) >= 0)
                task_log(task, "%s", text);
        va_end(ap);
}

void job_progress(const Job *j, uint64_t done, uint64_t total)
{
        if (job_whole(j)->task)
                task_progress(job_whole(j)->task, done, total);
}

void job_plan(const Job *j, const char *const *steps)
{
        if (job_whole(j)->task)
                task_plan(job_whole(j)->task, steps);
}

void job_reach(const Job *j, const char *step)
{
        if (job_whole(j)->task)
                task_reach(job_whole(j)->task, step);
}

void job_undo(Job *j)
{
        j->is_undoing = true;
        if (j->task)
                task_set_unstoppable(j->task);
}
