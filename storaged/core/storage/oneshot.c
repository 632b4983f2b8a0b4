/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A worker for a single call: it starts, activates the storage if necessary, does the call, and ends. This serves long
 * calls, so that the storage's own worker stays free, and calls without a storage (scan, check_config). Work on volume
 * groups and LUNs is a series of short calls, and starting a worker takes longer than most of them, so the last worker
 * is kept for some time.
 */
#include "core/storage/storage.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/str.h"
#include "core/job/job.h"
#include "core/storage/limit.h"
#include "wire/json.h"

#define ACTIVATE_TIMEOUT_USEC (30 * USEC_PER_SEC)
#define CANCEL_GRACE_USEC (3 * USEC_PER_SEC)
#define SPARE_USEC (60 * USEC_PER_SEC)

struct OneShot {
        Core *core;
        bool has_storage;
        Worker *worker;
        StorageCall call;
        char *op, *label;
        json_object *args;
        int fd;
        bool is_over, is_cancelled;
        bool is_gone;           /* its worker has ended */
        sd_event_source *spare; /* set while it is kept: when it ends */
};

static void on_rate(void *userdata)
{
        OneShot *o = userdata;

        worker_set_rate(o->worker, limit_get_rate(o->call.limit));
}

static void forget_limit(OneShot *o)
{
        if (o->call.limit)
                limit_watch(TAKE(o->call.limit), NULL, NULL);
}

/* Kills the worker; `done` is not called. */
static void oneshot_free(OneShot *o)
{
        forget_limit(o);
        (void) sd_event_source_disable_unref(o->spare);
        (void) worker_free(o->worker);
        closep(&o->fd);
        json_object_put(o->args);
        free(o->op);
        free(o->label);
        free(o);
}

/* --- the worker that is kept */

void oneshot_drop_spare(Core *c)
{
        if (c->spare)
                oneshot_free(c->spare);
        c->spare = NULL;
}

static int on_spare_time_over(sd_event_source *source, uint64_t usec, void *userdata)
{
        OneShot *o = userdata;

        (void) source;
        (void) usec;
        oneshot_drop_spare(o->core);
        return 0;
}

static bool oneshot_keep(OneShot *o)
{
        Core *c = o->core;

        if (!o->call.is_one_of_many || o->has_storage || o->is_gone || c->is_stopping || c->spare ||
            sd_event_add_time_relative(c->event, &o->spare, CLOCK_MONOTONIC, SPARE_USEC, 0, on_spare_time_over, o) < 0)
                return false;
        c->spare = o;
        return true;
}

/* Gives the kept worker to the caller if it has that plugin; else NULL. */
static OneShot *take_spare(Core *c, const char *type)
{
        OneShot *o = c->spare;

        if (!o || o->is_gone || !str_eq(o->label, type) || !worker_is_idle(o->worker))
                return NULL;
        c->spare = NULL;
        o->spare = sd_event_source_disable_unref(o->spare);
        json_object_put(o->args);
        o->args = NULL;
        free(o->op);
        o->op = NULL;
        closep(&o->fd);
        o->fd = -EBADF;
        o->is_over = o->is_cancelled = false;
        return o;
}

/* --- the call */

static void oneshot_end(OneShot *o, const char *body, size_t len, const struct storaged_error *err)
{
        StorageCall call = o->call;
        bool is_kept;

        if (o->is_over)
                return;
        o->is_over = true;
        forget_limit(o);
        is_kept = !err && oneshot_keep(o);
        call.done(call.userdata, body, len, err); /* this may begin the next call, and take the worker */
        if (!is_kept)
                oneshot_free(o);
}

static void on_done(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        oneshot_end(userdata, body, len, err);
}

/* If a call is running, its own completion follows. */
static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        OneShot *o = userdata;

        (void) w;
        o->is_gone = true;
        log_full(why->code == -ECANCELED ? LOG_DEBUG : LOG_WARNING, 0, NULL, "%s", why->text);
}

static void on_ended(void *userdata, const char *label)
{
        storage_clean_up(userdata, label);
}

static void on_log(void *userdata, int level, const char *text)
{
        OneShot *o = userdata;
        LogContext context = { .storage = o->label };

        log_full(level, 0, &context, "%s", text);
        if (o->call.log && !o->is_over)
                o->call.log(o->call.userdata, level, text);
}

static void on_progress(void *userdata, uint64_t done, uint64_t total)
{
        OneShot *o = userdata;

        if (o->call.progress)
                o->call.progress(o->call.userdata, done, total);
}

static int on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        OneShot *o = userdata;

        return o->call.ask && !o->is_over ? o->call.ask(o->call.userdata, question, ret, err) : 0;
}

static int oneshot_call(OneShot *o, struct storaged_error *err)
{
        WorkerCall call = { .op = o->op,
                            .args = o->args,
                            .fd = o->fd,
                            .timeout_usec = o->call.timeout_usec,
                            .done = on_done,
                            .progress = on_progress,
                            .ask = on_ask,
                            .userdata = o };

        if (o->is_cancelled) /* the activation before it has succeeded all the same */
                return error_set(err, -ECANCELED, "%s: " MSG(WAS_CANCELLED, "'%s' was cancelled"), o->label, o->op);
        if (o->call.limit) {
                limit_watch(o->call.limit, on_rate, o);
                on_rate(o);
        }
        return worker_call(o->worker, &call, err);
}

static void on_activated(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        struct storaged_error failure = STORAGED_ERROR_INIT;
        OneShot *o = userdata;

        (void) body;
        (void) len;
        if (err)
                oneshot_end(o, NULL, 0, err);
        else if (oneshot_call(o, &failure) < 0)
                oneshot_end(o, NULL, 0, &failure);
}

static int oneshot_begin(OneShot *o, struct storaged_error *err)
{
        WorkerCall activate = {
                .op = "activate", .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC, .done = on_activated, .userdata = o
        };

        return o->call.needs_activation ? worker_call(o->worker, &activate, err) : oneshot_call(o, err);
}

static int oneshot_start(OneShot *o, const Type *type, const StorageConfig *s, struct storaged_error *err)
{
        AUTO_JSON *start = storage_start_args(o->core, s);
        WorkerSpec spec = { .plugin_path = type->plugin_path,
                            .label = o->label,
                            .sees_all_attributes = o->call.sees_all_attributes,
                            .start = start,
                            .gone = on_gone,
                            .log = on_log,
                            .userdata = o,
                            .ended = o->has_storage ? on_ended : NULL,
                            .ended_userdata = o->core };

        return start ? worker_new(o->core->workers, &spec, &o->worker, err) : -ENOMEM;
}

int oneshot_run(Core *c, const Type *type, const StorageConfig *s, const StorageCall *call, OneShot **ret,
                struct storaged_error *err)
{
        OneShot *o = call->is_one_of_many && !s ? take_spare(c, type->name) : NULL;
        int r = -ENOMEM;

        if (!o)
                o = calloc(1, sizeof(*o));
        if (!o)
                goto out;
        o->fd = call->fd >= 0 ? fcntl(call->fd, F_DUPFD_CLOEXEC, 3) : -EBADF;
        o->core = c;
        o->has_storage = s != NULL;
        o->call = *call;
        o->op = strdup(call->op);
        o->label = o->label ? o->label : strdup(s ? s->id : type->name);
        o->args = json_object_get(call->args);
        if (!o->op || !o->label)
                goto out;
        r = o->worker ? 0 : oneshot_start(o, type, s, err);
        if (r >= 0)
                r = oneshot_begin(o, err);
        if (r >= 0 && ret)
                *ret = o;
out:
        if (r == -ENOMEM)
                (void) error_set(err, r, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), call->op);
        if (r < 0 && o)
                oneshot_free(o);
        return r;
}

void oneshot_cancel(OneShot *o)
{
        o->is_cancelled = true;
        worker_cancel(o->worker, CANCEL_GRACE_USEC);
}

/* --- for jobs */

int job_storage(Job *j, const StorageConfig *s, const StorageCall *call, json_object **ret, struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "running '%s' on storage '%s'", call->op, s->id);
        struct storaged_error why = STORAGED_ERROR_INIT;
        StorageCall ours = *call;

        if (!wait)
                return err->code;
        ours.done = job_call_on_body;
        ours.userdata = wait;
        wait->place = call->userdata;
        if (storage_submit(job_get_core(j), s, &ours, &why) < 0)
                job_call_done(wait, NULL, &why);
        return job_call_wait(wait, NULL, NULL, ret, err);
}

static enum job_stop stop_worker(void *data, bool is_end)
{
        if (!is_end) {
                oneshot_cancel(data);
                return JOB_STOP_FOLLOW;
        }
        oneshot_free(data);
        return JOB_STOP_OVER;
}

int job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
               struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "running '%s' for '%s' in a worker", call->op, s ? s->id : type->name);
        struct storaged_error why = STORAGED_ERROR_INIT;
        StorageCall ours = *call;
        OneShot *o = NULL;

        if (!wait)
                return err->code;
        ours.done = job_call_on_body;
        ours.progress = call->progress ? call->progress : job_call_on_progress;
        ours.log = job_call_on_log;
        ours.userdata = wait;
        wait->place = call->userdata;
        if (oneshot_run(job_get_core(j), type, s, &ours, &o, &why) < 0)
                job_call_done(wait, NULL, &why);
        return job_call_wait(wait, stop_worker, o, ret, err);
}
