/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /access/domains: the realms. */
#include "access/access.h"
#include "access/login/domains.h"
#include "access/login/realm.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "base/log.h"
#include "base/try.h"
#include "wire/json-literal.h"

static const char *const modes[] = { "ldap", "ldaps", "ldap+starttls", NULL };
static const char *const versions[] = { "tlsv1_2", "tlsv1_3", NULL };

#define OPTIONS                                                                                                        \
        { .name = "base_dn", .flags = PARAM_EMPTY, .description = "Where users are searched." },                       \
                { .name = "bind_dn",                                                                                   \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "The account that searches; default: anonymous." },                                   \
                { .name = "capath",                                                                                    \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "File or directory of the trusted authorities; default: the system's." },             \
                { .name = "case-sensitive",                                                                            \
                  .type = PARAM_BOOLEAN,                                                                               \
                  .description = "Whether the case of user names matters; default 1." },                               \
                { .name = "cert", .flags = PARAM_EMPTY, .description = "File with a client certificate." },            \
                { .name = "certkey", .flags = PARAM_EMPTY, .description = "File with the key of that certificate." },  \
                OPTION(RealmChange, checks_connection, "check-connection", PARAM_BOOLEAN,                              \
                       "Connect and bind before saving."),                                                             \
                { .name = "comment", .flags = PARAM_EMPTY, .description = "Shown in the login form." },                \
                { .name = "default",                                                                                   \
                  .type = PARAM_BOOLEAN,                                                                               \
                  .description = "Preselect this realm in the login form." },                                          \
                { .name = "domain", .flags = PARAM_EMPTY, .description = "The Active Directory domain." },             \
                { .name = "filter", .flags = PARAM_EMPTY, .description = "LDAP filter for the users to sync." },       \
                { .name = "group_classes", .flags = PARAM_EMPTY, .description = "Object classes of groups." },         \
                { .name = "group_dn",                                                                                  \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "Where groups are searched; default: base_dn." },                                     \
                { .name = "group_filter",                                                                              \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "LDAP filter for the groups to sync." },                                              \
                { .name = "group_name_attr",                                                                           \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "Attribute with a group's name; default: the start of its DN." },                     \
                { .name = "mode",                                                                                      \
                  .type = PARAM_ENUM,                                                                                  \
                  .values = modes,                                                                                     \
                  .description = "Protocol. A new realm gets ldaps, or ldap+starttls with port 389." },                \
                OPTION(RealmChange, password, "password", PARAM_STRING, "The password of bind_dn.",                    \
                       .flags = PARAM_EMPTY),                                                                          \
                { .name = "port",                                                                                      \
                  .type = PARAM_INTEGER,                                                                               \
                  .min = 1,                                                                                            \
                  .max = 65535,                                                                                        \
                  .description = "Default: 389, or 636 for ldaps." },                                                  \
                { .name = "secure", .type = PARAM_BOOLEAN, .description = "Old name of mode ldaps." },                 \
                { .name = "server1", .flags = PARAM_EMPTY, .description = "Host name or address." },                   \
                { .name = "server2", .flags = PARAM_EMPTY, .description = "Used if server1 does not answer." },        \
                { .name = "sslversion",                                                                                \
                  .type = PARAM_ENUM,                                                                                  \
                  .values = versions,                                                                                  \
                  .description = "The oldest TLS version to accept." },                                                \
                { .name = "sync-defaults-options",                                                                     \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "Defaults for a sync, as scope=both,enable-new=0." },                                 \
                { .name = "sync_attributes",                                                                           \
                  .flags = PARAM_EMPTY,                                                                                \
                  .description = "Attributes for the fields of users, as email=mail,lastname=sn." },                   \
                { .name = "tfa", .flags = PARAM_EMPTY, .description = "type=oath requires TOTP of all users." },       \
                { .name = "user_attr", .flags = PARAM_EMPTY, .description = "Attribute with a user's name, as uid." }, \
                { .name = "user_classes", .flags = PARAM_EMPTY, .description = "Object classes of users." },           \
                { .name = "verify",                                                                                    \
                  .type = PARAM_BOOLEAN,                                                                               \
                  .description = "Verify the server's certificate. A new realm gets 1." }

static const ParamSpec options[] = { OPTIONS, { 0 } };

/* Lists the realms with only what a login form needs, because anybody may ask. */
static json_object *list_realms(json_object *all)
{
        json_object *rows = json_array();

        json_object_object_foreach (all, name, realm) {
                char type[DOMAIN_PART_SIZE];

                json_array_append(rows,
                                  JSON_OBJECT(J_STRING("realm", name), J_STRING("type", json_get_string(realm, "type")),
                                              J_STRING("comment", json_get_string(realm, "comment")),
                                              J_STRING("tfa", domain_get_part(realm, "tfa", "type", type)),
                                              J_IF(domain_get_flag(realm, "default", false), J_INT("default", 1))));
        }
        return rows;
}

static json_object *describe(Core *c, json_object *realm)
{
        AUTO_JSON *row = JSON_OBJECT(J_STRING("type", json_get_string(realm, "type")));

        /* Only known options are shown. Others may be secrets, like the client-key of OpenID. */
        for (const ParamSpec *o = options; o->name; o++) {
                json_object *value = json_get(realm, o->name);

                if (!value || str_eq(o->name, "password"))
                        continue;
                if (o->type == PARAM_BOOLEAN)
                        JSON_SET(row, J_BOOL01(o->name, domain_get_flag(realm, o->name, false)));
                else if (o->type == PARAM_INTEGER)
                        JSON_SET(row, J_INT(o->name, json_object_get_int(value)));
                else
                        json_set_or_null(row, o->name, json_object_get(value));
        }
        JSON_SET(row, J_STRING("digest", realm_get_digest(c)));
        return TAKE(row);
}

static void get(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *name = request_get(r, "realm");
        json_object *found = name ? realm_find(r->core, name, &err) : realm_get_all(r->core, &err);

        if (found)
                request_reply_take(r, name ? describe(r->core, found) : list_realms(found));
        else
                request_fail(r, err.code, &err);
}

/* Adds the given parameters of `specs` as strings, and empty ones as null. */
static int collect(const Request *r, const ParamSpec *specs, json_object *to)
{
        if (!to)
                TRY(-ENOMEM);
        for (const ParamSpec *o = specs; o->name; o++) {
                const char *value = request_get(r, o->name);

                if (value && o->type == PARAM_BOOLEAN)
                        value = params_get_bool(&r->params, o->name, false) ? "1" : "0";
                if (value) {
                        if (value[strspn(value, " ")])
                                JSON_SET(to, J_STRING(o->name, value));
                        else
                                json_set_or_null(to, o->name, NULL);
                }
        }
        return 0;
}

static int collect_deleted(const Request *r, RealmChange *change, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int n = strlist_split(&names, request_get(r, "delete") ?: "", ",; ");

        for (size_t i = 0; n >= 0 && i < names.n; i++) {
                if (!param_spec_find(options, names.items[i]))
                        return error_set_param(err, -EINVAL, "delete", MSG(UNKNOWN_OPTION, "unknown option '%s'"),
                                               names.items[i]);
                if (json_get(change->options, names.items[i]))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(CANNOT_BOTH_SET_DELETE, "can't both set and delete '%s'"),
                                               names.items[i]);
                json_set_or_null(change->options, names.items[i], NULL);
        }
        if (strlist_has(&names, "password"))
                change->password = "";
        return n;
}

static int run_change(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *given = json_empty_object();
        RealmChange change = {
                .name = request_get(r, "realm"),
                .options = given,
                .may_reuse_password = str_eq(r->user, ROOT_USER),
        };

        (void) ret;
        PARAMS_DECODE(&r->params, r->route->params, RealmChange, &change);
        TRY(collect(r, options, given));
        TRY(collect_deleted(r, &change, err));
        json_object_object_del(given, "password");
        json_object_object_del(given, "check-connection");
        if (str_eq(change.type, "ldap") || str_eq(change.type, "ad"))
                domain_add_safe_defaults(given);
        TRY(job_realm_change(j, &change, err));
        log_info("%s %s realm '%s'", r->user, change.type ? "added" : "changed", change.name);
        return 0;
}

static int run_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        int n = TRY(job_realm_remove(j, request_get(r, "realm"), err));

        (void) ret;
        log_info("%s removed realm '%s'", r->user, request_get(r, "realm"));
        return n;
}

static int may_sync(const Request *r, struct storaged_error *err)
{
        return access_require(r->core, r->user, PRIV_USER_MODIFY, "/access/groups", NULL, err);
}

static int run_sync(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *given = json_empty_object();

        (void) ret;
        TRY(collect(r, r->route->params, given));
        return job_realm_sync(j, request_get(r, "realm"), given, r->user, err);
}

static const ParamSpec add_params[] = {
        { .name = "realm", .flags = PARAM_REQUIRED, .max_length = 32, .description = "Name of the realm." },
        OPTION(RealmChange, type, "type", PARAM_ENUM, "LDAP or Active Directory.", .flags = PARAM_REQUIRED,
               .values = (const char *const[]) { "ldap", "ad", NULL }),
        OPTIONS,
        { 0 },
};

static const ParamSpec update_params[] = {
        { .name = "delete", .flags = PARAM_LIST | PARAM_EMPTY, .description = "Options to remove." },
        OPTION(RealmChange, digest, "digest", PARAM_STRING, "Refuse the change if domains.cfg has another digest.",
               .max_length = 64),
        OPTIONS,
        { 0 },
};

static const ParamSpec sync_params[] = {
        { .name = "scope",
          .type = PARAM_ENUM,
          .values = (const char *const[]) { "users", "groups", "both", NULL },
          .description = "What to sync." },
        { .name = "remove-vanished",
          .max_length = 63,
          .description = "What to remove if the directory no longer has it: none, or some of acl;entry;properties." },
        { .name = "enable-new", .type = PARAM_BOOLEAN, .description = "Enable new users; default 1." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .description = "Only log what would change." },
        { .name = "full", .type = PARAM_BOOLEAN, .description = "Old name of remove-vanished=entry;properties." },
        { .name = "purge", .type = PARAM_BOOLEAN, .description = "Old name of remove-vanished=acl." },
        { 0 },
};

#define MAY_CHANGE PERMIT("/access/realm", PRIV_REALM_ALLOCATE)

const Route realm_routes[] = {
        { "GET", "/access/domains", .permission = PERMIT_PUBLIC, .description = "The realms, for a login form.",
          .handler = get },
        { "POST", "/access/domains", add_params, .permission = MAY_CHANGE, .description = "Adds a realm.",
          .job = { "realm", "{realm}", run_change } },
        { "GET", "/access/domains/{realm}", .permission = PERMIT("/access/realm", PRIV_REALM_ALLOCATE | PRIV_SYS_AUDIT),
          .description = "The options of a realm.", .handler = get },
        { "PUT", "/access/domains/{realm}", update_params, .permission = MAY_CHANGE, .description = "Changes a realm.",
          .job = { "realm", "{realm}", run_change } },
        { "DELETE", "/access/domains/{realm}", .permission = MAY_CHANGE,
          .description = "Removes a realm. Its users remain, but can no longer log in.",
          .job = { "realm", "{realm}", run_remove } },
        { "POST", "/access/domains/{realm}/sync", sync_params,
          .permission = PERMIT_AND("/access/realm/{realm}", PRIV_REALM_ALLOCATE_USER, may_sync,
                                   "User.Modify on /access/groups"),
          .description = "Copies users and groups from the realm's directory, as a task.",
          .job = { "auth-realm-sync", "{realm}", run_sync } },
        { 0 },
};
