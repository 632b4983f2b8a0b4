/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An import on another node: a request there names a token, the stream is sent to that token, and the task there is
 * followed to its end. All state that counts is in that task: if this node fails, the stream ends early, and since the
 * task knows how many bytes it has to get, it makes no volume of them.
 */
#include "core/nodes/far-import.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/stream.h"
#include "wire/json.h"

#define NEWS_WAIT_S 25u      /* how long the other node holds back its answer while the task has no news */
#define NO_LIMIT "bwlimit=0" /* the sender obeys the limits of both storages */

static int ask(Job *j, const FarImport *f, const char *method, const char *path, const char *form, json_object **ret,
               struct storaged_error *err)
{
        const char *nodes[] = { f->node, NULL };
        EverywhereCall call = { .nodes = nodes, .method = method, .path = path, .form = form, .user = f->user };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = job_ask(j, &call, &answers, err);

        if (r < 0)
                return r;
        assert(answers.n == 1);
        if (ret)
                *ret = json_object_get(answers.items[0].data);
        return 0;
}

/* The same about its task; `more` follows the task in the path. */
static int ask_task(Job *j, const FarImport *f, const char *method, const char *more, json_object **ret,
                    struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        strbuf_adds(&path, "/tasks/");
        everywhere_encode(&path, f->upid);
        strbuf_adds(&path, more);
        return strbuf_error(&path) < 0 ? error_set(err, -ENOMEM, "out of memory")
                                       : ask(j, f, method, path.data, NULL, ret, err);
}

/* If that fails, the task ends with its stream. */
static void stop_task(Job *j, const FarImport *f)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        job_undo(j);
        (void) ask_task(j, f, "DELETE", "", NULL, &why);
}

/* --- its start */

static int request(Job *j, FarImport *f, const char *token, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO(freep) char *path = NULL, *from = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *upid = NULL;
        int r;

        if (str_printf(&path, "/storage/%s/import", f->storage) < 0 ||
            str_printf(&from, "node://%s/%s", job_get_core(j)->node, token) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        strbuf_adds(&form, NO_LIMIT);
        everywhere_add_param(&form, "volume", f->volname);
        everywhere_add_param(&form, "format", f->format);
        everywhere_add_param(&form, "from", from);
        if (f->with_snapshots)
                everywhere_add_param(&form, "with-snapshots", "1");
        if (f->allow_rename)
                everywhere_add_param(&form, "allow-rename", "1");
        if (strbuf_error(&form) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = ask(j, f, "POST", path, form.data, &upid, &why);
        if (r == -EINVAL) /* an older node, which has no limits, refuses the parameter */
                r = ask(j, f, "POST", path, form.data + strlen(NO_LIMIT "&"), &upid, &why);
        if (r < 0)
                return error_set(err, r, "node '%s': %s", f->node, why.text);
        if (!json_object_is_type(upid, json_type_string))
                return error_set(err, -EPROTO, "node '%s' did not start an import", f->node);
        f->upid = strdup(json_object_get_string(upid));
        return f->upid ? 0 : error_set(err, -ENOMEM, "out of memory");
}

int far_import_begin(Job *j, FarImport *f, int *ret_fd, struct storaged_error *err)
{
        AUTO(closep) int worker = -EBADF;
        AUTO(closep) int ours = -EBADF;
        char token[STREAM_TOKEN_SIZE];
        int r = stream_pair(&worker, &ours);

        if (r < 0)
                return error_set(err, r, "can't create a socket pair: %s", strerror(-r));
        stream_make_token(token);
        r = request(j, f, token, err);
        if (r < 0)
                return r;
        r = stream_send(job_get_core(j), f->node, token, ours, err);
        if (r < 0) {
                stop_task(j, f);
                return r;
        }
        (void) TAKE_FD(ours);
        *ret_fd = TAKE_FD(worker);
        return 0;
}

/* --- its end */

/* Waits for news after *seen. */
static int next_status(Job *j, const FarImport *f, uint64_t *seen, json_object **ret, struct storaged_error *err)
{
        json_object *progress;
        char more[64];
        int r;

        (void) snprintf(more, sizeof(more), "/status?wait=%u&seen=%llu", NEWS_WAIT_S, (unsigned long long) *seen);
        r = ask_task(j, f, "GET", more, ret, err);
        if (r < 0)
                return r;
        *seen = json_get_uint(*ret, "seq", *seen);
        progress = json_get(*ret, "progress");
        if (progress)
                job_progress(j, json_get_uint(progress, "done", 0), json_get_uint(progress, "total", 0));
        return str_eq(json_get_string(*ret, "status"), "running");
}

int far_import_wait(Job *j, const FarImport *f, char **ret_volid, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *status = NULL;
        const char *end, *volid;
        bool is_stopped = false;
        uint64_t seen = 0;
        int r;

        do {
                json_object_put(TAKE(status));
                r = next_status(j, f, &seen, &status, &why);
                if (r == -ECANCELED && !is_stopped) {
                        is_stopped = true;
                        stop_task(j, f);
                        r = 1;
                }
        } while (r > 0);
        if (r == -ECANCELED)
                return error_set(err, r, "%s", why.text);
        if (r < 0)
                return error_set(err, -EIO,
                                 "node '%s' was lost while it imported '%s': %s; check the task on that node", f->node,
                                 f->upid, why.text);
        end = json_get_string(status, "exitstatus");
        volid = json_get_string(status, "result");
        if (!str_eq(end, "OK") || !volid)
                return error_set(err, is_stopped ? -ECANCELED : -EIO, "node '%s': %s", f->node,
                                 end ? end : "the import ended without a status");
        *ret_volid = strdup(volid);
        return *ret_volid ? 0 : error_set(err, -ENOMEM, "out of memory");
}
