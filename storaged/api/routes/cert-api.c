/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The certificate of the HTTPS port, with the routes and fields of Proxmox VE. */
#include <errno.h>

#include "api/request.h"
#include "core/nodes/https-admin.h"
#include "core/nodes/https-cert.h"

static void list_certificates(Request *r)
{
        request_reply_take(r, https_admin_list(r->core));
}

static void set_certificate(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *row = NULL;
        int n = https_admin_set(r->core, request_get(r, "certificates"), request_get(r, "key"),
                                params_get_bool(&r->params, "force", false), &row, &err);

        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_take(r, row);
}

static void remove_certificate(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int n = https_admin_remove(r->core, &err);

        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply(r, NULL);
}

#define RESTART { .name = "restart", .type = PARAM_BOOLEAN, .description = "Ignored: no restart is needed." }

static const ParamSpec set_params[] = {
        { .name = "certificates",
          .flags = PARAM_REQUIRED | PARAM_MULTILINE,
          .max_length = HTTPS_PEM_MAX - 1,
          .description = "The certificate, followed by its issuers (PEM)." },
        { .name = "key",
          .flags = PARAM_REQUIRED | PARAM_MULTILINE,
          .max_length = HTTPS_PEM_MAX - 1,
          .description = "Its private key, without a passphrase (PEM)." },
        { .name = "force", .type = PARAM_BOOLEAN, .description = "Replace an existing custom certificate." },
        RESTART,
        { 0 },
};

static const ParamSpec remove_params[] = { RESTART, { 0 } };

const Route cert_routes[] = {
        { "GET", "/nodes/{node}/certificates/info", .permission = PERMIT_USER,
          .description = "The node's certificates for HTTPS, and their authority.", .handler = list_certificates },
        { "POST", "/nodes/{node}/certificates/custom", set_params,
          .permission = PERMIT("/nodes/{node}", PRIV_SYS_MODIFY),
          .description = "Uses this certificate for new HTTPS connections.", .handler = set_certificate },
        { "DELETE", "/nodes/{node}/certificates/custom", remove_params,
          .permission = PERMIT("/nodes/{node}", PRIV_SYS_MODIFY),
          .description = "Deletes the custom certificate and returns to the node's own.",
          .handler = remove_certificate },
        { 0 },
};
