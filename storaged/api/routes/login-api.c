/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the routes for logging in (/access/ticket) and for changing a password (/access/password). */
#include "api/routes/login-api.h"

#include "access/access.h"
#include "access/login.h"
#include "access/names.h"
#include "api/params-decode.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/try.h"

#define REFUSAL_USEC (3 * USEC_PER_SEC) /* how long a refused login is delayed; clients time out after 5 s */

static int on_pause_over(sd_event_source *timer, uint64_t usec, void *request)
{
        (void) usec;
        (void) sd_event_source_set_destroy_callback(timer, NULL);
        (void) sd_event_source_set_floating(timer, false); /* this frees the timer */
        request_fail_status(request, 401, NULL, MSG(AUTHENTICATION_FAILURE, "authentication failure"));
        return 0;
}

/*
 * Releases a refused login request if the event loop ends while its answer is being delayed. The connection is gone by
 * then.
 */
static void drop_request(void *request)
{
        (void) request_unref(request);
}

/*
 * Sends the result of a login. A refusal over HTTPS is delayed, so that all refusals take equally long whatever their
 * reason. The delay occupies no job or process.
 */
static void on_done(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Request *r = userdata;
        const bool is_refusal = err && err->code == -EKEYREJECTED;
        sd_event_source *timer = NULL;

        if (!is_refusal || !r->is_https ||
            sd_event_add_time(r->core->event, &timer, CLOCK_MONOTONIC, r->begun_usec + REFUSAL_USEC, 0, on_pause_over,
                              r) < 0) {
                request_on_reply(r, reply, err);
                return;
        }
        (void) sd_event_source_set_destroy_callback(timer, drop_request);
        (void) sd_event_source_set_floating(timer, true);
        (void) sd_event_source_unref(timer);
}

void login_api_run(Request *r, const char *name,
                   int (*run)(Job *j, void *data, json_object **ret, struct storaged_error *err))
{
        const char *id = request_get(r, "userid");

        if (!id)
                id = request_get(r, "username");
        if (!id)
                id = request_get(r, "realm");

        /* Start the delay for a refused login now, so that a client can't use it up by sending its body late. */
        r->begun_usec = now_usec();
        job_begin(r->core, &(JobSpec) { .name = name, .id = id, .run = run, .data = r }, on_done, r);
}

int login_api_check_user(const Request *r, struct storaged_error *err)
{
        const char *userid = request_get(r, "userid");

        TRY(access_check_known(r->core, err));
        if (!records_find(&access_get_users(r->core)->users, userid))
                return error_set_param(err, -ENOENT, "userid", MSG(USER_NOT_EXIST, "user '%s' does not exist"), userid);
        return 0;
}

int login_api_confirm(Job *j, const Request *r, const char *param, struct storaged_error *err)
{
        if (!str_eq(r->user, ROOT_USER)) {
                if (!request_get(r, param))
                        return error_set_param(
                                err, -EINVAL, param,
                                MSG(CONFIRM_CHANGE_OWN_PASSWORD, "confirm this change with your own password"));
                TRY(job_login_confirm(j, r->user, request_get(r, param), r->address, err));
        }
        return login_api_check_user(r, err);
}

int login_api_check_manager(const Request *r, struct storaged_error *err)
{
        const char *userid = request_get(r, "userid");

        if (str_eq(userid, ROOT_USER))
                return error_set(err, -EACCES,
                                 "Permission check failed: " MSG(ONLY_ROOT_PAM_MAY_CHANGE,
                                                                 "only root@pam may change its credentials"));
        if (!access_may_manage_user(r->core, r->user, PRIV_USER_MODIFY, userid))
                return error_set(err, -EACCES, "Permission check failed (/access/groups, User.Modify)");
        return 0;
}

static void get_ticket(Request *r)
{
        request_reply(r, NULL);
}

static int run_login(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Request *r = data;
        LoginAttempt attempt = { .address = r->address };

        PARAMS_DECODE(&r->params, r->route->params, LoginAttempt, &attempt);
        if (!attempt.path != !attempt.privileges)
                return error_set_param(err, -EINVAL, attempt.path ? "privs" : "path",
                                       MSG(PATH_PRIVS_MUST_GIVEN_TOGETHER, "path and privs must be given together"));
        return job_login(j, &attempt, ret, err);
}

static void post_ticket(Request *r)
{
        login_api_run(r, "login", run_login);
}

#define LOGOUT_TICKETS_MAX 64

static int run_logout(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Request *r = data;
        const LoginHeaders headers = { .cookie = request_header(r, "Cookie"),
                                       .authorization = request_header(r, "Authorization") };
        AUTO(strlist_deinit) StrList earlier = STRLIST_INIT;
        int64_t issued[1 + LOGOUT_TICKETS_MAX];

        (void) ret;
        if (!r->is_https || login_get_ticket_time(r->core, &headers, &issued[0]) < 0)
                return error_set(err, -EINVAL,
                                 MSG(LOGOUT_NEEDS_TICKET, "a logout needs the login ticket that is to end"));
        TRY(strlist_split(&earlier, request_get(r, "earlier") ?: "", ", "));
        for (size_t i = 0; i < earlier.n; i++)
                if (i >= LOGOUT_TICKETS_MAX || parse_i64(earlier.items[i], &issued[1 + i]) < 0)
                        return error_set_param(err, -EINVAL, "earlier",
                                               MSG(GIVE_ISSUE_TIMES, "give up to %d times, in seconds since 1970"),
                                               LOGOUT_TICKETS_MAX);
        return job_login_log_out(j, r->user, issued, 1 + earlier.n);
}

static void delete_ticket(Request *r)
{
        login_api_run(r, "logout", run_logout);
}

static int may_set_password(const Request *r, struct storaged_error *err)
{
        const char *userid = request_get(r, "userid"),
                   *realm = user_id_is_valid(userid) ? user_id_get_realm(userid) : NULL;

        if (str_eq(userid, r->user))
                return 0;
        if (str_eq(realm, "pam"))
                return error_set(
                        err, -EACCES,
                        "Permission check failed: " MSG(ONLY_ROOT_PAM_MAY_SET,
                                                        "only root@pam may set another system user's password"));
        TRY(login_api_check_manager(r, err));
        return access_require(r->core, r->user, PRIV_REALM_ALLOCATE_USER, "/access/realm", realm, err);
}

static int run_password(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Request *r = data;
        int n = login_api_confirm(j, r, "confirmation-password", err);

        (void) ret;
        if (n >= 0)
                n = job_login_set_password(j, request_get(r, "userid"), request_get(r, "password"), err);
        if (n >= 0)
                log_info("%s changed the password of user '%s'", r->user, request_get(r, "userid"));
        return n;
}

static void put_password(Request *r)
{
        login_api_run(r, "passwd", run_password);
}

static const ParamSpec ticket_params[] = {
        OPTION(LoginAttempt, username, "username", PARAM_STRING, "NAME@REALM, or NAME with `realm`.",
               .flags = PARAM_REQUIRED, .max_length = 256),
        OPTION(LoginAttempt, realm, "realm", PARAM_STRING, "The user's realm.", .flags = PARAM_EMPTY, .max_length = 32),
        OPTION(LoginAttempt, password, "password", PARAM_STRING,
               "The password, or a valid ticket to renew. With tfa-challenge: the second factor.",
               .flags = PARAM_REQUIRED | PARAM_EMPTY | PARAM_MULTILINE),
        OPTION(LoginAttempt, otp, "otp", PARAM_STRING, "The second factor: totp:CODE or recovery:KEY.",
               .flags = PARAM_EMPTY),
        OPTION(LoginAttempt, challenge, "tfa-challenge", PARAM_STRING, "The ticket of an answer with NeedTFA."),
        OPTION(LoginAttempt, path, "path", PARAM_STRING, "Only check that the user has `privs` on this path.",
               .max_length = 256),
        OPTION(LoginAttempt, privileges, "privs", PARAM_STRING, "The privileges to check.", .flags = PARAM_LIST),
        { .name = "new-format", .type = PARAM_BOOLEAN, .description = "Ignored." },
        { 0 },
};

static const ParamSpec logout_params[] = {
        { .name = "earlier",
          .flags = PARAM_EMPTY,
          .description = "The issue times of the session's earlier tickets, which end too; separated by commas." },
        { 0 },
};

static const ParamSpec password_params[] = {
        { .name = "userid", .flags = PARAM_REQUIRED, .max_length = 256, .description = "User: NAME@REALM." },
        { .name = "password", .flags = PARAM_REQUIRED, .description = "The new password: 8 to 64 characters." },
        LOGIN_CONFIRMATION("confirmation-password"),
        { 0 },
};

const Route login_routes[] = {
        { "GET", "/access/ticket", .permission = PERMIT_PUBLIC,
          .description = "Does nothing; clients use it to test the connection.", .handler = get_ticket },
        { "POST", "/access/ticket", ticket_params, ROUTE_NO_TOKEN, .permission = PERMIT_PUBLIC,
          .description = "Logs in, or renews a ticket.", .handler = post_ticket },
        { "DELETE", "/access/ticket", logout_params, ROUTE_NO_TOKEN, .permission = PERMIT_USER,
          .description = "Logs out: the ticket of this request ends on all nodes.", .handler = delete_ticket },
        { "PUT", "/access/password", password_params, ROUTE_NO_TOKEN,
          .permission =
                  PERMIT_IF(may_set_password,
                            "the user itself, or Realm.AllocateUser on its realm and User.Modify on one of its groups"),
          .description = "Sets a password. In realm pam, it changes on this node only.", .handler = put_password },
        { 0 },
};
