/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /nodes/{node}/config/check: how storaged reads a storage.cfg, and what is wrong with it. */
#include "api/request.h"
#include "api/route.h"

#include "core/config/config.h"

static void check(Request *r)
{
        const char *text = request_get(r, "text");
        AUTO(config_freep) Config *parsed = NULL;
        int n;

        if (!text) {
                request_reply_take(r, config_check_to_json(r->core->config));
                return;
        }
        n = config_parse(r->core->schema, text, strlen(text), &parsed);
        if (n < 0)
                request_fail(r, n, NULL);
        else
                request_reply_take(r, config_check_to_json(parsed));
}

static void get_index(Request *r)
{
        static const char *const names[] = { "check", NULL };

        request_reply_index(r, "name", names);
}

static const ParamSpec check_params[] = {
        { .name = "text",
          .flags = PARAM_MULTILINE | PARAM_EMPTY,
          .max_length = REQUEST_BODY_MAX,
          .description = "Text of a storage.cfg. Default: that of the cluster." },
        { 0 },
};

const Route config_routes[] = {
        { "GET", "/nodes/{node}/config", .permission = PERMIT_USER, .description = "What is below.",
          .handler = get_index },
        { "POST", "/nodes/{node}/config/check", check_params, .permission = PERMIT("/storage", PRIV_DATASTORE_AUDIT),
          .description = "Checks a storage.cfg without changing anything.", .handler = check },
        { 0 },
};
