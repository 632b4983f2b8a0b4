/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /nodes/{node}/tasks: lists, shows and stops tasks. */
#include <errno.h>

#include "access/access.h"
#include "access/names.h"
#include "api/hidden.h"
#include "api/route.h"
#include "api/routes/volume-api.h"
#include "base/clock.h"
#include "base/parse.h"
#include "core/job/task.h"
#include "core/job/upid.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json.h"

static uint64_t get_uint(const Request *r, const char *name, uint64_t dflt)
{
        return (uint64_t) params_get_int(&r->params, name, (int64_t) dflt);
}

static bool is_visible(void *request, const char *owner)
{
        const Request *r = request;

        return access_may_see_task(r->core, r->user, r->core->node, owner);
}

static bool shows_row(void *request, json_object *row)
{
        return !hidden_prune(request, row);
}

static bool is_hidden(const Request *r)
{
        AUTO_JSON *status = NULL;

        if (!hidden_applies(r) || task_store_status(r->core->tasks, request_get(r, "upid"), &status, NULL) < 0)
                return false;
        json_object_object_del(status, "result"); /* it is shared with the task */
        return hidden_prune(r, status);
}

static int permit_task(const Request *r, struct storaged_error *err)
{
        Privileges needed = str_eq(r->route->method, "GET") ? PRIV_SYS_AUDIT : PRIV_SYS_MODIFY;
        Upid upid;

        if (upid_parse(request_get(r, "upid"), &upid) >= 0 && id_belongs_to(upid.user, r->user))
                return 0;
        if (access_require(r->core, r->user, needed, "/nodes", r->core->node, err) < 0)
                return -EACCES;
        return is_hidden(r)
                       ? error_set(err, -EACCES, MSG(PERMISSION_CHECK_FAILED, "Permission check failed: " HIDDEN_TEXT))
                       : 0;
}

static void list_tasks(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        TaskFilter filter = {
                .type = request_get(r, "typefilter"),
                .user = request_get(r, "userfilter"),
                .source = request_get(r, "source") ? request_get(r, "source") : "archive",
                .vmid = (uint32_t) get_uint(r, "vmid", 0),
                .only_errors = params_get_bool(&r->params, "errors", false),
                .outcomes = request_get(r, "statusfilter"),
                .since = get_uint(r, "since", 0),
                .until = get_uint(r, "until", 0),
                .start = get_uint(r, "start", 0),
                .limit = get_uint(r, "limit", 50),
                .is_visible = is_visible,
                .shows_row = hidden_applies(r) ? shows_row : NULL,
                .userdata = r,
        };
        json_object *rows = NULL;
        uint64_t total = 0;
        int n = task_store_list(r->core->tasks, &filter, &rows, &total, &err);

        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_list(r, rows, total);
}

static void get_task(Request *r)
{
        static const char *const names[] = { "log", "status", NULL };
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *status = NULL;
        int n = task_store_status(r->core->tasks, request_get(r, "upid"), &status, &err);

        (void) json_object_put(status);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_index(r, "name", names);
}

static void add_error(const Request *r, json_object *status, const struct storaged_error *error)
{
        struct storaged_error shown = *error;

        hidden_filter_error(r, 500, &shown);
        if (!str_eq(shown.text, error->text)) {
                JSON_SET(status, J_STRING("exitstatus", shown.text));
                json_object_object_del(status, "exitstatus_msg");
        }
        JSON_SET(status, J_INT("error-status", request_status_of(error->code)), J_TEXT("error-param", error->param),
                 J_VALUE("error-objects", error_objects_to_json(&shown)));
}

/* Also called when a wait ends, by a change or by its timeout. */
static void reply_status(void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Request *r = userdata;
        AUTO_JSON *status = NULL;
        int n = task_store_status(r->core->tasks, request_get(r, "upid"), &status, &err);

        const struct storaged_error *error = task_store_get_error(r->core->tasks, request_get(r, "upid"));
        if (n >= 0 && error)
                add_error(r, status, error);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_take(r, TAKE(status));
}

static void get_status(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        uint64_t wait = get_uint(r, "wait", 0);
        int n;

        if (wait == 0) {
                reply_status(r);
                return;
        }
        n = task_store_wait(r->core->tasks, request_get(r, "upid"), get_uint(r, "seen", 0), wait * USEC_PER_SEC,
                            reply_status, r, &err);
        if (n < 0)
                request_fail(r, n, &err);
}

typedef struct LogFile {
        const Request *hidden_from; /* or NULL */
        StrBuf text;
} LogFile;

static void add_line(void *file, uint64_t n, const char *line)
{
        LogFile *f = file;

        (void) n;
        strbuf_addf(&f->text, "%s\n", f->hidden_from && hidden_is_in_text(f->hidden_from, line) ? HIDDEN_TEXT : line);
}

static void download_log(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        LogFile f = { hidden_applies(r) ? r : NULL };
        uint64_t total = 0;
        int n = task_store_read_log(r->core->tasks, request_get(r, "upid"), get_uint(r, "start", 0),
                                    get_uint(r, "limit", 0), add_line, &f, &total, &err);

        if (n < 0 || strbuf_error(&f.text) < 0)
                request_fail(r, -ENOMEM, &err);
        else
                request_reply_log_file(r, f.text.data, f.text.len);
        strbuf_deinit(&f.text);
}

static void get_log(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        uint64_t total = 0;
        int n;

        if (params_get_bool(&r->params, "download", false)) {
                download_log(r);
                return;
        }
        jsonw_array_begin(&b);
        n = task_store_read_log(r->core->tasks, request_get(r, "upid"), get_uint(r, "start", 0),
                                get_uint(r, "limit", 50), task_write_line, &b, &total, &err);
        jsonw_array_end(&b);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_rows(r, &b, &total);
}

static void stop_task(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int n = task_store_stop(r->core->tasks, request_get(r, "upid"), &err);

        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply(r, NULL);
}

static void limit_task(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = json_object_new_object();
        uint64_t kib = get_uint(r, "bwlimit", 0);
        int n = task_store_request_bwlimit(r->core->tasks, request_get(r, "upid"), r->user, kib, &kib, &err);

        if (n >= 0)
                n = json_add_uint(answer, "bwlimit", kib);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply(r, answer);
}

static const char *const outcomes[] = { "ok", "error", "warning", "unknown", NULL };
static const char *const sources[] = { "archive", "active", "all", NULL };

#define NUMBER(key, what) { .name = key, .type = PARAM_INTEGER, .min = 0, .max = INT64_MAX, .description = what }

static const ParamSpec list_params[] = {
        NUMBER("start", "Number of tasks to skip."),
        NUMBER("limit", "Maximum number of tasks; 0: all. Default 50."),
        { .name = "errors", .type = PARAM_BOOLEAN, .description = "Only failed tasks." },
        { .name = "vmid", .type = PARAM_VMID, .description = "Only tasks of this guest." },
        { .name = "typefilter", .max_length = 63, .description = "Only tasks of this type." },
        { .name = "userfilter", .max_length = 255, .description = "Only tasks of users whose name contains this." },
        { .name = "source",
          .type = PARAM_ENUM,
          .values = sources,
          .description = "Running tasks, finished ones (archive, the default) or all." },
        { .name = "statusfilter",
          .type = PARAM_ENUM,
          .flags = PARAM_LIST,
          .values = outcomes,
          .description = "Only tasks that ended like this; unknown: still running." },
        NUMBER("since", "Started at or after this Unix time."),
        NUMBER("until", "Started at or before this Unix time."),
        { 0 },
};
static const ParamSpec status_params[] = {
        { .name = "wait",
          .type = PARAM_INTEGER,
          .min = 0,
          .max = 30,
          .description = "Seconds to wait for a status newer than `seen`." },
        NUMBER("seen", "`seq` of the last status received."),
        { 0 },
};
static const ParamSpec limit_params[] = {
        { .name = "bwlimit",
          .type = PARAM_INTEGER,
          .flags = PARAM_REQUIRED,
          .min = 0,
          .max = BWLIMIT_MAX,
          .description = "Bandwidth limit in KiB/s; 0: none." },
        { 0 },
};
static const ParamSpec log_params[] = {
        NUMBER("start", "Number of lines to skip."),
        NUMBER("limit", "Maximum number of lines; 0: all. Default 50."),
        { .name = "download", .type = PARAM_BOOLEAN, .description = "Send the log as a text file instead of JSON." },
        { 0 },
};

#define BASE "/nodes/{node}/tasks"
#define OWN PERMIT_IF(permit_task, "own tasks, or /nodes/{node}: Sys.Audit")

const Route task_routes[] = {
        { "GET", BASE, list_params, .permission = PERMIT_FILTERED, .description = "List tasks, newest first.",
          .handler = list_tasks },
        { "GET", BASE "/{upid}", .permission = OWN, .description = "List the paths below.", .handler = get_task },
        { "DELETE", BASE "/{upid}", .permission = PERMIT_IF(permit_task, "own tasks, or /nodes/{node}: Sys.Modify"),
          .description = "Stop a task.", .handler = stop_task },
        { "PUT", BASE "/{upid}", limit_params,
          .permission = PERMIT_IF(permit_task, "own tasks, or /nodes/{node}: Sys.Modify"),
          .description = "Change the bandwidth limit of a running task.", .handler = limit_task },
        { "GET", BASE "/{upid}/status", status_params, .flags = ROUTE_POLL, .permission = OWN,
          .description = "State of a task.", .handler = get_status },
        { "GET", BASE "/{upid}/log", log_params, .permission = OWN, .description = "Log of a task.",
          .handler = get_log },
        { 0 },
};
