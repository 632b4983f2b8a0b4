/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements /nodes/{node}/storage/{storage}/drain, which empties a storage for maintenance, and returns it to service
 * afterwards.
 */
#include <errno.h>

#include "access/access.h"
#include "api/routes/volume-api.h"
#include "base/alloc.h"
#include "base/try.h"
#include "modules/drain/drain.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/* Returns a new request in the form that drain.h describes. */
static json_object *make_request(const Request *r)
{
        json_object *request = json_checked(params_to_args(&r->params, r->route->params));

        JSON_SET(request, J_STRING("storage", request_get(r, "storage")), J_STRING("user", r->user));
        return request;
}

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *request = make_request(r);

        return job_drain_show(j, request, ret, err);
}

static int run_drain(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *request = make_request(r);

        return job_drain_run(j, request, ret, err);
}

static int run_undo(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *request = make_request(r);

        (void) ret;
        return job_drain_undo(j, request, err);
}

/* Requires the privilege on the storage and on each target, because their ACLs may take away what /storage grants. */
static int permit_storages(const Request *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        strlist_append(&ids, request_get(r, "storage"));
        if (request_get(r, "to"))
                TRY(strlist_split(&ids, request_get(r, "to"), ",; "));
        VEC_EACH (id, &ids)
                TRY(access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", *id, err));
        return 0;
}

#define TO(required)                        \
        { .name = "to",                     \
          .flags = PARAM_LIST | (required), \
          .arg = "to",                      \
          .complete = "storage",            \
          .description = "Storages that get the volumes." }
#define DROP_SNAPSHOTS              \
        { .name = "drop-snapshots", \
          .type = PARAM_BOOLEAN,    \
          .arg = "drop_snapshots",  \
          .description = "Also move volumes whose snapshots no target can keep. Those snapshots are lost." }

static const ParamSpec show_params[] = { TO(0), DROP_SNAPSHOTS, { 0 } };
static const ParamSpec begin_params[] = {
        TO(PARAM_REQUIRED),
        { .name = "parallel",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = DRAIN_PARALLEL_MAX,
          .arg = "parallel",
          .description = "Number of moves at a time; they share the bandwidth limit. Default: 1." },
        { .name = "partial",
          .type = PARAM_BOOLEAN,
          .arg = "partial",
          .description = "Start even if some volumes can't move." },
        DROP_SNAPSHOTS,
        BWLIMIT_PARAM,
        { 0 },
};

#define PATH "/nodes/{node}/storage/{storage}/drain"
#define ADMIN PERMIT_AND("/storage", PRIV_DATASTORE_ALLOCATE, permit_storages, "also on the storage and its targets")

const Route drain_routes[] = {
        { "GET", PATH, show_params, .permission = ADMIN,
          .description = "State of a drain, and its plan for the given or recorded targets.",
          .job = { "plan", "{storage}", run_show } },
        { "POST", PATH, begin_params, .permission = ADMIN,
          .description = "Moves all volumes to other storages, then disables the storage.",
          .job = { "drain", "{storage}", run_drain } },
        { "DELETE", PATH, .permission = ADMIN, .description = "Stops a drain, and enables the storage.",
          .job = { "undrain", "{storage}", run_undo } },
        { 0 },
};
