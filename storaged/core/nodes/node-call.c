/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends API requests to one node, and starts, follows and stops tasks there. Nodes that run earlier releases understand
 * all requests that this file builds.
 */
#include "core/nodes/node-call.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/task.h"
#include "core/nodes/everywhere.h"
#include "wire/json-rows.h"

#define WAIT_S 10u
#define LOG_LINES_MAX "200"
#define NUMBER_SIZE 24

static void add_pairs(StrBuf *b, const struct storaged_pair *pairs, size_t n)
{
        for (size_t i = 0; i < n; i++)
                if (pairs[i].value)
                        everywhere_add_param(b, pairs[i].key, pairs[i].value);
}

static int make_path(const NodeCall *call, StrBuf *path)
{
        AUTO(strbuf_deinit) StrBuf query = STRBUF_INIT;

        for (size_t i = 0; i < ELEMENTSOF(call->path); i++)
                if (call->path[i]) {
                        /*
                         * The path must have no gap, because without one of its segments it would name another object.
                         */
                        assert(i == 0 || call->path[i - 1]);
                        strbuf_addc(path, '/');
                        everywhere_encode(path, call->path[i]);
                }
        add_pairs(&query, call->query, ELEMENTSOF(call->query));
        if (query.len > 0)
                strbuf_addf(path, "?%s", query.data);
        return strbuf_error(&query) < 0 ? -ENOMEM : strbuf_error(path);
}

static bool is_list(json_object *rows, const char *row_key)
{
        for (size_t i = 0; i < json_count_rows(rows); i++)
                if (!json_get_string(json_get_row(rows, i), row_key))
                        return false;
        return json_object_is_type(rows, json_type_array);
}

int job_node_call(Job *j, const NodeCall *call, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, form = STRBUF_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *const nodes[] = { call->node, NULL };
        EverywhereCall ask = { .nodes = nodes, .method = call->method, .user = call->user };

        assert(call->path[0]);
        if (!call->node)
                return error_set(err, -EINVAL, "%s: " MSG(NO_NODE_ASK, "no node to ask"), job_get_name(j));
        add_pairs(&form, call->form, ELEMENTSOF(call->form));
        if (make_path(call, &path) < 0 || strbuf_error(&form) < 0)
                return error_oom(err);
        ask.path = path.data;
        ask.form = form.data;
        TRY(job_ask(j, &ask, &answers, err));
        assert(answers.n == 1);
        if (call->row_key && !is_list(answers.items[0].data, call->row_key))
                return error_set(err, -EPROTO, MSG(NODE_SENT_INVALID_LIST, "node '%s' sent an invalid list for %s"),
                                 call->node, path.data);
        if (ret)
                *ret = TAKE(answers.items[0].data);
        return 0;
}

/* --- starting, following and stopping a task on a node */

int job_task_start(Job *j, const NodeCall *call, char **ret_upid, struct storaged_error *err)
{
        AUTO_JSON *upid = NULL;

        TRY(job_node_call(j, call, &upid, err));
        if (!json_object_is_type(upid, json_type_string))
                return error_set(err, -EPROTO, MSG(NODE_NOT_START_TASK, "node '%s' did not start a task"), call->node);
        *ret_upid = xstrdup(json_object_get_string(upid));
        return 0;
}

void task_status_deinit(TaskStatus *s)
{
        free(s->exit_status);
        json_object_put(s->result);
        *s = (TaskStatus) { 0 };
}

static bool is_measurable(const TaskStatus *s)
{
        return s->total > 0 && s->done <= s->total;
}

uint64_t task_status_scale(const TaskStatus *s, uint64_t size)
{
        return is_measurable(s) ? (uint64_t) ((double) size * ((double) s->done / (double) s->total)) : 0;
}

static void task_status_from_json(json_object *o, TaskStatus *s)
{
        const char *exit_status = json_get_string(o, "exitstatus");
        json_object *progress = json_get(o, "progress");
        uint64_t seq = json_get_uint(o, "seq", s->seq);

        task_status_deinit(s);
        if (!str_eq(json_get_string(o, "status"), "running"))
                s->state = str_eq(exit_status, "OK") ? TASK_SUCCEEDED : TASK_FAILED;
        s->seq = seq;
        s->has_progress = progress != NULL;
        s->done = json_get_uint(progress, "done", 0);
        s->total = json_get_uint(progress, "total", 0);
        (void) snprintf(s->phase, sizeof(s->phase), "%s", json_get_string(progress, "phase") ?: "");
        s->result = json_object_get(json_get(o, "result"));
        s->exit_status = xstrdup(exit_status);
}

/* Calls a route of a task. `call` has the method and the query. The optional `part` follows the UPID in the path. */
static int call_task(Job *j, const NodeTask *task, const char *part, NodeCall *call, json_object **ret,
                     struct storaged_error *err)
{
        if (!task->upid)
                return error_set(err, -EPROTO, MSG(NODE_NOT_START_TASK, "node '%s' did not start a task"), task->node);
        call->node = task->node;
        call->user = task->user;
        call->path[0] = "tasks";
        call->path[1] = task->upid;
        call->path[2] = part;
        return job_node_call(j, call, ret, err);
}

static int read_status(Job *j, const NodeTask *task, NodeCall *call, TaskStatus *status, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(call_task(j, task, "status", call, &answer, err));
        task_status_from_json(answer, status);
        return 0;
}

int job_task_status(Job *j, const NodeTask *task, TaskStatus *status, struct storaged_error *err)
{
        return read_status(j, task, &(NodeCall) { .method = "GET" }, status, err);
}

/* Waits until the task has a newer status than *status, but for at most `wait_s` seconds. */
static int next_status(Job *j, const NodeTask *task, unsigned wait_s, TaskStatus *status, struct storaged_error *err)
{
        char wait[NUMBER_SIZE], seen[NUMBER_SIZE];
        NodeCall call = { .method = "GET", .query = { { "wait", wait }, { "seen", seen } } };

        (void) snprintf(wait, sizeof(wait), "%u", wait_s);
        (void) snprintf(seen, sizeof(seen), "%" PRIu64, status->seq);
        return read_status(j, task, &call, status, err);
}

int job_task_limit(Job *j, const NodeTask *task, uint64_t kib, struct storaged_error *err)
{
        char number[NUMBER_SIZE];

        (void) snprintf(number, sizeof(number), "%" PRIu64, kib);
        return call_task(j, task, NULL, &(NodeCall) { .method = "PUT", .query = { { "bwlimit", number } } }, NULL, err);
}

int job_task_stop(Job *j, const NodeTask *task, struct storaged_error *err)
{
        return call_task(j, task, NULL, &(NodeCall) { .method = "DELETE" }, NULL, err);
}

int job_task_wait(Job *j, const NodeTask *task, struct storaged_error *err)
{
        AUTO(task_status_deinit) TaskStatus status = { 0 };

        while (status.state == TASK_RUNNING)
                TRY(next_status(j, task, WAIT_S, &status, err));
        return 0;
}

/* Copies a task's log into the job's log. A failure does not matter, because the task's node still has the log. */
static void copy_log(Job *j, const NodeTask *task)
{
        NodeCall call = { .method = "GET", .query = { { "limit", LOG_LINES_MAX } } };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *lines = NULL;

        (void) call_task(j, task, "log", &call, &lines, &why);
        JSON_EACH (row, lines) {
                const char *line = json_get_string(row, "t") ?: "";

                if (!str_skip(line, "TASK "))
                        job_log(j, "    %s", line);
        }
}

static int watch(Job *j, const NodeTask *task, const TaskFollow *how, TaskStatus *status, struct storaged_error *err)
{
        const TaskShare *share = how->share;
        uint64_t most = 0; /* the highest progress so far; the reported progress never goes back */

        while (status->state == TASK_RUNNING) {
                TRY(next_status(j, task, how->wait_s ?: WAIT_S, status, err));
                if (share && share->total > 0 && is_measurable(status)) {
                        most = MAX(most, task_status_scale(status, share->size));
                        job_progress(j, share->before + most, share->total);
                } else if (!share && status->has_progress) {
                        job_progress(j, status->done, status->total);
                }
                if (share && status->phase[0])
                        task_set_phase(job_get_task(j), status->phase);
        }
        return 0;
}

int job_task_follow(Job *j, const NodeTask *task, const TaskFollow *how, TaskStatus *status, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = watch(j, task, how, status, &why);
        bool is_stopped = r == -ECANCELED;

        if (is_stopped) {
                job_undo(j);
                /* Ignore a failure to stop the task, because it may have ended already. */
                (void) job_task_stop(j, task, &(struct storaged_error) STORAGED_ERROR_INIT);
                if (how->outlasts_stop)
                        r = watch(j, task, how, status, &why);
        }
        if (r < 0) {
                *err = why;
                return r;
        }
        if (how->copies_log)
                copy_log(j, task);
        if (status->state == TASK_SUCCEEDED)
                return 0;
        return error_set(err, is_stopped ? -ECANCELED : -EIO, MSG(ON_QUOTED_NODE, "node '%s': %s"), task->node,
                         status->exit_status ?: MSG(TASK_ENDED_WITHOUT_STATUS, "its task ended without a status"));
}
