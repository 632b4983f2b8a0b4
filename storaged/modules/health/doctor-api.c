/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes for the doctor, the list of problems, a storage's health, and unfinished work. */
#include "access/access.h"
#include "api/details.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/cluster-file.h"
#include "core/config/foreign.h"
#include "core/problem/cluster-problems.h"
#include "modules/health/doctor/examination.h"
#include "modules/health/doctor/problem-views.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/message-codes.h"

static void list_conflicts(Request *r)
{
        request_reply_take(r, conflicts_to_json(&r->core->paths));
}

static void examine_node(Request *r)
{
        cluster_files_check(r->core);
        (params_get_bool(&r->params, "shared", true) ? doctor_run : doctor_run_own)(r->core, request_on_problems, r);
}

static int examine_cluster(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;

        cluster_files_check(r->core);
        TRY(job_examine_cluster(j, &rows, err));
        return job_add_affected_guests(j, r, rows, ret, err);
}

static void on_problems(void *request, const Reply *reply, const struct storaged_error *err)
{
        const Request *r = request;
        bool is_auditor = access_may(r->core, r->user, PRIV_SYS_AUDIT, "/", NULL);
        AUTO_JSON *rows = err ? NULL : visible_problems(r, reply->data, is_auditor);

        if (rows)
                request_on_problems(request, &(Reply) { .data = rows }, NULL);
        else
                request_fail(request, -ENOMEM, err);
}

static int list_node_problems(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *all = NULL, *rows = NULL;

        TRY(job_list_problems(j, &all, err));
        rows = visible_problems(r, all, true); /* the route requires Sys.Audit */
        if (!rows)
                return error_oom(err);
        return job_add_affected_guests(j, r, rows, ret, err);
}

static void list_problems(Request *r)
{
        problems_query_all(r->core, on_problems, r);
}

static int check_upgrade(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_check_upgrade(j, ret, err);
}

static void tell_clock(Request *r)
{
        request_reply_take(r, doctor_clock_to_json());
}

static int get_health(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const StorageConfig *s = config_find(r->core->config, request_get(r, "storage"));
        json_object *row;

        if (!s || !storage_is_foreign(r->core->schema, s))
                return job_storage_health(j, request_get(r, "storage"), ret, err);
        *ret = json_array();
        row = json_push_object(*ret);
        JSON_SET(row, J_STRING("severity", "info"), J_STRING("code", "SERVED_BY_PVE"));
        alloc_check(message_code_add(row, "summary", FOREIGN_REASON) >= 0);
        JSON_SET(row, J_BOOL01("repairable", false));
        return 0;
}

static int list_work(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_list_work(j, !request_get(r, "node"), ret, err);
}

static const ParamSpec problem_params[] = { AFFECTS_PARAM, { 0 } };

static const ParamSpec doctor_params[] = {
        AFFECTS_PARAM,
        { .name = "shared",
          .type = PARAM_BOOLEAN,
          .description = "Examine the records that all nodes share, too. Default: 1." },
        { 0 },
};

const Route doctor_routes[] = {
        { "GET", "/cluster/conflicts", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Conflicts: files that this node's cluster file system has set aside, because the majority "
                         "had different versions.",
          .handler = list_conflicts },
        { "GET", "/nodes/{node}/doctor", doctor_params, .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Problems of this node, and what to do.", .handler = examine_node },
        { "GET", "/cluster/doctor", problem_params, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Problems of all nodes, and differences between them.",
          .job = { "doctor", NULL, examine_cluster } },
        { "GET", "/nodes/{node}/problems", problem_params, .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Problems that this node knows of, without an examination.",
          .job = { "list", "problems", list_node_problems } },
        { "GET", "/cluster/problems", problem_params, .permission = PERMIT_FILTERED,
          .description = "Problems that the nodes know of, without an examination.", .handler = list_problems },
        { "GET", "/cluster/upgrade-check", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Whether this node may restart its daemons now: not if there is a warning or an error.",
          .job = { "doctor", NULL, check_upgrade } },
        { "GET", "/nodes/{node}/clock", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Time and version of the node, for comparisons.", .handler = tell_clock },
        { "GET", "/nodes/{node}/storage/{storage}/health",
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_AUDIT),
          .description = "What is wrong with the storage, and what to do.",
          .job = { "health", "{storage}", get_health } },
        { "GET", "/cluster/work", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Unfinished work of all nodes, and the commands that continue or undo it.",
          .job = { "list", "work", list_work } },
        { "GET", "/nodes/{node}/work", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Unfinished work whose journals are on this node.", .job = { "list", "work", list_work } },
        { 0 },
};
