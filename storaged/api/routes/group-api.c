/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes below /access/groups. A group's members are changed through the routes for users. */
#include "access/names.h"
#include "api/routes/access-api.h"
#include "wire/json.h"

enum { GROUP_ADD, GROUP_MODIFY, GROUP_DELETE };

static void list_groups(Request *r)
{
        const Privileges any = PRIV_USER_MODIFY | PRIV_SYS_AUDIT | PRIV_GROUP_ALLOCATE;
        const UserConfig *u = request_get_users(r);
        StrBuf b = STRBUF_INIT;

        if (!u)
                return;
        jsonw_array_begin(&b);
        for (size_t i = 0; i < u->groups.n; i++) {
                const Group *group = u->groups.items[i];

                if (!access_may(r->core, r->user, any, "/access/groups", group->record.id))
                        continue;
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "groupid", group->record.id);
                jsonw_add_string(&b, "comment", group->record.comment);
                jsonw_add_joined(&b, "users", &group->users);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        request_reply_written(r, &b);
}

static void get_group(Request *r)
{
        const UserConfig *u = request_get_users(r);
        const Group *group = u ? request_find_record(r, &u->groups, "group", "groupid") : NULL;
        StrBuf b = STRBUF_INIT;

        if (!group)
                return;
        jsonw_object_begin(&b);
        jsonw_add_string(&b, "comment", group->record.comment);
        jsonw_add_words(&b, "members", &group->users);
        jsonw_object_end(&b);
        request_reply_written(r, &b);
}

static int add(UsersChange *c, const char *id, struct storaged_error *err)
{
        if (!group_id_is_valid(id))
                return error_set_param(err, -EINVAL, "groupid",
                                       MSG(INVALID_GROUP_NAME, "invalid group name '%s': " NAME_RULE), id);
        if (records_find(&c->users->groups, id))
                return error_set_param(err, -EEXIST, "groupid", MSG(GROUP_ALREADY_EXISTS, "group '%s' already exists"),
                                       id);
        return users_ensure_group(c->users, id) ? 0 : -ENOMEM;
}

static int change(UsersChange *c, struct storaged_error *err)
{
        const char *id = request_get(c->request, "groupid");
        int op = c->request->route->op, n = op == GROUP_ADD ? add(c, id, err) : 0;
        Group *group;

        if (n < 0)
                return n;
        group = record_lookup(&c->users->groups, "group", "groupid", id, err);
        if (!group)
                return -ENOENT;
        if (op != GROUP_DELETE) {
                request_copy_text(c->request, "comment", &group->record.comment);
                return 0;
        }
        users_remove_group(c->users, id);
        return 0;
}

static int change_group(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_change_users(j, r, change, ret, err);
}

static const ParamSpec add_params[] = {
        { .name = "groupid", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Name of the group." },
        COMMENT_PARAM,
        { 0 },
};
static const ParamSpec modify_params[] = { COMMENT_PARAM, { 0 } };

#define BASE "/access/groups"
#define ALLOCATE PERMIT(BASE, PRIV_GROUP_ALLOCATE)

const Route group_routes[] = {
        { "GET", BASE, .permission = PERMIT_FILTERED, .description = "Groups.", .handler = list_groups },
        { "POST", BASE, add_params, .op = GROUP_ADD, .permission = ALLOCATE, .description = "Adds a group.",
          .job = USERS_JOB(change_group) },
        { "GET", BASE "/{groupid}", .permission = PERMIT(BASE, PRIV_GROUP_ALLOCATE | PRIV_SYS_AUDIT),
          .description = "One group.", .handler = get_group },
        { "PUT", BASE "/{groupid}", modify_params, .op = GROUP_MODIFY, .permission = ALLOCATE,
          .description = "Changes a group.", .job = USERS_JOB(change_group) },
        { "DELETE", BASE "/{groupid}", .op = GROUP_DELETE, .permission = ALLOCATE,
          .description = "Deletes a group and its ACLs.", .job = USERS_JOB(change_group) },
        { 0 },
};
