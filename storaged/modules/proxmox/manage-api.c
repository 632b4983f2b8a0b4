/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The route /storage/{storage}/managed controls whether Proxmox VE uses a storage through storaged. The route
 * /nodes/{node}/pve reports the state of a node's Proxmox VE plugin.
 */
#include "access/access.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "core/storage/consent.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/manage.h"

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_manage_query(j, request_get(r, "storage"), ret, err);
}

static int run_change(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        ManageCall call = { .storage = request_get(r, "storage"),
                            .user = r->user,
                            .is_managed = str_eq(r->route->method, "PUT") };

        PARAMS_DECODE(&r->params, r->route->params, ManageCall, &call);
        return job_manage_run(j, &call, ret, err);
}

static int run_reconcile(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *storage = request_get(r, "storage");
        const bool is_dry_run = params_get_bool(&r->params, "dry-run", false);

        if (params_get_bool(&r->params, "check", false))
                return job_manage_check_here(j, storage, ret, err);
        if (!is_dry_run)
                consent_notify(job_get_core(j));
        return job_manage_reconcile_here(j, storage, params_get_bool(&r->params, "managed", false), is_dry_run, ret,
                                         err);
}

static int run_show_plugin(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_pve_probe(j, ret, err);
}

/* Requires Datastore.Allocate on the storage itself, because its ACL may remove a right that is granted on /storage. */
static int permit_storage(const Request *r, struct storaged_error *err)
{
        return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", request_get(r, "storage"), err);
}

static const ParamSpec manage_params[] = {
        OPTION(ManageCall, is_forced, "force", PARAM_BOOLEAN, "Pass over nodes that are offline."),
        OPTION(ManageCall, is_dry_run, "dry-run", PARAM_BOOLEAN, "Only check it, and say what would change."),
        { 0 },
};
static const ParamSpec unmanage_params[] = {
        OPTION(ManageCall, is_forced, "force", PARAM_BOOLEAN,
               "Even if Proxmox VE alone can't use all disks, such as thin disks or linked clones."),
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
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "With managed: only say what would be done." },
        { 0 },
};

#define PATH "/storage/{storage}/managed"
#define ADMIN PERMIT_AND("/storage", PRIV_DATASTORE_ALLOCATE, permit_storage, "also on the storage")

const Route manage_routes[] = {
        { "GET", PATH, .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "Whether Proxmox VE asks storaged for this storage.",
          .job = { "managed", "{storage}", run_show } },
        { "PUT", PATH, manage_params, .permission = ADMIN,
          .description = "Makes Proxmox VE ask storaged, and takes the leases of running guests.",
          .job = { "manage", "{storage}", run_change } },
        { "DELETE", PATH, unmanage_params, .permission = ADMIN,
          .description = "Leaves the storage to Proxmox VE's own code, and drops its leases.",
          .job = { "unmanage", "{storage}", run_change } },
        { "POST", "/nodes/{node}" PATH, reconcile_params, .permission = PERMIT_NODES,
          .description = "Takes or drops this node's leases after such a change.",
          .job = { "settle", "{storage}", run_reconcile } },
        { "GET", "/nodes/{node}/pve", .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Whether the node runs Proxmox VE, and that has loaded storaged's plugin.",
          .job = { "pve-check", NULL, run_show_plugin } },
        { 0 },
};
