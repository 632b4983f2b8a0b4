/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /access/roles: named sets of privileges. */
#include <strings.h>

#include "access/names.h"
#include "api/routes/access-api.h"
#include "wire/json.h"

enum { ROLE_ADD, ROLE_MODIFY, ROLE_DELETE };

static void list_roles(Request *r)
{
        const UserConfig *u = request_get_users(r);
        StrBuf b = STRBUF_INIT;

        if (!u)
                return;
        jsonw_array_begin(&b);
        for (size_t i = 0; i < u->roles.n; i++) {
                AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;
                const Role *role = u->roles.items[i];

                privileges_format(role->privileges, ",", &names);
                if (strbuf_error(&names) < 0)
                        b.error = -ENOMEM;
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "roleid", role->record.id);
                jsonw_add_string(&b, "privs", names.data ? names.data : "");
                jsonw_add_uint(&b, "special", role->is_builtin);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        request_reply_written(r, &b);
}

static void get_role(Request *r)
{
        const UserConfig *u = request_get_users(r);
        const Role *role = u ? request_find_record(r, &u->roles, "role", "roleid") : NULL;

        if (role)
                request_reply_take(r, access_privileges_to_json(role->privileges, PRIV_ALL));
}

static int set_privileges(const Request *r, Role *role, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (request_get_words(r, "privs", &names) < 0)
                return -ENOMEM;
        if (!params_get_bool(&r->params, "append", false)) {
                role->privileges = 0;
                strlist_deinit(&role->unknown);
        }
        for (size_t i = 0; i < names.n; i++) {
                Privileges privilege = privilege_from_name(names.items[i]);

                if (!privilege)
                        return error_set_param(
                                err, -EINVAL, "privs",
                                MSG(INVALID_PRIVILEGE_ROLE,
                                    "invalid privilege '%s': the role Administrator lists all valid ones"),
                                names.items[i]);
                role->privileges |= privilege;
        }
        return 0;
}

static int add(UsersChange *c, const char *id, struct storaged_error *err)
{
        if (!group_id_is_valid(id) || strncasecmp(id, "PVE", 3) == 0)
                return error_set_param(
                        err, -EINVAL, "roleid",
                        "invalid role name '%s': " MSG(NOT_BEGIN_PVE, NAME_RULE ", and don't begin with 'PVE'"), id);
        if (records_find(&c->users->roles, id))
                return error_set_param(err, -EEXIST, "roleid", MSG(ROLE_ALREADY_EXISTS, "role '%s' already exists"),
                                       id);
        /*
         * Drop the ACLs of an earlier role of this name, because Proxmox VE leaves them behind when it deletes a role.
         */
        users_remove_role(c->users, id);
        return records_ensure(&c->users->roles, id, sizeof(Role)) ? 0 : -ENOMEM;
}

static int change(UsersChange *c, struct storaged_error *err)
{
        const char *id = request_get(c->request, "roleid");
        int op = c->request->route->op, n = op == ROLE_ADD ? add(c, id, err) : 0;
        Role *role;

        if (n < 0)
                return n;
        role = record_lookup(&c->users->roles, "role", "roleid", id, err);
        if (!role)
                return -ENOENT;
        if (role->is_builtin)
                return error_set_param(err, -EINVAL, "roleid",
                                       MSG(ROLE_BUILT_CANNOT_CHANGED,
                                           "role '%s' is built in and can't be changed: add a role of your own"),
                                       id);
        if (op != ROLE_DELETE)
                return set_privileges(c->request, role, err);
        users_remove_role(c->users, id);
        return 0;
}

static int change_role(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_change_users(j, r, change, ret, err);
}

static const ParamSpec add_params[] = {
        { .name = "roleid", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Name of the role." },
        WORDS_PARAM("privs", "Privileges, such as Datastore.Audit."),
        { 0 },
};
static const ParamSpec modify_params[] = {
        WORDS_PARAM("privs", "Privileges, such as Datastore.Audit."),
        FLAG_PARAM("append", "Add the privileges to the current ones."),
        { 0 },
};

#define BASE "/access/roles"
#define MODIFY PERMIT("/access", PRIV_SYS_MODIFY)

const Route role_routes[] = {
        { "GET", BASE, .permission = PERMIT_USER, .description = "Roles.", .handler = list_roles },
        { "POST", BASE, add_params, .op = ROLE_ADD, .permission = MODIFY, .description = "Adds a role.",
          .job = USERS_JOB(change_role) },
        { "GET", BASE "/{roleid}", .permission = PERMIT_USER, .description = "The privileges of a role.",
          .handler = get_role },
        { "PUT", BASE "/{roleid}", modify_params, .op = ROLE_MODIFY, .permission = MODIFY,
          .description = "Changes a role.", .job = USERS_JOB(change_role) },
        { "DELETE", BASE "/{roleid}", .op = ROLE_DELETE, .permission = MODIFY,
          .description = "Deletes a role and its ACLs.", .job = USERS_JOB(change_role) },
        { 0 },
};
