/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes by which Proxmox VE has a thin disk extended for the duration of one of its jobs. */
#include "api/routes/volume-api.h"
#include "base/alloc.h"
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

static const ParamSpec volume_params[] = { VOLUME_PARAM, { 0 } };

const Route thin_routes[] = {
        { "POST", "/nodes/{node}/storage/{storage}/room", volume_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Lends room on a thin disk to the process that has activated it, until that ends.",
          .job = { "lend", "{storage}", run_room } },
        { "DELETE", "/nodes/{node}/storage/{storage}/room", volume_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Returns the unused part of that room at once.", .job = { "return", "{storage}", run_room } },
        { 0 },
};
