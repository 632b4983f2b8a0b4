/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that list a node's thin disks, inflate them, and extend one for the duration of a job of Proxmox VE. */
#include "api/params-decode.h"
#include "api/routes/volume-api.h"
#include "base/alloc.h"
#include "modules/thin/guest-disks.h"
#include "modules/thin/inflate.h"
#include "modules/thin/temp-extension.h"

static int run_room(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *volname = request_get_volname(r, err);
        AUTO(freep) char *volid = NULL;

        if (!volname)
                return -EINVAL;
        volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        if (str_eq(r->route->method, "POST"))
                return job_temp_extension_begin(j, volid, ret, err);
        return job_temp_extension_end(j, volid, err);
}

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_thin_list_guest_disks(j, ret, err);
}

static int run_inflate(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        InflateCall call = { .storage = request_get(r, "storage"), .user = r->user };

        PARAMS_DECODE(&r->params, r->route->params, InflateCall, &call);
        if (request_get(r, "volume")) {
                call.volname = request_get_volname(r, err);
                if (!call.volname)
                        return -EINVAL;
        }
        return job_inflate_run(j, &call, ret, err);
}

static const ParamSpec volume_params[] = { VOLUME_PARAM, { 0 } };
static const ParamSpec inflate_params[] = {
        { .name = "volume", .complete = "volume", .description = "Only this volume. Default: all of the storage." },
        OPTION(InflateCall, is_dry_run, "dry-run", PARAM_BOOLEAN,
               "Only show the space that is needed, and the disks that can't be inflated."),
        OPTION(InflateCall, is_abort, "abort", PARAM_BOOLEAN, "Give up an unfinished inflation. The disk stays thin."),
        { 0 },
};

const Route thin_routes[] = {
        { "GET", "/nodes/{node}/thin-disks", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The thin disks of the node's running and stopped guests.",
          .job = { "thin-disks", NULL, run_list } },
        { "POST", "/nodes/{node}/storage/{storage}/inflate", inflate_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Turns thin disks into full-size ones in place. Their guests keep running.",
          .job = { "inflate", "{storage}", run_inflate } },
        { "POST", "/nodes/{node}/storage/{storage}/room", volume_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Lends room on a thin disk to the process that has activated it, until that ends.",
          .job = { "lend", "{storage}", run_room } },
        { "DELETE", "/nodes/{node}/storage/{storage}/room", volume_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Returns the unused part of that room at once.", .job = { "return", "{storage}", run_room } },
        { 0 },
};
