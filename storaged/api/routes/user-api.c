/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes below /access/users. To manage a user, the caller needs privileges on one of that user's groups. */
#include "access/login.h"
#include "access/names.h"
#include "api/routes/access-api.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/job/job.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define SEE_USER (PRIV_USER_MODIFY | PRIV_SYS_AUDIT)

/* --- listing and showing users */

static void write_properties(StrBuf *b, const Request *r, const User *user)
{
        jsonw_add_uint(b, "enable", user->is_enabled);
        jsonw_add_uint(b, "expire", (uint64_t) user->expire);
        jsonw_add_string(b, "firstname", user->firstname);
        jsonw_add_string(b, "lastname", user->lastname);
        jsonw_add_string(b, "email", user->email);
        jsonw_add_string(b, "comment", user->record.comment);
        /*
         * Show `keys` only to root@pam, unless it just has the marker "x". Before tfa.cfg existed, this field held the
         * secrets of second factors.
         */
        const bool is_flag = user->keys && (str_eq(user->keys, "x") || str_skip(user->keys, "x!"));
        if (user->keys && (is_flag || str_eq(r->user, ROOT_USER)))
                jsonw_add_string(b, "keys", user->keys);
}

static void write_groups_and_tokens(StrBuf *b, const UserConfig *u, const User *user, bool is_row)
{
        AUTO(strlist_deinit) StrList groups = STRLIST_INIT;

        for (size_t i = 0; i < user->groups.n; i++)
                strlist_append(&groups, user->groups.items[i]->record.id);
        if (is_row)
                jsonw_add_joined(b, "groups", &groups);
        else
                jsonw_add_words(b, "groups", &groups);
        jsonw_key(b, "tokens");
        tokens_write(b, u, user, is_row);
}

static void write_row(StrBuf *b, const Request *r, const UserConfig *u, const User *user)
{
        AUTO_JSON *locks = json_empty_object();

        if (login_add_tfa_locks(r->core, user->record.id, locks) < 0) {
                b->error = -ENOMEM;
                return;
        }
        jsonw_object_begin(b);
        jsonw_add_string(b, "userid", user->record.id);
        jsonw_add_string(b, "realm-type", login_get_realm_type(r->core, user_id_get_realm(user->record.id)));
        write_properties(b, r, user);
        json_object_object_foreach (locks, key, value)
                jsonw_add_uint(b, key, json_object_get_uint64(value));
        if (params_get_bool(&r->params, "full", false))
                write_groups_and_tokens(b, u, user, true);
        jsonw_object_end(b);
}

static void list_users(Request *r)
{
        const UserConfig *u = request_get_users(r);
        StrBuf b = STRBUF_INIT;

        if (!u)
                return;
        jsonw_array_begin(&b);
        for (size_t i = 0; i < u->users.n; i++) {
                const User *user = u->users.items[i];

                if (params_get_bool(&r->params, "enabled", user->is_enabled) == user->is_enabled &&
                    (str_eq(r->user, user->record.id) ||
                     access_may_manage_user(r->core, r->user, SEE_USER, user->record.id)))
                        write_row(&b, r, u, user);
        }
        jsonw_array_end(&b);
        request_reply_written(r, &b);
}

static void get_user(Request *r)
{
        const UserConfig *u = request_get_users(r);
        const User *user = u ? request_find_record(r, &u->users, "user", "userid") : NULL;
        StrBuf b = STRBUF_INIT;

        if (!user)
                return;
        jsonw_object_begin(&b);
        write_properties(&b, r, user);
        write_groups_and_tokens(&b, u, user, false);
        jsonw_object_end(&b);
        request_reply_written(r, &b);
}

/* --- adding, changing and deleting users */

/*
 * Sets the user's groups. Leaving a group needs the same privilege as joining, because it can restore rights that the
 * group's NoAccess has taken away.
 */
static int set_groups(const UsersChange *c, const char *id, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT;
        const Request *r = c->request;
        bool keeps = !request_get(r, "groups") || params_get_bool(&r->params, "append", false);
        int n = request_get_words(r, "groups", &wanted);

        for (size_t i = 0; i < wanted.n; i++)
                if (!record_lookup(&c->users->groups, "group", "groups", wanted.items[i], err))
                        return -ENOENT;
        for (size_t i = 0; n >= 0 && i < c->users->groups.n; i++) {
                Group *group = c->users->groups.items[i];
                bool was_member = strlist_has(&group->users, id);
                bool is_member = strlist_has(&wanted, group->record.id) || (keeps && was_member);

                if (is_member == was_member)
                        continue;
                if (!access_may(r->core, r->user, PRIV_USER_MODIFY, "/access/groups", NULL))
                        TRY(access_require(r->core, r->user, PRIV_USER_MODIFY, "/access/groups", group->record.id,
                                           err));
                TRY(members_set(&group->users, id, is_member));
        }
        return n;
}

/* Whether the text fits a field that user.cfg stores without encoding. */
static bool is_plain_field(const char *text)
{
        for (; *text; text++)
                if ((unsigned char) *text <= ' ' || (unsigned char) *text > '~' || *text == ':')
                        return false;
        return true;
}

static bool is_email_address(const char *text)
{
        return is_plain_field(text) && strchr(text + 1, '@') && !str_ends_with(text, "@");
}

static int set_properties(const UsersChange *c, User *user, struct storaged_error *err)
{
        const Request *r = c->request;
        const char *email = request_get(r, "email"), *keys = request_get(r, "keys");

        if (email && email[0] && !is_email_address(email))
                return error_set_param(err, -EINVAL, "email",
                                       MSG(INVALID_EMAIL_ADDRESS, "invalid email address '%s': use NAME@DOMAIN"),
                                       email);
        if (keys && !is_plain_field(keys))
                return error_set_param(
                        err, -EINVAL, "keys",
                        MSG(INVALID_KEYS_USE_ASCII, "invalid keys: use ASCII without blanks and colons"));
        /*
         * Only root@pam may set its own `keys`, because in a realm that requires TOTP, these keys are second factors.
         */
        const bool sets_real_keys = keys && keys[0] && !str_eq(keys, "x");
        if (sets_real_keys && str_eq(user->record.id, ROOT_USER) && !str_eq(r->user, ROOT_USER))
                return error_set_param(err, -EACCES, "keys",
                                       "Permission check failed: " MSG(ONLY_ROOT_PAM_MAY_CHANGE,
                                                                       "only root@pam may change its credentials"));
        user->is_enabled = params_get_bool(&r->params, "enable", user->is_enabled);
        user->expire = params_get_int(&r->params, "expire", user->expire);
        request_copy_text(r, "firstname", &user->firstname);
        request_copy_text(r, "lastname", &user->lastname);
        request_copy_text(r, "email", &user->email);
        request_copy_text(r, "keys", &user->keys);
        request_copy_text(r, "comment", &user->record.comment);
        return set_groups(c, user->record.id, err);
}

static int check_new_id(const char *id, struct storaged_error *err)
{
        if (user_id_is_safe(id))
                return 0;
        return error_set_param(err, -EINVAL, "userid",
                               MSG(INVALID_USER_ID, "invalid user id '%s': use NAME@REALM, at most 64 characters, "
                                                    "without blanks, ':', '/', ',' and ';'"),
                               id);
}

static int check_new(Job *j, UserConfig *u, void *request, struct storaged_error *err)
{
        const char *id = request_get(request, "userid"), *password = request_get(request, "password");
        struct storaged_error storage_aliases = STORAGED_ERROR_INIT;
        TRY(check_new_id(id, err));
        const User *known;

        known = login_find_user(job_get_core(j), u, id, &storage_aliases);
        if (known || storage_aliases.code < 0)
                return error_set_param(err, -EEXIST, "userid", MSG(USER_ALREADY_EXISTS, "user '%s' already exists"),
                                       known ? known->record.id : id);
        if (!login_get_realm_type(job_get_core(j), user_id_get_realm(id)))
                return error_set_param(err, -EINVAL, "userid",
                                       MSG(REALM_NOT_EXIST_SEE, "realm '%s' does not exist: see pvesm realm list"),
                                       user_id_get_realm(id));
        return password ? login_check_new_password(job_get_core(j), id, password, err) : 0;
}

static int grant(UserConfig *u, const char *id, const char *role, struct storaged_error *err)
{
        Acl *acl;

        if (!record_lookup(&u->roles, "role", "role", role, err))
                return -ENOENT;
        acl = users_ensure_acl(u, "/", id, role);
        if (!acl)
                return -ENOMEM;
        acl->propagates = true;
        return 0;
}

static int add(Job *j, UserConfig *u, void *request, struct storaged_error *err)
{
        const char *id = request_get(request, "userid"), *password = request_get(request, "password");
        User *user;

        TRY(check_new(j, u, request, err));
        users_remove_user(u, id); /* drops the ACLs and memberships of a former user of that name */
        user = users_ensure_user(u, id);
        if (!user)
                return -ENOMEM;
        TRY(set_properties(&(UsersChange) { request, j, u }, user, err));
        if (request_get(request, "role"))
                TRY(grant(u, id, request_get(request, "role"), err));
        return password ? job_login_set_password(j, id, password, err) : 0;
}

/*
 * Adds a user. It first removes any secrets of an earlier user of that name, which remain if that user's line was
 * deleted with an editor.
 *
 * The secrets can't be removed while user.cfg is locked. So the job holds a separate lock, which keeps two requests for
 * the same name from running at once.
 */
static int run_add(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        if (r->core->locks)
                TRY(job_hold_lock(j, "storaged-new-user", LOCK_WAIT_BRIEF_USEC, err));
        TRY(job_edit_users(j, check_new, r, err));
        TRY(job_login_forget_user(j, request_get(r, "userid"), err));
        return job_edit_users(j, add, r, err);
}

static int modify(UsersChange *c, struct storaged_error *err)
{
        User *user = record_lookup(&c->users->users, "user", "userid", request_get(c->request, "userid"), err);

        return user ? set_properties(c, user, err) : -ENOENT;
}

static int change_user(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_change_users(j, r, modify, ret, err);
}

static int disable(Job *j, UserConfig *u, void *request, struct storaged_error *err)
{
        User *user = record_lookup(&u->users, "user", "userid", request_get(request, "userid"), err);

        (void) j;
        if (!user)
                return -ENOENT;
        user->is_enabled = false;
        return 0;
}

static int erase(Job *j, UserConfig *u, void *request, struct storaged_error *err)
{
        (void) j, (void) err;
        users_remove_user(u, request_get(request, "userid"));
        return 0;
}

/*
 * Deletes a user. The user is disabled first, so that an interruption never leaves an account without its second
 * factor; the deletion can then be repeated.
 */
static int run_delete(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        if (str_eq(request_get(r, "userid"), ROOT_USER))
                return error_set_param(
                        err, -EINVAL, "userid",
                        MSG(USER_CANNOT_DELETED_ONLY_DISABLED, "user '" ROOT_USER "' can't be deleted, only disabled"));
        TRY(job_edit_users(j, disable, r, err));
        TRY(job_login_forget_user(j, request_get(r, "userid"), err));
        return job_edit_users(j, erase, r, err);
}

/* --- checking who may use the routes for users */

static int require_realm(const Request *r, struct storaged_error *err)
{
        const char *id = request_get(r, "userid");

        if (!user_id_is_valid(id))
                return check_new_id(id, err);
        return access_require(r->core, r->user, PRIV_REALM_ALLOCATE_USER, "/access/realm", user_id_get_realm(id), err);
}

static int permit_add(const Request *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList groups = STRLIST_INIT;

        TRY(require_realm(r, err));
        if (request_get(r, "role"))
                TRY(access_require(r->core, r->user, PRIV_PERMISSIONS_MODIFY, "/", NULL, err));
        /*
         * Refuse to set a pam user's password here. The account already exists on the node, and may be able to become
         * root.
         */
        if (request_get(r, "password") && str_eq(user_id_get_realm(request_get(r, "userid")), "pam"))
                return error_set_param(
                        err, -EACCES, "password",
                        MSG(PERMISSION_CHECK_FAILED_SET,
                            "Permission check failed: only root@pam may set the password of a system account"));
        if (access_may(r->core, r->user, PRIV_USER_MODIFY, "/access/groups", NULL))
                return 0;
        TRY(request_get_words(r, "groups", &groups));
        if (groups.n == 0)
                return access_require(r->core, r->user, PRIV_USER_MODIFY, "/access/groups", NULL, err);
        for (size_t i = 0; i < groups.n; i++)
                TRY(access_require(r->core, r->user, PRIV_USER_MODIFY, "/access/groups", groups.items[i], err));
        return 0;
}

static int permit_read(const Request *r, struct storaged_error *err)
{
        return request_require_user(r, SEE_USER, err);
}

static int permit_modify(const Request *r, struct storaged_error *err)
{
        return request_require_user(r, PRIV_USER_MODIFY, err);
}

static int permit_delete(const Request *r, struct storaged_error *err)
{
        TRY(require_realm(r, err));
        return permit_modify(r, err);
}

#define TEXT(name_, max_, text_) { .name = (name_), .flags = PARAM_EMPTY, .max_length = (max_), .description = (text_) }
#define PROPERTIES                                                                            \
        FLAG_PARAM("enable", "Whether the user may log in; default: 1."), EXPIRE_PARAM,       \
                TEXT("firstname", 1024, "First name."), TEXT("lastname", 1024, "Last name."), \
                TEXT("email", 254, "Email address."), COMMENT_PARAM,                          \
                TEXT("keys", 4096, "Keys for a second factor that the realm requires."),      \
                WORDS_PARAM("groups", "The user's groups.")

static const ParamSpec list_params[] = {
        FLAG_PARAM("enabled", "Only enabled, or only disabled users."),
        FLAG_PARAM("full", "Include groups and tokens."),
        { 0 },
};
static const ParamSpec add_params[] = {
        { .name = "userid", .flags = PARAM_REQUIRED, .max_length = 256, .description = "User: NAME@REALM." },
        { .name = "password", .description = "Initial password, in the realm pve." },
        { .name = "role", .description = "A role that the user gets on /. Needs Permissions.Modify there." },
        PROPERTIES,
        { 0 },
};
static const ParamSpec modify_params[] = {
        PROPERTIES,
        FLAG_PARAM("append", "Add the groups to the current ones."),
        { 0 },
};

#define ON_GROUP " on /access/groups or on a group of the user"
#define ON_REALM "/access/realm/{realm}: Realm.AllocateUser; "

const Route user_routes[] = {
        { "GET", "/access/users", list_params, .permission = PERMIT_FILTERED, .description = "Users.",
          .handler = list_users },
        { "POST", "/access/users", add_params,
          .permission = PERMIT_IF(permit_add, ON_REALM "User.Modify on /access/groups or on all given groups"),
          .description = "Adds a user.", .job = { "add", "{userid}", run_add } },
        { "GET", "/access/users/{userid}", .permission = PERMIT_IF(permit_read, "User.Modify or Sys.Audit" ON_GROUP),
          .description = "One user.", .handler = get_user },
        { "PUT", "/access/users/{userid}", modify_params,
          .permission = PERMIT_IF(permit_modify, "User.Modify" ON_GROUP), .description = "Changes a user.",
          .job = USERS_JOB(change_user) },
        { "DELETE", "/access/users/{userid}", .permission = PERMIT_IF(permit_delete, ON_REALM "User.Modify" ON_GROUP),
          .description = "Deletes a user with its password, second factors, tokens and ACLs.",
          .job = { "delete", "{userid}", run_delete } },
        { 0 },
};
