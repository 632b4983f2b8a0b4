/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements /access/acl, which lists and changes the ACLs, and /access/permissions, which reports the privileges that
 * result from them.
 */
#include "access/names.h"
#include "access/rights.h"
#include "api/routes/access-api.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/module.h"
#include "wire/json.h"

static int get_path(const Request *r, char ret[ACL_PATH_MAX], struct storaged_error *err)
{
        if (acl_path_normalize(request_get(r, "path"), ret))
                return 0;
        return error_set_param(err, -EINVAL, "path",
                               MSG(INVALID_ACL_PATH, "invalid ACL path '%s': " NAME_RULE) " between slashes",
                               request_get(r, "path"));
}

/*
 * Returns the privileges that allow changing the ACLs on a path. A user who may create such an object may also give
 * others access to it.
 */
static Privileges needed_to_share(const char *path)
{
        if (str_skip(path, "/storage/"))
                return PRIV_PERMISSIONS_MODIFY | PRIV_DATASTORE_ALLOCATE;
        if (str_skip(path, "/vms/"))
                return PRIV_PERMISSIONS_MODIFY | PRIV_VM_ALLOCATE;
        if (str_skip(path, "/pool/"))
                return PRIV_PERMISSIONS_MODIFY | PRIV_POOL_ALLOCATE;
        return PRIV_PERMISSIONS_MODIFY;
}

static const char *get_subject_type(const char *subject)
{
        if (subject[0] == '@')
                return "group";
        return token_id_get_name(subject) ? "token" : "user";
}

static void list_acls(Request *r)
{
        bool sees_all = access_may(r->core, r->user, PRIV_SYS_AUDIT, "/access", NULL);
        const UserConfig *u = request_get_users(r);
        StrBuf b = STRBUF_INIT;

        if (!u)
                return;
        jsonw_array_begin(&b);
        for (size_t i = 0; i < u->acls.n; i++) {
                const Acl *acl = u->acls.items[i];
                const char *group = str_skip(acl->subject, "@");

                if (!sees_all && !access_may(r->core, r->user, needed_to_share(acl->path), acl->path, NULL))
                        continue;
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "path", acl->path);
                jsonw_add_string(&b, "type", get_subject_type(acl->subject));
                jsonw_add_string(&b, "ugid", group ? group : acl->subject);
                jsonw_add_string(&b, "roleid", acl->role);
                jsonw_add_uint(&b, "propagate", acl->propagates);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        request_reply_written(r, &b);
}

/* --- adding and removing ACLs */

static bool is_removal(const Request *r)
{
        return params_get_bool(&r->params, "delete", false);
}

/*
 * Checks that the caller may change the ACL. Without Permissions.Modify, callers can grant only privileges that they
 * have.
 */
static int permit_change(const Request *r, struct storaged_error *err)
{
        bool propagates = params_get_bool(&r->params, "propagate", true) && !is_removal(r);
        AUTO(strlist_deinit) StrList roles = STRLIST_INIT;
        const UserConfig *u = access_get_users(r->core);
        char path[ACL_PATH_MAX];
        Rights own;

        if (get_path(r, path, err) < 0 || access_require(r->core, r->user, needed_to_share(path), path, NULL, err) < 0)
                return err->code;
        own = rights_get(u, r->user, path);
        if (own.all & PRIV_PERMISSIONS_MODIFY)
                return 0;
        if (request_get_words(r, "roles", &roles) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < roles.n; i++) {
                const Role *role = record_lookup(&u->roles, "role", "roles", roles.items[i], err);

                if (!role)
                        return -ENOENT;
                if (!role->privileges || (role->privileges & ~(propagates ? own.propagated : own.all)))
                        return error_set_param(err, -EACCES, "roles",
                                               MSG(PERMISSION_CHECK_FAILED_PERMISSIONS,
                                                   "Permission check failed (%s, Permissions.Modify): role '%s' is not "
                                                   "a part of your own%s privileges there"),
                                               path, role->record.id, propagates ? " propagated" : "");
        }
        return 0;
}

/*
 * Returns whether the request is a removal, and an existing ACL names `subject` or `role`. It must be possible to
 * remove an ACL even if its user, group or role is gone.
 */
static bool is_leftover(const UsersChange *c, const char *subject, const char *role)
{
        for (size_t i = 0; is_removal(c->request) && i < c->users->acls.n; i++) {
                const Acl *acl = c->users->acls.items[i];

                if (str_eq(acl->subject, subject) || str_eq(acl->role, role))
                        return true;
        }
        return false;
}

static int collect_subjects(const UsersChange *c, const char *param, const char *kind, const Records *known,
                            StrList *subjects, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        TRY(request_get_words(c->request, param, &names));
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *subject = xasprintf("%s%s", known == &c->users->groups ? "@" : "", names.items[i]);

                if (!is_leftover(c, subject, NULL) && !record_lookup(known, kind, param, names.items[i], err))
                        return -ENOENT;
                TRY(members_set(subjects, subject, true));
        }
        return 0;
}

static int set_role(UsersChange *c, const char *path, const StrList *subjects, const char *role,
                    struct storaged_error *err)
{
        if (!is_leftover(c, NULL, role) && !record_lookup(&c->users->roles, "role", "roles", role, err))
                return -ENOENT;
        for (size_t i = 0; i < subjects->n; i++) {
                Acl *acl;

                if (is_removal(c->request)) {
                        users_remove_acls(c->users, path, subjects->items[i], role);
                        continue;
                }
                acl = users_ensure_acl(c->users, path, subjects->items[i], role);
                if (!acl)
                        return -ENOMEM;
                acl->propagates = params_get_bool(&c->request->params, "propagate", true);
        }
        return 0;
}

static int change(UsersChange *c, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList subjects = STRLIST_INIT, roles = STRLIST_INIT;
        char path[ACL_PATH_MAX];

        TRY(get_path(c->request, path, err));
        if (!is_removal(c->request) && !acl_path_is_known(path))
                return error_set_param(err, -EINVAL, "path",
                                       MSG(INVALID_ACL_PATH_USE,
                                           "invalid ACL path '%s': use /, or a path such as /storage/ID, "
                                           "/nodes/NAME, /vms/ID, /pool/NAME or /access"),
                                       path);
        TRY(collect_subjects(c, "users", "user", &c->users->users, &subjects, err));
        TRY(collect_subjects(c, "groups", "group", &c->users->groups, &subjects, err));
        TRY(collect_subjects(c, "tokens", "token", &c->users->tokens, &subjects, err));
        TRY(request_get_words(c->request, "roles", &roles));
        if (subjects.n == 0)
                return error_set_param(
                        err, -EINVAL, "users",
                        MSG(GIVE_LEAST_ONE_USERS_GROUPS_TOKENS, "give at least one of users, groups and tokens"));
        if (roles.n == 0)
                return error_set_param(err, -EINVAL, "roles", MSG(GIVE_LEAST_ONE_ROLE, "give at least one role"));
        if (!is_removal(c->request) && str_skip(path, "/vms/"))
                TRY(MODULE_CALL(bind_rights, 0, c->job, c->users, c->request->user, str_skip(path, "/vms/"), err));
        for (size_t i = 0; i < roles.n; i++)
                TRY(set_role(c, path, &subjects, roles.items[i], err));
        return 0;
}

static int change_acl(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_change_users(j, r, change, ret, err);
}

/* --- reporting the effective privileges of a user or token */

static const char *get_subject(const Request *r)
{
        return request_get(r, "userid") ? request_get(r, "userid") : r->user;
}

static int permit_permissions(const Request *r, struct storaged_error *err)
{
        if (id_belongs_to(get_subject(r), r->user))
                return 0;
        return access_require(r->core, r->user, PRIV_SYS_AUDIT, "/access", NULL, err);
}

static void write_rights(StrBuf *b, const char *path, Rights rights)
{
        jsonw_key(b, path);
        jsonw_object_begin(b);
        for (unsigned i = 0; i < N_PRIVILEGES; i++)
                if (rights.all & PRIV(i))
                        jsonw_add_uint(b, privilege_names[i], (rights.propagated & PRIV(i)) != 0);
        jsonw_object_end(b);
}

static int add_permissions(const Request *r, const UserConfig *u, StrBuf *to, struct storaged_error *err)
{
        const char *subject = get_subject(r), *wanted = request_get(r, "path");
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        bool is_token = token_id_get_name(subject);
        char path[ACL_PATH_MAX];

        if (!record_lookup(is_token ? &u->tokens : &u->users, is_token ? "token" : "user", "userid", subject, err) ||
            (wanted && get_path(r, path, err) < 0))
                return err->code;
        if (wanted)
                strlist_append(&paths, path);
        else
                TRY(rights_list_paths(u, &paths));
        for (size_t i = 0; i < paths.n; i++) {
                Rights rights = rights_get(u, subject, paths.items[i]);

                if (wanted || rights.all)
                        write_rights(to, wanted ?: paths.items[i], rights);
        }
        return 0;
}

static void get_permissions(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const UserConfig *u = request_get_users(r);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int n;

        if (!u)
                return;
        jsonw_object_begin(&b);
        n = add_permissions(r, u, &b, &err);
        jsonw_object_end(&b);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply_written(r, &b);
}

static void get_index(Request *r)
{
        static const char *const names[] = { "acl",   "domains", "groups", "password", "permissions",
                                             "roles", "tfa",     "ticket", "users",    NULL };

        request_reply_index(r, "subdir", names);
}

static const ParamSpec change_params[] = {
        { .name = "path",
          .flags = PARAM_REQUIRED,
          .max_length = 500,
          .description = "ACL path, such as / or /storage/ID." },
        { .name = "roles", .flags = PARAM_REQUIRED | PARAM_LIST, .description = "Roles." },
        WORDS_PARAM("users", "Users."),
        WORDS_PARAM("groups", "Groups."),
        WORDS_PARAM("tokens", "API tokens: USER@REALM!NAME."),
        FLAG_PARAM("propagate", "Whether the paths below inherit the roles; default: 1."),
        FLAG_PARAM("delete", "Revoke the roles instead of granting them."),
        { 0 },
};
static const ParamSpec permissions_params[] = {
        { .name = "userid", .max_length = 400, .description = "User or API token; default: the caller." },
        { .name = "path", .max_length = 500, .description = "Only on this ACL path." },
        { 0 },
};

const Route acl_routes[] = {
        { "GET", "/access", .permission = PERMIT_USER, .description = "List the paths below.", .handler = get_index },
        { "GET", "/access/acl", .permission = PERMIT_FILTERED, .description = "ACLs, one role in each row.",
          .handler = list_acls },
        { "PUT", "/access/acl", change_params,
          .permission = PERMIT_IF(permit_change, "Permissions.Modify on the path; who may allocate a storage, guest or "
                                                 "pool may pass on own privileges there"),
          .description = "Grants or revokes roles.", .job = USERS_JOB(change_acl) },
        { "GET", "/access/permissions", permissions_params,
          .permission = PERMIT_IF(permit_permissions, "own privileges and those of own tokens, or /access: Sys.Audit"),
          .description = "Effective privileges by path; 1 if the paths below inherit one, else 0.",
          .handler = get_permissions },
        { 0 },
};
