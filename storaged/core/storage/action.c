/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What plugins do besides operations on volumes. A short action on a storage waits in the queue of the storage's own
 * worker. Long ones, and those without a storage, get a worker of their own.
 */
#include "core/storage/action.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/job/task.h"
#include "core/storage/storage.h"
#include "wire/error-objects.h"
#include "wire/json.h"

#define TIMEOUT_USEC (30 * USEC_PER_SEC)
#define SCAN_TIMEOUT_USEC (15 * USEC_PER_SEC)
/* STORAGED_ACTION_SLOW: sanlock with long timeouts needs more than a minute. */
#define SLOW_TIMEOUT_USEC (300 * USEC_PER_SEC)

typedef struct ActionJob {
        Core *core;
        reply_fn fn; /* NULL once it was called */
        void *userdata;
        void (*log)(void *userdata, int level, const char *text);
        char *storage; /* or NULL */
        bool changes;
        Task *task;
        OneShot *oneshot;
} ActionJob;

static void job_answer(ActionJob *j, const Reply *reply, const struct storaged_error *err)
{
        reply_fn fn = j->fn;

        j->fn = NULL;
        if (fn)
                fn(j->userdata, err ? NULL : reply, err);
}

static void job_free(ActionJob *j)
{
        free(j->storage);
        free(j);
}

static void on_done(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        ActionJob *j = userdata;
        Reply reply = { .raw = body, .raw_len = len };
        AUTO_JSON *result = NULL;

        if (j->storage && j->changes)
                storage_touch(j->core, j->storage);
        else if (j->changes)
                background_tasks_notify(j->core, &(BackgroundEvent) { WAKE_ON_ACTION });
        if (j->task) {
                if (!err && json_parse(body, len, &result) >= 0)
                        task_set_result(j->task, result);
                task_finish(j->task, err);
        }
        job_answer(j, &reply, err);
        job_free(j);
}

static void on_progress(void *userdata, uint64_t done, uint64_t total)
{
        ActionJob *j = userdata;

        if (j->task)
                task_progress(j->task, done, total);
}

static void on_log(void *userdata, int level, const char *text)
{
        ActionJob *j = userdata;

        if (j->task && level <= STORAGED_LOG_INFO)
                task_log(j->task, "%s", text);
        if (j->log)
                j->log(j->userdata, level, text);
}

static void on_cancel(void *userdata)
{
        ActionJob *j = userdata;

        if (j->oneshot)
                oneshot_cancel(j->oneshot);
}

/* New reference; NULL: out of memory. */
static json_object *args_to_json(const struct storaged_pair *args, size_t n)
{
        AUTO_JSON *o = json_object_new_object();
        int r = o ? 0 : -ENOMEM;

        for (size_t i = 0; i < n && r >= 0; i++)
                r = json_add_string(o, args[i].key, args[i].value);
        return r < 0 ? NULL : TAKE(o);
}

static int open_task(ActionJob *j, const ActionCall *call, struct storaged_error *err)
{
        AUTO_JSON *upid = NULL;
        int r = task_new(j->core->tasks, call->action, call->storage ? call->storage : call->type,
                         call->user ? call->user : "root@pam", &j->task, err);

        if (r < 0)
                return r;
        if (call->storage)
                task_set_storage(j->task, call->storage, NULL);
        task_on_cancel(j->task, on_cancel, j);
        upid = json_object_new_string(task_get_upid(j->task));
        job_answer(j, &(Reply) { .data = upid }, NULL);
        return 0;
}

/* 0: on_done() will be called. */
static int job_start(ActionJob *j, const ActionCall *call, struct storaged_error *err)
{
        const Type *type = schema_find(j->core->schema, call->type);
        json_object *action = type ? type_find_action(type, call->action) : NULL;
        bool has_storage = json_get_bool(action, "storage", false), is_long = json_get_bool(action, "task", false);
        StorageCall worker = { .op = "act", .fd = -1, .done = on_done, .progress = on_progress, .log = on_log };
        const StorageConfig *s = NULL;
        AUTO_JSON *args = NULL;
        int r;

        if (!action || !type_has_op(type, SCHEMA_OP_ACT))
                return error_set_about(err, -EOPNOTSUPP, ABOUT(.node = j->core->node),
                                       "node '%s': type '%s' has no action '%s'", j->core->node, call->type,
                                       call->action);
        if (has_storage) {
                s = core_find_usable(j->core, call->storage ? call->storage : "", err);
                if (!s)
                        return err->code;
                if (s->type != type)
                        return error_set_param(err, -EINVAL, "storage",
                                               MSG(STORAGE_TYPE, "storage '%s' is of type '%s', not '%s'"), s->id,
                                               s->type_name, call->type);
        }
        j->storage = s ? strdup(s->id) : NULL;
        j->changes = !json_get_bool(action, "read", false);
        args = json_object_new_object();
        r = args && (!s || j->storage) ? json_add_string(args, "action", call->action) : -ENOMEM;
        if (r >= 0)
                r = json_add_new(args, "params", args_to_json(call->args, call->n_args));
        if (r < 0)
                return error_set(err, r, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), call->action);
        if (is_long && !call->is_direct && open_task(j, call, err) < 0)
                return err->code;
        worker.args = args;
        worker.needs_activation = call->needs_activation;
        worker.is_one_of_many = !s && !is_long && json_get_bool(action, "series", false);
        worker.userdata = j;
        worker.timeout_usec = is_long                                ? 0
                              : call->timeout_usec                   ? call->timeout_usec
                              : json_get_bool(action, "slow", false) ? SLOW_TIMEOUT_USEC
                                                                     : TIMEOUT_USEC;
        return s && !is_long ? storage_submit(j->core, s, &worker, err)
                             : oneshot_run(j->core, type, s, &worker, &j->oneshot, err);
}

void action_run(Core *c, const ActionCall *call, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ActionJob *j = calloc(1, sizeof(*j));

        if (!j) {
                (void) error_set(&err, -ENOMEM, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), call->action);
                fn(userdata, NULL, &err);
                return;
        }
        *j = (ActionJob) { .core = c, .fn = fn, .userdata = userdata, .log = call->log };
        if (job_start(j, call, &err) >= 0)
                return;
        if (j->task)
                task_finish(j->task, &err);
        job_answer(j, NULL, &err);
        job_free(j);
}

static int scan_start(ActionJob *j, const char *kind, const struct storaged_pair *args, size_t n_args,
                      json_object *secrets, struct storaged_error *err)
{
        const Type *type = schema_find(j->core->schema, kind);
        AUTO_JSON *params = args_to_json(args, n_args);
        StorageCall call = { .op = "scan",
                             .args = params,
                             .fd = -1,
                             .timeout_usec = SCAN_TIMEOUT_USEC,
                             .done = on_done,
                             .userdata = j };

        if (!type || !type->has_plugin || !type_has_op(type, SCHEMA_OP_SCAN))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(SCAN_NO_PLUGIN_NODE, "scan %s: no plugin on node '%s' can scan for it"), kind,
                                 j->core->node);
        if (!params || (secrets && json_add(params, "secret_texts", json_object_get(secrets)) < 0))
                return error_set(err, -ENOMEM, "scan %s: " MSG(OUT_OF_MEMORY, "out of memory"), kind);
        return oneshot_run(j->core, type, NULL, &call, NULL, err);
}

void action_scan(Core *c, const char *kind, const struct storaged_pair *args, size_t n_args, json_object *secrets,
                 reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ActionJob *j = calloc(1, sizeof(*j));

        if (j)
                *j = (ActionJob) { .core = c, .fn = fn, .userdata = userdata };
        else
                (void) error_set(&err, -ENOMEM, "scan %s: " MSG(OUT_OF_MEMORY, "out of memory"), kind);
        if (j && scan_start(j, kind, args, n_args, secrets, &err) >= 0)
                return;
        free(j);
        fn(userdata, NULL, &err);
}

/* --- for jobs */

int job_act_here(Job *j, const ActionCall *action, json_object **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "running action '%s'", action->action);
        ActionCall ours = *action;

        if (!call)
                return err->code;
        ours.is_direct = true;
        ours.log = job_call_on_log;
        action_run(job_get_core(j), &ours, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, ret, err);
}

#define N_ARGS (sizeof(((JobAction *) NULL)->args) / sizeof(struct storaged_pair))

/* Not by its route, which would make a long action a task of its own and answer with the UPID. */
static void act_here(Core *c, void *here_data, reply_fn fn, void *userdata)
{
        const JobAction *a = here_data;
        struct storaged_pair args[N_ARGS];
        ActionCall call = { .type = a->type,
                            .action = a->action,
                            .storage = a->storage,
                            .args = args,
                            .user = a->user,
                            .is_direct = true };

        for (size_t i = 0; i < N_ARGS; i++)
                if (a->args[i].value)
                        args[call.n_args++] = a->args[i];
        action_run(c, &call, fn, userdata);
}

int job_act(Job *j, const JobAction *a, Answers *ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *node[] = { a->node, NULL };
        EverywhereCall ask = { .nodes = a->node ? node : a->nodes,
                               .method = a->is_question ? "GET" : "POST",
                               .here = act_here,
                               .here_data = (void *) a };

        strbuf_adds(&form, "");
        for (size_t i = 0; i < N_ARGS; i++)
                if (a->args[i].value)
                        everywhere_add_param(&form, a->args[i].key, a->args[i].value);
        if (a->storage)
                everywhere_add_param(&form, "storage", a->storage);
        strbuf_addf(&path, "/actions/%s/%s", a->type, a->action);
        if (a->is_question && form.len > 0)
                strbuf_addf(&path, "?%s", form.data);
        if (strbuf_error(&path) < 0 || strbuf_error(&form) < 0)
                return error_set(err, -ENOMEM, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), job_get_name(j));
        ask.path = path.data;
        ask.form = a->is_question ? NULL : form.data;
        return job_ask(j, &ask, ret, err);
}
