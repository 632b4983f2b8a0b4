/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * /nodes/{node}/scan: looks for storage that is not defined yet. The plugins declare what can be scanned, and with
 * which parameters (api/declared.h).
 */
#include <errno.h>

#include "base/message.h"
#include "api/declared.h"
#include "api/request.h"
#include "api/route.h"
#include "core/config/secret.h"
#include "core/storage/action.h"
#include "wire/json.h"

static void list_kinds(Request *r)
{
        AUTO(strlist_deinit) StrList kinds = STRLIST_INIT;
        static const char *const none[] = { NULL };
        size_t n = 0;
        const Type *const *types = schema_get_types(r->core->schema, &n);

        for (size_t i = 0; i < n; i++)
                if (types[i]->scan && strlist_adds(&kinds, types[i]->name) < 0) {
                        request_fail(r, -ENOMEM, NULL);
                        return;
                }
        request_reply_index(r, "method", kinds.n > 0 ? (const char *const *) kinds.items : none);
}

/* Sorts the parameters after `node` and `kind`. Only a POST has secrets themselves; a GET names their files. */
static int sort_params(const Request *r, const Type *type, Params *plain, json_object *secrets,
                       struct storaged_error *err)
{
        int n = 0;

        for (size_t i = 2; n >= 0 && i < r->params.n; i++) {
                const Param *given = &r->params.items[i];
                const Property *p = type_find_property(type, given->name);
                bool is_secret = p && (p->flags & STORAGED_PROPERTY_SECRET);
                AUTO(freep) char *text = NULL;

                if (!is_secret || str_eq(r->route->method, "GET")) {
                        n = params_add(plain, given->name, given->value, err);
                        continue;
                }
                n = secret_to_text(type->name, given->name, given->value, &text, err);
                if (n >= 0)
                        n = json_add_string(secrets, given->name, text);
                if (n >= 0)
                        n = params_add(plain, given->name, "-", err); /* the worker puts its file here */
        }
        return n;
}

/* Proxmox VE's name for the scan of local pools is that of another type. */
static const Type *find_type(const Request *r)
{
        const char *kind = request_get(r, "kind");

        return schema_find(r->core->schema, str_eq(kind, "zfs") ? "zfspool" : kind);
}

static void scan(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *kind = request_get(r, "kind");
        const Type *type = find_type(r);
        DeclaredArgs args = { 0 };
        AUTO(params_deinit) Params given = PARAMS_INIT;
        AUTO_JSON *secrets = json_object_new_object();
        int n;

        if (!type || !type->scan) {
                request_fail_status(r, 404, "kind",
                                    MSG(NO_PLUGIN_NODE_CAN_SCAN, "no plugin on node '%s' can scan for '%s'"),
                                    r->core->node, kind);
                return;
        }
        n = sort_params(r, type, &given, secrets, &err);
        if (n >= 0)
                n = declared_check(type, json_get(type->scan, "params"), &given, &args, &err);
        if (n >= 0)
                action_scan(r->core, type->name, args.items, args.n, secrets, request_on_reply, r);
        else
                request_fail(r, n, &err);
        VEC_DEINIT(&args);
}

/* A plugin gets a secret as the path of a file on the node. */
static int permit_scan(const Request *r, struct storaged_error *err)
{
        const Type *type = find_type(r);

        for (size_t i = 0; type && i < r->params.n; i++) {
                const Property *p = type_find_property(type, r->params.items[i].name);

                if (p && (p->flags & STORAGED_PROPERTY_SECRET))
                        return error_set_param(err, -EACCES, p->name,
                                               "Permission check failed: only root@pam may set '%s'", p->name);
        }
        return 0;
}

static const ParamSpec secret_params[] = {
        { .name = "keyring",
          .flags = PARAM_MULTILINE,
          .max_length = 65536,
          .description = "Content of a keyring file." },
        { 0 },
};

const Route scan_routes[] = {
        { "GET", "/nodes/{node}/scan", .permission = PERMIT_USER, .description = "What can be scanned for.",
          .handler = list_kinds },
        { "GET", "/nodes/{node}/scan/{kind}", .flags = ROUTE_ANY_PROPERTY,
          .permission =
                  PERMIT_AND("/storage", PRIV_DATASTORE_ALLOCATE, permit_scan, "only root@pam may name a key file"),
          .description = "Scans for storage. The plugin declares the parameters.", .handler = scan },
        { "POST", "/nodes/{node}/scan/{kind}", secret_params, ROUTE_ANY_PROPERTY,
          .permission = PERMIT("/storage", PRIV_DATASTORE_ALLOCATE),
          .description = "Scans for storage with a key that is not on the node. The key is not stored.",
          .handler = scan },
        { 0 },
};
