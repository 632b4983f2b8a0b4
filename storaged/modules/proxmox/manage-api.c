/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The route /storage/{storage}/managed controls whether Proxmox VE uses a storage through storaged. The route
 * /nodes/{node}/pve reports the state of a node's Proxmox VE plugin.
 */
#include "access/access.h"
#include "api/request.h"
#include "api/route.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/manage.h"

static void show(Request *r)
{
        manage_query(r->core, request_get(r, "storage"), request_on_reply, r);
}

static void change(Request *r)
{
        ManageCall call = { .storage = request_get(r, "storage"),
                            .user = r->user,
                            .is_managed = str_eq(r->route->method, "PUT"),
                            .is_forced = params_get_bool(&r->params, "force", false) };

        manage_begin(r->core, &call, request_on_reply, r);
}

static void reconcile(Request *r)
{
        if (params_get_bool(&r->params, "check", false))
                manage_check_here(r->core, request_get(r, "storage"), request_on_reply, r);
        else
                manage_reconcile_here(r->core, request_get(r, "storage"), params_get_bool(&r->params, "managed", false),
                                      request_on_reply, r);
}

static void show_plugin(Request *r)
{
        pve_probe(r->core, request_on_reply, r);
}

/* Requires Datastore.Allocate on the storage itself, because its ACL may remove a right that is granted on /storage. */
static int permit_storage(const Request *r, struct storaged_error *err)
{
        return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", request_get(r, "storage"), err);
}

static const ParamSpec manage_params[] = {
        { .name = "force", .type = PARAM_BOOLEAN, .description = "Pass over nodes that are offline." },
        { 0 },
};
static const ParamSpec unmanage_params[] = {
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .description = "Even if guests with thin disks can then no longer start." },
        { 0 },
};
static const ParamSpec reconcile_params[] = {
        { .name = "managed",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_REQUIRED,
          .description = "The storage's new state." },
        { .name = "check",
          .type = PARAM_BOOLEAN,
          .description = "Change nothing; report the guests' volumes that can't be activated." },
        { 0 },
};

#define PATH "/storage/{storage}/managed"
#define ADMIN PERMIT_AND("/storage", PRIV_DATASTORE_ALLOCATE, permit_storage, "also on the storage")

const Route manage_routes[] = {
        { "GET", PATH, .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "Whether Proxmox VE asks storaged for this storage.", .handler = show },
        { "PUT", PATH, manage_params, .permission = ADMIN,
          .description = "Makes Proxmox VE ask storaged, and takes the leases of running guests.", .handler = change },
        { "DELETE", PATH, unmanage_params, .permission = ADMIN,
          .description = "Leaves the storage to Proxmox VE's own code, and drops its leases.", .handler = change },
        { "POST", "/nodes/{node}" PATH, reconcile_params, .permission = PERMIT_NODES,
          .description = "Takes or drops this node's leases after such a change.", .handler = reconcile },
        { "GET", "/nodes/{node}/pve", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Whether the node runs Proxmox VE, and that has loaded storaged's plugin.",
          .handler = show_plugin },
        { 0 },
};
