/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests without sockets, which take the same way as the server's: core's calls to its own node, and the one of
 * `storaged --once`, whose caller has started the process and so may do whatever the process may do.
 */
#include "base/message.h"
#include "api/http/server.h"

#include <errno.h>
#include <string.h>

#include "api/once.h"
#include "api/request.h"
#include "base/str.h"
#include "core/nodes/everywhere.h"

void api_route_internal(Core *c, const EverywhereCall *call, const char *target, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(request_unrefp) Request *r = NULL;

        if (request_new(&r, c, call->method, target) < 0 || request_set_user(r, call->user ?: "root@pam") < 0) {
                (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                fn(userdata, NULL, &err);
                return;
        }
        r->is_internal = true;
        r->on_reply = fn;
        r->userdata = userdata;
        request_begin(r);
        if (call->form)
                (void) request_feed(r, call->form, strlen(call->form)); /* a refusal is the answer */
        request_dispatch(r, NULL);
}

void api_serve_core(void)
{
        everywhere_set_router(api_route_internal);
}

int api_once(Core *c, const char *method, const char *target, const char *body, size_t len, const char *content_type,
             int *ret_status, char **ret_body)
{
        AUTO(request_unrefp) Request *r = NULL;
        AUTO(freep) char *full = NULL;
        int n;

        n = str_printf(&full, "%s%s", str_skip(target, "/api2/") ? "" : "/api2/json", target);
        if (n >= 0)
                n = request_new(&r, c, method, full);
        if (n < 0)
                return n;
        r->user = "root@pam";
        request_begin(r);
        if (!r->is_done && (r->route->flags & ROUTE_UPLOAD))
                request_fail_status(r, 501, NULL, "uploads need a running daemon");
        if (!r->is_done && len > 0)
                (void) request_feed(r, body, len); /* a refusal is the answer */
        if (!r->is_done)
                request_dispatch(r, content_type);
        while (!r->is_done) {
                n = sd_event_run(c->event, UINT64_MAX);
                if (n < 0)
                        return n;
        }
        if (!r->body)
                return -ENOMEM;
        *ret_status = r->status;
        *ret_body = TAKE(r->body);
        return 0;
}
