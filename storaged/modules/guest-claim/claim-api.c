/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The routes by which nodes request volumes from each other (modules/guest-claim/claim.h), and the routes for shared
 * disks.
 */
#include <errno.h>

#include "api/routes/volume-api.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/volume/state.h"
#include "modules/guest-claim/claim.h"
#include "wire/json-literal.h"
#include "wire/json.h"

static void claim(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *args = json_empty_object();
        ClaimOptions options = { .kind = (enum claim_kind) r->route->op,
                                 .peer = request_get(r, "target"),
                                 .if_lapsed = params_get_bool(&r->params, "if-lapsed", false) };
        VolumeCall call = { .storage = request_get(r, "storage"),
                            .volname = request_get_volname(r, &err),
                            .args = args,
                            .user = r->user };

        if (!call.volname)
                request_fail(r, -EINVAL, &err);
        else
                claim_call(r->core, &call, &options, request_on_reply, r);
}

static int list_shared(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(job_claim_list_shared(j, request_get(r, "storage"), ret, err));
        request_on_volumes(r, &(Reply) { .data = *ret }, NULL);
        return 0;
}

static int find_holder(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO(freep) char *volid = NULL;
        const char *volname = request_get_volname(r, err);
        const Member *holder;

        if (!volname)
                return -EINVAL;
        volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        TRY(job_read_lease(j, volid, &v, err));
        holder = membership_find(job_get_core(j)->members, volume_get_holder(v) ?: "");
        *ret = json_empty_object();
        if (volume_get_target(v))
                return 0;
        if (holder && holder->is_online && !holder->is_local)
                JSON_SET(*ret, J_STRING("node", holder->name));
        return 0;
}

static const ParamSpec volume_params[] = { VOLUME_PARAM, { 0 } };
static const ParamSpec release_params[] = {
        VOLUME_PARAM,
        { .name = "if-lapsed",
          .type = PARAM_BOOLEAN,
          .description = "Only if the node has rebooted since it activated the volume." },
        { 0 },
};
static const ParamSpec handoff_params[] = {
        VOLUME_PARAM,
        { .name = "target",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 63,
          .description = "Target node." },
        { 0 },
};

#define BASE "/nodes/{node}/storage/{storage}"
#define ROW(name, table, kind, what)                                           \
        { "POST",                                                              \
          BASE name,                                                           \
          table,                                                               \
          .op = kind,                                                          \
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE), \
          .description = what,                                                 \
          .handler = claim }

const Route claim_routes[] = {
        ROW("/release", release_params, CLAIM_RELEASE,
            "Deactivates the volume, unless a guest or process on this node needs it."),
        ROW("/handoff", handoff_params, CLAIM_HANDOFF,
            "Prepares a migration, after clearing what earlier ones have left behind."),
        ROW("/prepare-rollback", volume_params, CLAIM_PREPARE_ROLLBACK,
            "Clears unused leases, and fails if a task or another node would prevent a rollback."),
        ROW("/share", volume_params, CLAIM_SHARE,
            "Lets guests on several nodes use the volume at once, without a lease."),
        ROW("/unshare", volume_params, CLAIM_UNSHARE, "Limits the volume to one node again."),
        { "GET", BASE "/holder", volume_params, .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_AUDIT),
          .description = "The other online node that alone has the volume active, if any. Changes must be sent there.",
          .job = { "holder", "", find_holder } },
        { "GET", BASE "/shared-disks", .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_AUDIT),
          .description = "The volumes that take no lease, because guests share them.",
          .job = { "list", "shared disks", list_shared } },
        { 0 },
};
