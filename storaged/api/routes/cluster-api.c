/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Questions about all nodes: their storages, and whether they reach the same ones. */
#include <errno.h>

#include "access/access.h"
#include "api/details.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "api/visible.h"
#include "core/config/cluster-file.h"
#include "core/storage/dry-run.h"
#include "core/storage/identity.h"
#include "core/storage/overview.h"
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

static int run_identify(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        IdentityCall call = { .mark = "none" };

        PARAMS_DECODE(&r->params, r->route->params, IdentityCall, &call);
        return job_identify(j, &call, ret, err);
}

static int run_trial(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        DryRunCall call = { 0 };

        PARAMS_DECODE(&r->params, r->route->params, DryRunCall, &call);
        return job_dry_run_here(j, &call, ret, err);
}

/* The body was already passed to the export or import. */
static void stream_end(Request *r)
{
        request_reply(r, NULL);
}

static const char *const marks[] = { "none", "write", "look", "remove", NULL };

static const ParamSpec problem_params[] = { AFFECTS_PARAM, { 0 } };

static const ParamSpec identity_params[] = {
        OPTION(IdentityCall, storage, "storage", PARAM_STRING, "Storage id.", .flags = PARAM_REQUIRED,
               .max_length = 255),
        OPTION(IdentityCall, text, "config", PARAM_STRING,
               "Section of storage.cfg that defines it; default: the cluster's.", .flags = PARAM_MULTILINE,
               .max_length = 65536),
        OPTION(IdentityCall, mark, "mark", PARAM_ENUM, "Write a mark to the storage, look for one, or remove it.",
               .values = marks),
        OPTION(IdentityCall, name, "name", PARAM_STRING, "Name of the mark: 32 hexadecimal digits.", .max_length = 32),
        OPTION(IdentityCall, is_used, "use", PARAM_BOOLEAN,
               "Activate a storage that is about to be added, if it has to be mounted."),
        OPTION(IdentityCall, is_undone, "undo", PARAM_BOOLEAN,
               "With mark=remove: deactivate the storage, because it was not added."),
        { 0 },
};

static const ParamSpec trial_params[] = {
        OPTION(DryRunCall, storage, "storage", PARAM_STRING, "Storage id.", .flags = PARAM_REQUIRED, .max_length = 255),
        OPTION(DryRunCall, section, "config", PARAM_STRING, "Section of storage.cfg that would define it.",
               .flags = PARAM_REQUIRED | PARAM_MULTILINE, .max_length = 65536),
        OPTION(DryRunCall, secrets, "secrets", PARAM_STRING, "Its secrets, as a JSON object.", .flags = PARAM_REQUIRED,
               .max_length = 262144),
        OPTION(DryRunCall, mark, "mark", PARAM_ENUM, "Write a mark to the storage, look for one, or remove it.",
               .flags = PARAM_REQUIRED, .values = marks),
        OPTION(DryRunCall, name, "name", PARAM_STRING, "Name of the mark: 32 hexadecimal digits.",
               .flags = PARAM_REQUIRED, .max_length = 32),
        { 0 },
};

const Route cluster_routes[] = {
        { "GET", "/cluster/storages", problem_params, .permission = PERMIT_FILTERED,
          .description = "State of the storages on all nodes, with the age of the information.",
          .handler = list_storages },
        { "POST", "/nodes/{node}/stream/{token}", .flags = ROUTE_SINK, .permission = PERMIT_NODES,
          .description = "Data of an export or import whose other end is on this node.", .handler = stream_end },
        { "POST", "/nodes/{node}/identity", identity_params, .permission = PERMIT_NODES,
          .description = "Identity of what a storage reaches from this node.",
          .job = { "identify", "{storage}", run_identify } },
        { "POST", "/nodes/{node}/trial", trial_params, .permission = PERMIT_NODES,
          .description = "This node's part of the dry run of adding a storage.",
          .job = { "try", "{storage}", run_trial } },
        { 0 },
};
