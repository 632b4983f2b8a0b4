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

static void call(Request *r, void (*fn)(Core *c, json_object *request, reply_fn reply, void *userdata))
{
        AUTO_JSON *request = params_to_args(&r->params, r->route->params);

        if (!request) {
                request_fail(r, -ENOMEM, NULL);
                return;
        }
        JSON_SET(request, J_STRING("storage", request_get(r, "storage")), J_STRING("user", r->user));
        fn(r->core, request, request_on_reply, r);
}

static void show(Request *r)
{
        call(r, drain_show);
}

static void begin(Request *r)
{
        call(r, drain_begin);
}

static void undo(Request *r)
{
        call(r, drain_undo);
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
          .description = "State of a drain, and its plan for the given or recorded targets.", .handler = show },
        { "POST", PATH, begin_params, .permission = ADMIN,
          .description = "Moves all volumes to other storages, then disables the storage.", .handler = begin },
        { "DELETE", PATH, .permission = ADMIN, .description = "Stops a drain, and enables the storage.",
          .handler = undo },
        { 0 },
};
