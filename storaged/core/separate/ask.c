/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/separate/ask.h"

#include "core/separate/rows.h"
#include "core/separate/separate.h"

typedef struct Work {
        const char *name;
        json_object *args;
} Work;

static void work_here(Core *c, void *data, reply_fn fn, void *userdata)
{
        const Work *w = data;

        separate_work(c, w ? w->name : "", w ? w->args : NULL, fn, userdata);
}

static int take_answer(int r, Answers *answers, json_object **ret)
{
        if (r >= 0 && ret && answers->n > 0)
                *ret = TAKE(answers->items[0].data);
        return r;
}

static int ask_one(Job *j, const char *node, EverywhereCall call, json_object **ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *const nodes[] = { node, NULL };

        call.nodes = nodes;
        call.here = work_here;
        return take_answer(job_ask(j, &call, &answers, err), &answers, ret);
}

int ask_work(Job *j, const char *node, const char *work, json_object *args, json_object **ret,
             struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *text = args ? json_text(args) : "{}";

        everywhere_add_param(&form, "work", work);
        everywhere_add_param(&form, "args", text ? text : "");
        if (!text || strbuf_error(&form) < 0)
                return no_memory(err);
        return ask_one(
                j, node,
                (EverywhereCall) {
                        .method = "POST", .path = "/separate", .form = form.data, .here_data = &(Work) { work, args } },
                ret, err);
}

int ask_node(Job *j, const char *node, const char *method, const char *path, const char *form, json_object **ret,
             struct storaged_error *err)
{
        return ask_one(j, node, (EverywhereCall) { .method = method, .path = path, .form = form }, ret, err);
}

int ask_task(Job *j, const char *node, const char *method, const char *upid, const char *rest, json_object **ret,
             struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        strbuf_adds(&path, "/tasks/");
        everywhere_encode(&path, upid);
        strbuf_adds(&path, rest);
        return strbuf_error(&path) < 0 ? no_memory(err) : ask_node(j, node, method, path.data, NULL, ret, err);
}

int ask_action(Job *j, const JobAction *action, json_object **ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        return take_answer(job_act(j, action, &answers, err), &answers, ret);
}

static void copy_log(Job *j, const char *node, const char *upid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *lines = NULL;
        json_object *line;

        (void) ask_task(j, node, "GET", upid, "/log?limit=200", &lines, &why); /* it is still on that node */
        EACH_ROW (line, lines)
                if (!str_skip(row_text(line, "t"), "TASK "))
                        job_log(j, "    %s", row_text(line, "t"));
}

static void show_progress(const Job *j, const Share *share, json_object *progress)
{
        uint64_t total = json_get_uint(progress, "total", 0), done = json_get_uint(progress, "done", 0);

        if (total > 0 && done <= total)
                job_progress(j, share->before + (uint64_t) ((double) done / (double) total * (double) share->size),
                             share->total);
}

int ask_result(Job *j, const char *node, const char *upid, const Share *share, json_object **ret,
               struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *status = NULL;
        int r;

        if (!upid)
                return error_set(err, -EPROTO, "node '%s' did not start a task", node);
        do {
                char rest[64];

                (void) snprintf(rest, sizeof(rest), "/status?wait=10&seen=%llu",
                                (unsigned long long) json_get_uint(status, "seq", 0));
                json_object_put(TAKE(status));
                r = ask_task(j, node, "GET", upid, rest, &status, err);
                show_progress(j, share, json_get(status, "progress"));
        } while (r >= 0 && row_is(status, "status", "running"));
        if (r == -ECANCELED) {
                job_undo(j);
                (void) ask_task(j, node, "DELETE", upid, "", NULL, &why); /* else the next command waits for it */
        }
        if (r < 0)
                return r;
        copy_log(j, node, upid);
        if (!row_is(status, "exitstatus", "OK"))
                return error_set(err, -EIO, "node '%s': %s", node, row_text(status, "exitstatus"));
        if (ret)
                *ret = json_object_get(json_get(status, "result"));
        return 0;
}
