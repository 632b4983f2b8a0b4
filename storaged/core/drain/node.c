/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A volume is moved by the node that uses it. These calls reach that node, which may be this one. */
#include <inttypes.h>

#include "cluster/membership.h"
#include "core/drain/parts.h"
#include "core/guest/guard.h"
#include "core/nodes/everywhere.h"
#include "core/volume/volume.h"

#define STOP_POLL_USEC (100 * USEC_PER_MSEC)

static bool is_here(const Job *j, json_object *o)
{
        return str_eq(json_get_string(o, "node"), job_get_core(j)->node);
}

bool drain_is_unreachable(const Core *c, const char *node, int code)
{
        const Member *m = membership_find(c->members, node);

        return m && !m->is_local && (!m->is_online || code == -ETIMEDOUT || code == -EHOSTDOWN || code == -EAGAIN);
}

/* `path` includes the query. */
static int ask(Job *j, const char *node, const char *user, const char *method, const StrBuf *path, json_object **ret,
               struct storaged_error *err)
{
        const char *nodes[] = { node, NULL };
        EverywhereCall call = { .nodes = nodes, .method = method, .path = path->data, .user = user };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        if (drain_is_unreachable(job_get_core(j), node, 0))
                return error_set(err, -EHOSTDOWN, "node '%s' is offline", node);
        r = strbuf_error(path) < 0 ? error_set(err, -ENOMEM, "out of memory") : job_ask(j, &call, &answers, err);
        if (r >= 0 && ret)
                *ret = json_object_get(answers.items[0].data);
        return r;
}

/* --- volumes */

int drain_list(Job *j, const Drain *d, const char *node, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        if (str_eq(node, job_get_core(j)->node))
                return job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = d->storage }, ret, err);
        strbuf_addf(&path, "/storage/%s/content", d->storage);
        return ask(j, node, NULL, "GET", &path, ret, err); /* as root, who sees all volumes */
}

static void add_volume_path(StrBuf *path, const Drain *d, json_object *item)
{
        strbuf_addf(path, "/storage/%s/content/", d->storage);
        everywhere_encode(path, json_get_string(item, "volid"));
}

static void add_move_path(StrBuf *path, const Drain *d, json_object *item, const MoveSpec *spec)
{
        add_volume_path(path, d, item);
        strbuf_addf(path, "/move?drop-snapshots=%d", spec->drop_snapshots);
        everywhere_add_param(path, "target-storage", spec->storage);
}

static int plan_here(Job *j, const Drain *d, MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        spec->guests = &d->survey->guests;
        return job_move_survey(j, d->storage, d->survey, err) ?: job_move_plan(j, spec, ret, err);
}

static int plan_there(Job *j, const Drain *d, json_object *item, const MoveSpec *spec, json_object **ret,
                      struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, plain = STRBUF_INIT;
        const char *node = json_get_string(item, "node");
        int r;

        add_move_path(&plain, d, item, spec);
        add_move_path(&path, d, item, spec);
        strbuf_addf(&path, "&round=%s-%" PRIu64, job_get_core(j)->node, d->round);
        r = ask(j, node, d->user, "GET", &path, ret, err);
        return r == -EINVAL ? ask(j, node, d->user, "GET", &plain, ret, err) : r; /* 0.2.0 has no such parameter */
}

int drain_try_move(Job *j, const Drain *d, json_object *item, const char *target, json_object **ret,
                   struct storaged_error *err)
{
        const char *volumes[] = { json_get_string(item, "volid"), NULL };
        MoveSpec spec = { .volumes = volumes,
                          .storage = target,
                          .user = d->user,
                          .drop_snapshots = drain_wants(d, "drop_snapshots") };
        AUTO_JSON *rows = NULL;
        int r = is_here(j, item) ? plan_here(j, d, &spec, &rows, err) : plan_there(j, d, item, &spec, &rows, err);

        if (r < 0)
                return r;
        if (!json_get_string(json_get_row(rows, 0), "storage"))
                return error_set(err, -EPROTO, "node '%s' has no plan for a move to '%s'",
                                 json_get_string(item, "node"), target);
        *ret = json_object_get(json_get_row(rows, 0));
        return 0;
}

static int start_here(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "starting to move %s", spec->volumes[0]);

        if (!call)
                return err->code;
        move_begin(job_get_core(j), spec, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, ret, err);
}

int drain_start_move(Job *j, const Drain *d, json_object *item, uint64_t kib, struct storaged_error *err)
{
        const char *volumes[] = { json_get_string(item, "volid"), NULL }, *node = json_get_string(item, "node");
        MoveSpec spec = { .volumes = volumes,
                          .storage = json_get_string(item, "target"),
                          .user = d->user,
                          .has_bwlimit = kib > 0 || limit_get_requested(d->limit) == 0, /* 0 means: do not yield */
                          .bwlimit = kib,
                          .delete_source = true,
                          .drop_snapshots = drain_wants(d, "drop_snapshots") };
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO_JSON *upid = NULL;
        int r;

        add_move_path(&path, d, item, &spec);
        strbuf_adds(&path, "&delete=1");
        if (spec.has_bwlimit)
                strbuf_addf(&path, "&bwlimit=%" PRIu64, kib);
        r = is_here(j, item) ? start_here(j, &spec, &upid, err) : ask(j, node, d->user, "POST", &path, &upid, err);
        if (r < 0)
                return r;
        if (!json_object_is_type(upid, json_type_string))
                return error_set(err, -EPROTO, "node '%s' did not start a task", node);
        return json_add(item, "upid", TAKE(upid)) < 0 ? error_set(err, -ENOMEM, "out of memory") : 0;
}

int drain_delete_old(Job *j, const Drain *d, json_object *item, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        if (is_here(j, item))
                return job_move_delete_old(j, json_get_string(item, "volid"), err);
        /* Unlike job_move_delete_old(), a plain DELETE only warns of a stopped guest. */
        if (job_guard(j, json_get_string(item, "volid"), json_get_string(item, "node"), GUARD_DISCARD, err) < 0)
                return err->code;
        add_volume_path(&path, d, item);
        strbuf_adds(&path, "?sync=1");
        return ask(j, json_get_string(item, "node"), d->user, "DELETE", &path, NULL, err);
}

/* --- tasks */

static int ask_task(Job *j, json_object *task, const char *user, const char *method, const char *more,
                    json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        strbuf_adds(&path, "/tasks/");
        everywhere_encode(&path, json_get_string(task, "upid"));
        strbuf_adds(&path, more);
        return ask(j, json_get_string(task, "node"), user, method, &path, ret, err);
}

int drain_task_status(Job *j, json_object *task, json_object **ret, struct storaged_error *err)
{
        if (is_here(j, task))
                return task_store_status(job_get_core(j)->tasks, json_get_string(task, "upid"), ret, err);
        return ask_task(j, task, NULL, "GET", "/status", ret, err);
}

int drain_task_limit(Job *j, const Drain *d, json_object *task, uint64_t kib, struct storaged_error *err)
{
        char query[40];

        if (is_here(j, task))
                return task_store_request_bwlimit(job_get_core(j)->tasks, json_get_string(task, "upid"), d->user, kib,
                                                  &kib, err);
        (void) snprintf(query, sizeof(query), "?bwlimit=%" PRIu64, kib);
        return ask_task(j, task, d->user, "PUT", query, NULL, err);
}

void drain_task_stop(Job *j, json_object *task)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = is_here(j, task) ? task_store_stop(job_get_core(j)->tasks, json_get_string(task, "upid"), &why)
                                 : ask_task(j, task, NULL, "DELETE", "", NULL, &why);

        while (r >= 0) {
                AUTO_JSON *status = NULL;

                r = drain_task_status(j, task, &status, &why);
                if (r >= 0 && !str_eq(json_get_string(status, "status"), "running"))
                        return;
                if (r >= 0)
                        r = job_sleep(j, STOP_POLL_USEC, &why);
        }
        job_log(j, "task %s may still be running: %s", json_get_string(task, "upid"), why.text);
}
