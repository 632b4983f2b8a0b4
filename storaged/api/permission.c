/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Enforces the permission of a route. The node that handles the request makes the full check. A node that forwards the
 * request checks only what can be decided from the URL path.
 */
#include "api/permission.h"

#include "access/access.h"
#include "access/names.h"
#include "api/hidden.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define FAILED "Permission check failed"

static int check_privilege(const Request *r, const Permission *p, struct storaged_error *err)
{
        const char *brace = strchr(p->path, '{'), *value;
        char parent[64], name[PARAM_NAME_MAX + 1];

        if (!brace)
                return access_require(r->core, r->user, p->any, p->path, NULL, err);
        (void) snprintf(parent, sizeof(parent), "%.*s", (int) (brace - p->path - 1), p->path);
        (void) snprintf(name, sizeof(name), "%.*s", (int) strlen(brace) - 2, brace + 1);
        value = request_get(r, name);
        if (str_eq(name, "node") && str_eq(value, "localhost"))
                value = r->core->node;
        return access_require(r->core, r->user, p->any, parent, value, err);
}

static int check_path(const Request *r, struct storaged_error *err)
{
        const Permission *p = &r->route->permission;

        if (str_eq(r->user, ROOT_USER))
                return 0;
        if ((r->route->flags & ROUTE_NO_TOKEN) && r->user && token_id_get_name(r->user))
                return error_set(err, -EACCES,
                                 FAILED ": " MSG(NOT_AVAILABLE_API_TOKEN,
                                                 "this is not available with an API token; log in as a user"));
        if (p->kind == PERMISSION_PUBLIC)
                return 0;
        TRY(access_check_caller(r->core, r->user, err));
        switch (p->kind) {
        case PERMISSION_USER:
        case PERMISSION_FILTERED:
                return 0;
        case PERMISSION_PRIVILEGE:
                return check_privilege(r, p, err);
        default:
                return error_set(err, -EACCES, FAILED " (user != " ROOT_USER ")");
        }
}

/*
 * Refuses a request that names a storage on which the caller has NoAccess, or that storage's volume group. This applies
 * even if a privilege on another path allows the route.
 */
static int check_named_storage(const Request *r, struct storaged_error *err)
{
        const char *id = request_get(r, "storage"), *vg = request_get(r, "vgname");
        const Config *config = r->core->config;

        if (r->route->permission.kind != PERMISSION_PRIVILEGE || !access_has_denials(r->core, r->user))
                return 0;
        if (id && access_is_denied(r->core, r->user, "/storage", id))
                return access_require(r->core, r->user, PRIV_SEE_STORAGE, "/storage", id, err);
        for (size_t i = 0; vg && i < config->n_storages; i++)
                if (str_eq(storage_get_volume_group(config->storages[i]), vg) &&
                    access_is_denied(r->core, r->user, "/storage", config->storages[i]->id))
                        return error_set(err, -EACCES, FAILED ": " HIDDEN_TEXT);
        return 0;
}

static int check_all(const Request *r, struct storaged_error *err)
{
        const Permission *p = &r->route->permission;

        /*
         * Check the permission for the URL path again, because the caller's rights may have been revoked while the body
         * was arriving.
         */
        TRY(check_path(r, err));
        if (str_eq(r->user, ROOT_USER))
                return 0;
        for (const ParamSpec *s = r->route->params; s && s->name; s++)
                if ((s->flags & PARAM_ROOT) && request_get(r, s->name))
                        return error_set_param(err, -EACCES, s->name,
                                               FAILED ": " MSG(ONLY_MAY_SET, "only " ROOT_USER " may set '%s'"),
                                               s->name);
        TRY(check_named_storage(r, err));
        return p->check ? p->check(r, err) : 0;
}

/* Logs a request and its refusal, if any. The query is left out, because it may contain secrets. */
static void log_decision(const Request *r, const char *refusal)
{
        char path[512];

        log_info("%s: %s %s%s%s", r->user, r->method, str_show(r->target, strcspn(r->target, "?"), path, sizeof(path)),
                 refusal ? ": " : "", refusal ? refusal : "");
}

int permission_check_path(const Request *r, struct storaged_error *err)
{
        int n = check_path(r, err);

        if (n == -EACCES && r->user)
                log_decision(r, err->text);
        return n;
}

int permission_check(const Request *r, struct storaged_error *err)
{
        bool is_remote = r->user && (r->is_https || !str_eq(r->user, ROOT_USER));
        int n = check_all(r, err);
        bool is_permitted_change = n >= 0 && !str_eq(r->route->method, "GET");

        if (is_remote && (n == -EACCES || is_permitted_change))
                log_decision(r, n < 0 ? err->text : NULL);
        return n;
}

int permission_verify(const Permission *p, const char *route_path)
{
        const char *brace = p->path ? strchr(p->path, '{') : NULL;

        if (p->kind == PERMISSION_UNSET || !p->check != !p->text)
                return -EINVAL;
        if (p->kind != PERMISSION_PRIVILEGE)
                return 0;
        if (!p->path || p->path[0] != '/')
                return -EINVAL;
        if (!p->any || (p->any & ~PRIV_ALL))
                return -EINVAL;
        if (!brace)
                return acl_path_is_known(p->path) ? 0 : -EINVAL;
        return brace[-1] == '/' && str_eq(strchr(brace, '}'), "}") && strstr(route_path, brace) ? 0 : -EINVAL;
}

static const struct {
        const char *name, *text;
} kinds[] = {
        [PERMISSION_UNSET] = { "unset", "nobody" },
        [PERMISSION_PUBLIC] = { "public", "no login needed" },
        [PERMISSION_USER] = { "user", "any user" },
        [PERMISSION_FILTERED] = { "filtered", "any user, result filtered" },
        [PERMISSION_PRIVILEGE] = { "privilege" },
        [PERMISSION_ROOT] = { "root", "root only" },
        [PERMISSION_NODES] = { "nodes", "nodes of the cluster" },
};

static void describe(const Permission *p, StrBuf *to)
{
        if (p->kind != PERMISSION_PRIVILEGE) {
                strbuf_adds(to, p->text ? p->text : kinds[p->kind].text);
                return;
        }
        strbuf_addf(to, "%s: ", p->path);
        if (p->any == PRIV_SEE_STORAGE)
                strbuf_adds(to, "Datastore.Audit or Datastore.AllocateSpace"); /* the weaker privilege comes first */
        else
                privileges_format(p->any, " or ", to);
        if (p->text)
                strbuf_addf(to, "; %s", p->text);
}

int permission_to_json(const Permission *p, bool allows_tokens, json_object *to)
{
        AUTO_JSON *any = json_array();
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        describe(p, &text);
        if (!allows_tokens)
                strbuf_adds(&text, "; not with an API token");
        for (unsigned i = 0; i < N_PRIVILEGES; i++)
                if (p->any & PRIV(i))
                        json_array_append(any, json_string(privilege_names[i]));
        TRY(strbuf_error(&text));
        JSON_SET(to, J_STRING("permission", text.data),
                 J_VALUE("access", JSON_OBJECT(J_STRING("kind", kinds[p->kind].name), J_STRING("path", p->path),
                                               J_VALUE("any", TAKE(any)), J_BOOL01("conditional", p->check != NULL),
                                               J_BOOL01("tokens", allows_tokens))));
        return 0;
}
