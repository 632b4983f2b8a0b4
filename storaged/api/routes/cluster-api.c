/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Questions about all nodes: their storages, and whether they reach the same ones. */
#include <errno.h>

#include "access/access.h"
#include "api/details.h"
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

/* The body was already passed to the export or import. */
static void stream_end(Request *r)
{
        request_reply(r, NULL);
}

static const char *const marks[] = { "none", "write", "look", "remove", NULL };

static const ParamSpec problem_params[] = { AFFECTS_PARAM, { 0 } };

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
        { "POST", "/nodes/{node}/stream/{token}", .flags = ROUTE_SINK, .permission = PERMIT_NODES,
          .description = "Data of an export or import whose other end is on this node.", .handler = stream_end },
        { "POST", "/nodes/{node}/identity", identity_params, .permission = PERMIT_NODES,
          .description = "Identity of what a storage reaches from this node.", .handler = tell_identity },
        { "POST", "/nodes/{node}/trial", trial_params, .permission = PERMIT_NODES,
          .description = "This node's part of the dry run of adding a storage.", .handler = try_storage },
        { 0 },
};
