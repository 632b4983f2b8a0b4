/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Questions about all nodes: their storages, whether they reach the same ones, the doctor. */
#include <errno.h>

#include "access/access.h"
#include "api/details.h"
#include "api/request.h"
#include "api/route.h"
#include "api/visible.h"
#include "core/config/cluster-file.h"
#include "core/problem/doctor.h"
#include "core/storage/dry-run.h"
#include "core/storage/identity.h"
#include "core/storage/overview.h"
#include "modules/health/doctor/problem-views.h"
#include "wire/json.h"

static void on_storages(void *request, const Reply *reply, const struct storaged_error *err)
{
        AUTO_JSON *rows = err ? NULL : visible_storages(request, reply->data);

        if (rows)
                request_on_problems(request, &(Reply) { .data = rows }, NULL);
        else
                request_fail(request, -ENOMEM, err);
}

static void list_storages(Request *r)
{
        overview_query(r->core, on_storages, r);
}

static void list_conflicts(Request *r)
{
        request_reply_take(r, conflicts_to_json(&r->core->paths));
}

static void tell_identity(Request *r)
{
        IdentityCall call = { .storage = request_get(r, "storage"),
                              .text = request_get(r, "config"),
                              .mark = request_get(r, "mark") ? request_get(r, "mark") : "none",
                              .name = request_get(r, "name"),
                              .is_used = params_get_bool(&r->params, "use", false),
                              .is_undone = params_get_bool(&r->params, "undo", false) };

        identity_tell(r->core, &call, request_on_reply, r);
}

static void try_storage(Request *r)
{
        DryRunCall call = { .storage = request_get(r, "storage"),
                            .section = request_get(r, "config"),
                            .secrets = request_get(r, "secrets"),
                            .mark = request_get(r, "mark"),
                            .name = request_get(r, "name") };

        dry_run_here(r->core, &call, request_on_reply, r);
}

static void examine_node(Request *r)
{
        cluster_files_check(r->core);
        (params_get_bool(&r->params, "shared", true) ? doctor_run : doctor_run_own)(r->core, request_on_problems, r);
}

static void examine_cluster(Request *r)
{
        cluster_files_check(r->core);
        doctor_run_all(r->core, request_on_problems, r);
}

static void on_problems(void *request, const Reply *reply, const struct storaged_error *err)
{
        const Request *r = request;
        /* The route of a node has checked that itself. */
        bool is_auditor = request_get(r, "node") || access_may(r->core, r->user, PRIV_SYS_AUDIT, "/", NULL);
        AUTO_JSON *rows = err ? NULL : visible_problems(r, reply->data, is_auditor);

        if (rows)
                request_on_problems(request, &(Reply) { .data = rows }, NULL);
        else
                request_fail(request, -ENOMEM, err);
}

static void list_node_problems(Request *r)
{
        problems_query(r->core, on_problems, r);
}

static void list_problems(Request *r)
{
        problems_query_all(r->core, on_problems, r);
}

static void check_upgrade(Request *r)
{
        doctor_run_upgrade(r->core, request_on_reply, r);
}

static void tell_clock(Request *r)
{
        request_reply_take(r, doctor_clock_to_json());
}

/* The body was already passed to the export or import. */
static void stream_end(Request *r)
{
        request_reply(r, NULL);
}

static const char *const marks[] = { "none", "write", "look", "remove", NULL };

static const ParamSpec problem_params[] = { AFFECTS_PARAM, { 0 } };

static const ParamSpec doctor_params[] = {
        AFFECTS_PARAM,
        { .name = "shared",
          .type = PARAM_BOOLEAN,
          .description = "Examine the records that all nodes share, too. Default: 1." },
        { 0 },
};

static const ParamSpec identity_params[] = {
        { .name = "storage", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Storage id." },
        { .name = "config",
          .flags = PARAM_MULTILINE,
          .max_length = 65536,
          .description = "Section of storage.cfg that defines it; default: the cluster's." },
        { .name = "mark",
          .type = PARAM_ENUM,
          .values = marks,
          .description = "Write a mark to the storage, look for one, or remove it." },
        { .name = "name", .max_length = 32, .description = "Name of the mark: 32 hexadecimal digits." },
        { .name = "use",
          .type = PARAM_BOOLEAN,
          .description = "Activate a storage that is about to be added, if it has to be mounted." },
        { .name = "undo",
          .type = PARAM_BOOLEAN,
          .description = "With mark=remove: deactivate the storage, because it was not added." },
        { 0 },
};

static const ParamSpec trial_params[] = {
        { .name = "storage", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Storage id." },
        { .name = "config",
          .flags = PARAM_REQUIRED | PARAM_MULTILINE,
          .max_length = 65536,
          .description = "Section of storage.cfg that would define it." },
        { .name = "secrets",
          .flags = PARAM_REQUIRED,
          .max_length = 262144,
          .description = "Its secrets, as a JSON object." },
        { .name = "mark",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = marks,
          .description = "Write a mark to the storage, look for one, or remove it." },
        { .name = "name",
          .flags = PARAM_REQUIRED,
          .max_length = 32,
          .description = "Name of the mark: 32 hexadecimal digits." },
        { 0 },
};

const Route cluster_routes[] = {
        { "GET", "/cluster/storages", problem_params, .permission = PERMIT_FILTERED,
          .description = "State of the storages on all nodes, with the age of the information.",
          .handler = list_storages },
        { "GET", "/cluster/conflicts", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Conflicts: files that this node's cluster file system has set aside, because the majority "
                         "had different versions.",
          .handler = list_conflicts },
        { "GET", "/cluster/doctor", problem_params, .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Problems of all nodes, and differences between them.", .handler = examine_cluster },
        { "GET", "/cluster/problems", problem_params, .permission = PERMIT_FILTERED,
          .description = "Problems that the nodes know of, without an examination.", .handler = list_problems },
        { "GET", "/nodes/{node}/problems", problem_params, .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Problems that this node knows of, without an examination.", .handler = list_node_problems },
        { "GET", "/cluster/upgrade-check", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Whether this node may restart its daemons now: not if there is a warning or an error.",
          .handler = check_upgrade },
        { "GET", "/nodes/{node}/doctor", doctor_params, .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Problems of this node, and what to do.", .handler = examine_node },
        { "GET", "/nodes/{node}/clock", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Time and version of the node, for comparisons.", .handler = tell_clock },
        { "POST", "/nodes/{node}/stream/{token}", .flags = ROUTE_SINK, .permission = PERMIT_NODES,
          .description = "Data of an export or import whose other end is on this node.", .handler = stream_end },
        { "POST", "/nodes/{node}/identity", identity_params, .permission = PERMIT_NODES,
          .description = "Identity of what a storage reaches from this node.", .handler = tell_identity },
        { "POST", "/nodes/{node}/trial", trial_params, .permission = PERMIT_NODES,
          .description = "This node's part of the dry run of adding a storage.", .handler = try_storage },
        { 0 },
};
