/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes by which Proxmox VE has a thin disk extended for the duration of one of its jobs. */
#include "api/routes/volume-api.h"
#include "modules/thin/temp-extension.h"

static void room(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *storage = request_get(r, "storage"), *volname = request_get_volname(r, &err);

        if (!volname)
                request_fail(r, -EINVAL, &err);
        else if (str_eq(r->route->method, "POST"))
                temp_extension_begin(r->core, storage, volname, request_on_reply, r);
        else
                temp_extension_end(r->core, storage, volname, request_on_reply, r);
}

static const ParamSpec volume_params[] = { VOLUME_PARAM, { 0 } };

const Route thin_routes[] = {
        { "POST", "/nodes/{node}/storage/{storage}/room", volume_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Lends room on a thin disk to the process that has activated it, until that ends.",
          .handler = room },
        { "DELETE", "/nodes/{node}/storage/{storage}/room", volume_params,
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description = "Returns the unused part of that room at once.", .handler = room },
        { 0 },
};
