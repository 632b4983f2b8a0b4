/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles one attempt to log in. The user presents a password, a login ticket that is still valid, or the second factor
 * that an earlier attempt has asked for.
 */
#include <time.h>

#include "access/access.h"
#include "access/login/domains.h"
#include "access/login/realm.h"
#include "access/login/state.h"
#include "access/login/tfa.h"
#include "access/names.h"
#include "access/rights.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "wire/json-literal.h"

typedef struct Outcome {
        char user[LOGIN_ID_SIZE];
        json_object *challenge; /* set if the second factor is still missing */
        bool is_renewal;
        int64_t since; /* the user's login tickets are valid only if issued at or after this time */
} Outcome;

static void outcome_deinit(Outcome *o)
{
        json_putp(&o->challenge);
}

static int refuse(int r, const char *address, const char *user, struct storaged_error *err)
{
        if (r == -ECANCELED)
                return r;
        login_log_failure(r, address, user, err->text[0] ? err->text : strerror(-r));
        /* For any other user, this answer would reveal that the user exists. */
        if ((r == -ETIMEDOUT || r == -EAGAIN) && str_eq(user, "root@pam"))
                return error_set(err, -ENOKEY,
                                 MSG(PAM_NOT_CHECKED_PASSWORD_TIME, "PAM has not checked the password in time: try "
                                                                    "again, or look for a slow service in /etc/pam.d"));
        return error_set(err, -EKEYREJECTED, MSG(AUTHENTICATION_FAILURE, "authentication failure"));
}

const User *login_find_user(Core *c, const UserConfig *u, const char *userid, struct storaged_error *err)
{
        const char *realm = user_id_get_realm(userid);
        const User *found = NULL;

        if (!domain_ignores_case(realm_find(c, realm, NULL)))
                return records_find(&u->users, userid);
        for (size_t i = 0; i < u->users.n; i++) {
                const User *user = u->users.items[i];

                if (strcasecmp(user->record.id, userid) != 0 || !str_eq(user_id_get_realm(user->record.id), realm))
                        continue;
                if (found) {
                        (void) error_set_param(
                                err, -EEXIST, "userid",
                                MSG(USERS_DIFFER_ONLY_CASE, "the users '%s' and '%s' differ only in case"),
                                found->record.id, user->record.id);
                        return NULL;
                }
                found = user;
        }
        return found;
}

static int check_user(Core *c, char *user, struct storaged_error *err)
{
        struct storaged_error ambiguity = STORAGED_ERROR_INIT;
        json_object *realm;
        const char *obstacle;
        const User *found;

        if (!user_id_is_valid(user))
                return error_set(err, -EKEYREJECTED, MSG(INVALID_USER_NAME, "invalid user name: use NAME@REALM"));
        realm = realm_find(c, user_id_get_realm(user), err);
        if (!realm || access_check_known(c, err) < 0)
                return err->code == -ENOENT ? -EKEYREJECTED : err->code;
        found = login_find_user(c, access_get_users(c), user, &ambiguity);
        if (ambiguity.code < 0)
                return error_set(err, -EKEYREJECTED, "%s", ambiguity.text);
        if (found)
                (void) strcpy(user, found->record.id); /* use the spelling in user.cfg, which differs only in case */
        obstacle = rights_get_obstacle(access_get_users(c), user, time(NULL));
        return obstacle ? error_set(err, -EKEYREJECTED, "the user %s", obstacle) : 0;
}

/*
 * Accepts a valid login ticket in place of a password. Returns -EBADMSG if the text is not a ticket. An expired ticket
 * must not be passed to the realm as a password, because the realm may lock the account after wrong passwords.
 */
static int renew(Core *c, const char *ticket, Outcome *o, struct storaged_error *err)
{
        KeyRing ring = login_get_keys(c);
        char owner[LOGIN_ID_SIZE];
        Slice text = { ticket, strlen(ticket) };
        int r;

        r = signed_check_ticket(&ring, text, time(NULL), owner, sizeof(owner));
        if (r == -EBADMSG)
                return r;
        if (r < 0)
                return error_set(err, r, "the ticket %s", r == -EKEYEXPIRED ? "has expired" : "is invalid");
        o->is_renewal = str_eq(owner, o->user);
        if (!o->is_renewal && !str_eq(owner, ROOT_USER))
                return error_set(err, -EKEYREJECTED, "the ticket belongs to '%s'", owner);
        TRY(check_user(c, owner, err));
        TRY(login_check_ticket(c, owner, signed_get_time(SIGNED_TICKET, text), err));
        if (!o->is_renewal)
                log_info(ROOT_USER " asks for a ticket of user '%s'", o->user);
        return 0;
}

static int prove(Job *j, const LoginAttempt *a, Outcome *o, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        int r;

        if (a->challenge) {
                KeyRing ring = login_get_keys(c);
                Slice text = { a->challenge, strlen(a->challenge) };

                if (signed_check(&ring, SIGNED_CHALLENGE, o->user, text, time(NULL)) < 0)
                        return error_set(err, -EKEYREJECTED, "the tfa-challenge is invalid or has expired");
                TRY(login_check_session(c, o->user, signed_get_time(SIGNED_CHALLENGE, text), err));
                return job_tfa_verify(j, o->user, a->password, err);
        }
        r = renew(c, a->password, o, err);
        if (r != -EBADMSG)
                return r;
        TRY(job_check_password(j, o->user, a->password, a->address, err));
        return a->otp && a->otp[0] ? job_tfa_verify(j, o->user, a->otp, err)
                                   : tfa_get_challenge(c, o->user, &o->challenge, err);
}

static int check_privileges(Core *c, const LoginAttempt *a, const Outcome *o, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        char path[ACL_PATH_MAX];
        bool has_all =
                acl_path_normalize(a->path, path) && strlist_split(&names, a->privileges, ",; ") >= 0 && names.n > 0;

        if (o->challenge)
                return error_set(err, -EKEYREJECTED, "the second factor is missing");
        for (size_t i = 0; has_all && i < names.n; i++)
                has_all = access_get_privileges(c, o->user, path, NULL) & privilege_from_name(names.items[i]);
        return has_all ? 0 : error_set(err, -EKEYREJECTED, "the user lacks the privileges that were asked for");
}

static int add_ticket(Core *c, const Outcome *o, json_object *answer)
{
        KeyRing ring = login_get_keys(c);
        const char *factors = o->challenge ? json_text(o->challenge) : "";
        const SignedKind kind = o->challenge ? SIGNED_CHALLENGE : SIGNED_TICKET;
        int64_t now = time(NULL), issued = now > o->since ? now : o->since;
        AUTO(freep) char *csrf = signed_make(&ring, SIGNED_CSRF, o->user, NULL, now), *ticket = NULL;

        /* A login in the same second as a logout would get the very ticket that was revoked. */
        while (login_is_logged_out(c, o->user, issued))
                issued++;
        if (factors)
                ticket = signed_make(&ring, kind, o->user, factors, issued);
        if (!ticket || !csrf)
                return -ENOMEM;
        JSON_SET(answer, J_STRING("ticket", ticket), J_STRING("CSRFPreventionToken", csrf));
        return 0;
}

static json_object *make_answer(Core *c, const Outcome *o, bool has_ticket)
{
        AUTO_JSON *answer = JSON_OBJECT(J_STRING("username", o->user));

        if (has_ticket && add_ticket(c, o, answer) < 0)
                return NULL;
        if (o->challenge) {
                JSON_SET(answer, J_INT("NeedTFA", 1));
                return TAKE(answer);
        }
        JSON_SET(answer, J_VALUE("cap", json_checked(access_get_capabilities(c, o->user))));
        if (membership_is_cluster(c->members) && access_may(c, o->user, PRIV_SYS_AUDIT, "/", NULL))
                JSON_SET(answer, J_STRING("clustername", membership_get_name(c->members)));
        return TAKE(answer);
}

/*
 * Checks that the user was not replaced by another of the same name while the credentials were verified. The job must
 * not wait between this check and the signing of the login ticket.
 */
static int check_same_user(Core *c, Outcome *o, struct storaged_error *err)
{
        cluster_files_expire(c);
        TRY(check_user(c, o->user, err));
        return login_check_session(c, o->user, o->since, err);
}

/* Runs all checks of a login, and prepares the signing of its ticket. */
static int verify_attempt(Job *j, const LoginAttempt *a, Outcome *o, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        TRY(check_user(c, o->user, err));
        TRY(login_get_valid_since(c, o->user, &o->since, err));
        TRY(prove(j, a, o, err));
        if (a->path)
                TRY(check_privileges(c, a, o, err));
        job_login_prepare_key(j);
        job_login_store_sessions(j);
        return check_same_user(c, o, err);
}

int job_login(Job *j, const LoginAttempt *a, json_object **ret, struct storaged_error *err)
{
        AUTO(outcome_deinit) Outcome o = { 0 };
        const char *at = strrchr(a->username, '@');
        bool adds_realm = a->realm && a->realm[0] && !(at && str_eq(at + 1, a->realm));
        Core *c = job_get_core(j);
        int r;

        (void) snprintf(o.user, sizeof(o.user), "%s%s%s", a->username, adds_realm ? "@" : "",
                        adds_realm ? a->realm : "");
        r = verify_attempt(j, a, &o, err);
        if (r < 0)
                return refuse(r, a->address, o.user, err);
        *ret = make_answer(c, &o, !a->path);
        if (!*ret)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!o.challenge)
                log_full(o.is_renewal ? LOG_DEBUG : LOG_INFO, 0, NULL, "successful auth for user '%s' from %s", o.user,
                         a->address[0] ? a->address : "this node");
        return 0;
}

int job_login_confirm(Job *j, const char *userid, const char *password, const char *address, struct storaged_error *err)
{
        int r = job_check_password(j, userid, password, address, err);

        return r < 0 ? refuse(r, address, userid, err) : 0;
}
