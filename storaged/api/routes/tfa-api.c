/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /access/tfa: the second factors of users. */
#include "access/access.h"
#include "access/login.h"
#include "access/login/factors.h"
#include "access/login/tfa.h"
#include "api/params-decode.h"
#include "api/routes/login-api.h"
#include "base/log.h"
#include "base/try.h"
#include "wire/json-literal.h"

enum { TFA_ADD, TFA_UPDATE, TFA_REMOVE };

static bool is_visible(const Request *r, const char *userid)
{
        return str_eq(userid, r->user) ||
               access_may_manage_user(r->core, r->user, PRIV_USER_MODIFY | PRIV_SYS_AUDIT, userid);
}

static int may_see(const Request *r, struct storaged_error *err)
{
        if (!is_visible(r, request_get(r, "userid")))
                return error_set(err, -EACCES, "Permission check failed (/access/groups, Sys.Audit|User.Modify)");
        return 0;
}

static int may_change(const Request *r, struct storaged_error *err)
{
        return str_eq(request_get(r, "userid"), r->user) ? 0 : login_api_check_manager(r, err);
}

static json_object *list_users(const Request *r, json_object *users)
{
        AUTO_JSON *rows = json_array();

        json_object_object_foreach (users, userid, factors) {
                json_object *row;

                if (!is_visible(r, userid))
                        continue;
                row = JSON_OBJECT(J_STRING("userid", userid));
                json_array_append(rows, row);
                JSON_SET(row, J_VALUE("entries", json_checked(factors_list(factors))));
                if (login_add_tfa_locks(r->core, userid, row) < 0)
                        return NULL;
        }
        return TAKE(rows);
}

static void reply_entry(Request *r, json_object *factors, const char *id)
{
        AUTO_JSON *rows = factors_list(factors);

        for (size_t i = 0; rows && i < json_object_array_length(rows); i++)
                if (str_eq(json_get_string(json_object_array_get_idx(rows, i), "id"), id)) {
                        request_reply(r, json_object_array_get_idx(rows, i));
                        return;
                }
        request_fail_status(r, 404, "id", MSG(SECOND_FACTOR_NOT_EXIST, "second factor '%s' does not exist"), id);
}

static void get(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *userid = request_get(r, "userid"), *id = request_get(r, "id");
        json_object *users = tfa_get_users(r->core, &err);

        if (!users || (userid && login_api_check_user(r, &err) < 0))
                request_fail(r, err.code, &err);
        else if (id)
                reply_entry(r, json_get(users, userid), id);
        else
                request_reply_take(r, userid ? factors_list(json_get(users, userid)) : list_users(r, users));
}

static int run_change(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        static const char *const done[] = { [TFA_ADD] = "added", [TFA_UPDATE] = "changed", [TFA_REMOVE] = "removed" };
        const Request *r = data;
        const char *userid = request_get(r, "userid");
        TfaChange change = { .id = request_get(r, "id") };
        int n;

        PARAMS_DECODE(&r->params, r->route->params, TfaChange, &change);
        if (str_eq(request_get(r, "type"), "totp") != (change.uri != NULL))
                return error_set_param(
                        err, -EINVAL, "totp",
                        MSG(TYPE_TOTP_NEEDS_PARAMETER, "type totp needs this parameter, and no other type takes it"));
        TRY(login_api_confirm(j, r, "password", err));
        if (r->route->op == TFA_ADD)
                n = TRY(job_tfa_add(j, userid, &change, ret, err));
        else
                n = TRY((r->route->op == TFA_UPDATE ? job_tfa_update : job_tfa_remove)(j, userid, &change, err));
        log_info("%s %s a second factor of user '%s'", r->user, done[r->route->op], userid);
        return n;
}

static void change_factor(Request *r)
{
        login_api_run(r, "tfa", run_change);
}

static int run_unlock(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *userid = request_get(r, "userid");
        AUTO_JSON *locks = json_empty_object();

        TRY(login_api_check_user(r, err));
        TRY(login_add_tfa_locks(r->core, userid, locks));
        TRY(job_tfa_unlock(j, userid, err));
        log_info("%s unlocked the second factors of user '%s'", r->user, userid);
        *ret = json_object_new_int(json_object_object_length(locks) > 0);
        return 0;
}

#define DESCRIPTION                                                                                            \
        OPTION(TfaChange, description, "description", PARAM_STRING, "A note, such as the name of the device.", \
               .flags = PARAM_EMPTY, .max_length = 255)

static const ParamSpec add_params[] = {
        { .name = "type",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = (const char *const[]) { "totp", "recovery", NULL },
          .description = "A TOTP key, or ten recovery keys." },
        OPTION(TfaChange, uri, "totp", PARAM_STRING, "The key, as an otpauth://totp/ URI.", .max_length = 1024),
        OPTION(TfaChange, code, "value", PARAM_STRING, "The current code of that key."),
        DESCRIPTION,
        LOGIN_CONFIRMATION("password"),
        { 0 },
};

static const ParamSpec update_params[] = {
        OPTION(TfaChange, is_enabled, "enable", PARAM_BOOLEAN, "Whether it is used for logins.",
               OPTION_GIVEN(TfaChange, sets_enabled)),
        DESCRIPTION,
        LOGIN_CONFIRMATION("password"),
        { 0 },
};

static const ParamSpec remove_params[] = { LOGIN_CONFIRMATION("password"), { 0 } };

#define MAY_SEE PERMIT_IF(may_see, "the user itself, or User.Modify or Sys.Audit on one of its groups")
#define MAY_CHANGE PERMIT_IF(may_change, "the user itself, or User.Modify on one of its groups")

const Route tfa_routes[] = {
        { "GET", "/access/tfa", .permission = PERMIT_FILTERED, .description = "The second factors of all users.",
          .handler = get },
        { "GET", "/access/tfa/{userid}", .permission = MAY_SEE, .description = "The second factors of a user.",
          .handler = get },
        { "POST", "/access/tfa/{userid}", add_params, ROUTE_NO_TOKEN, TFA_ADD, MAY_CHANGE,
          "Adds a second factor. Recovery keys are shown only once.", change_factor },
        { "GET", "/access/tfa/{userid}/{id}", .permission = MAY_SEE, .description = "One second factor.",
          .handler = get },
        { "PUT", "/access/tfa/{userid}/{id}", update_params, ROUTE_NO_TOKEN, TFA_UPDATE, MAY_CHANGE,
          "Changes a second factor.", change_factor },
        { "DELETE", "/access/tfa/{userid}/{id}", remove_params, ROUTE_NO_TOKEN, TFA_REMOVE, MAY_CHANGE,
          "Removes a second factor.", change_factor },
        { "PUT", "/access/users/{userid}/unlock-tfa",
          .permission = PERMIT_IF(login_api_check_manager, "User.Modify on one of the user's groups"),
          .description = "Ends a lock-out after wrong second factors; answers whether there was one.",
          .job = { "unlock-tfa", "{userid}", run_unlock } },
        { 0 },
};
