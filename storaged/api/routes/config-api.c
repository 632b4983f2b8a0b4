/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /nodes/{node}/config/check: how storaged reads a storage.cfg, and what is wrong with it. */
#include "access/access.h"
#include "api/request.h"
#include "api/route.h"

#include "core/config/config-file.h"
#include "core/config/config.h"

static void check(Request *r)
{
        const char *text = request_get(r, "text");
        AUTO(config_freep) Config *parsed = NULL;
        int n = text ? config_parse(r->core->schema, text, strlen(text), &parsed) : 0;
        struct storaged_error err = STORAGED_ERROR_INIT;
        StrBuf b = STRBUF_INIT;

        if (n < 0) {
                request_fail(r, n, NULL);
                return;
        }
        if (!text && r->core->is_config_old && config_reload(r->core, &err) < 0) {
                err.code = -EIO; /* the request itself is not at fault */
                request_fail(r, err.code, &err);
                return;
        }
        config_write_check(parsed ?: r->core->config, &b);
        request_reply_written(r, &b);
}

/* The answer has the whole file, with comments and with any passwords that were written into it. */
static int permit_check(const Request *r, struct storaged_error *err)
{
        const Config *c = r->core->config;
        int n;

        if (request_get(r, "text"))
                return 0;
        n = access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", NULL, err);
        for (size_t i = 0; n >= 0 && i < c->n_storages; i++)
                n = access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", c->storages[i]->id, err);
        return n;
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
        { "POST", "/nodes/{node}/config/check", check_params,
          .permission = PERMIT_AND("/storage", PRIV_DATASTORE_AUDIT, permit_check,
                                   "without a text, Datastore.Allocate on all storages"),
          .description = "Checks a storage.cfg without changing anything.", .handler = check },
        { 0 },
};
