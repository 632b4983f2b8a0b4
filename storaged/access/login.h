/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Authenticates callers by passwords, second factors, login tickets and API tokens. The code is in access/login/. */
#include "core/config/cluster-file.h"
#include "access/users.h"
#include "core/job/background-task.h"

#define LOGIN_ID_SIZE (USER_ID_MAX + 256) /* the buffer size for the id of a user or token */
#define LOGIN_SECRET_SIZE 37

extern const ClusterFileType login_domains_file, login_shadow_file, login_token_file, login_tfa_file, login_keys_file,
        login_sessions_file, login_logouts_file;

/* Sets Core.login. storaged-login is expected in the directory of storaged-worker. */
int login_open(Core *c, const char *worker_path);
/* Frees the state of logins. Call it after all jobs have ended. */
void login_close(Core *c);

/*
 * Resolves the symbolic links of an absolute path in the helper process storaged-login. *ret gets the result as a JSON
 * string.
 */
int job_login_resolve_path(Job *j, const char *path, json_object **ret, struct storaged_error *err);

/* --- authenticating each API request */

typedef struct LoginHeaders {
        const char *cookie, *authorization, *csrf; /* NULL if absent */
        const char *address;
        bool needs_csrf;
} LoginHeaders;

/*
 * Checks a request's credentials, and stores the user or token in `ret`. Never waits. Returns -ENOKEY if there are no
 * credentials. Returns -EKEYREJECTED if they are invalid, with the reason phrase that clients expect in `err`.
 */
int login_authenticate(Core *c, const LoginHeaders *h, char ret[static LOGIN_ID_SIZE], struct storaged_error *err);

/* --- sessions, which end when their user is deleted or disabled */

/* Called when user.cfg has changed. Ends the sessions of deleted and disabled users. */
void login_on_users(Core *c, const void *before, const void *users);
/*
 * Writes the session changes that this node has detected, such as for a deleted user, to the cluster's session file for
 * the other nodes. A failed write is retried later.
 */
void job_login_store_sessions(Job *j);

/* Gets the issue time of the request's login ticket. Returns -ENOKEY if it has no valid one. */
int login_get_ticket_time(Core *c, const LoginHeaders *h, int64_t *ret);
/* Revokes the user's login tickets that have these issue times. */
int job_login_log_out(Job *j, const char *user, const int64_t *issued, size_t n);

/* --- checking passwords and issuing tickets */

typedef struct LoginAttempt {
        const char *username, *password, *address;
        const char *realm, *otp, *challenge; /* each may be NULL */
        const char *path, *privileges; /* optional: check these privileges on this path, and issue no login ticket */
} LoginAttempt;

/*
 * Logs a user in, and returns the answer for POST /access/ticket. Every refusal is the same -EKEYREJECTED; only the log
 * has the reason.
 */
int job_login(Job *j, const LoginAttempt *a, json_object **ret, struct storaged_error *err);
/* Checks the password of a user who is logged in, and refuses like job_login(). */
int job_login_confirm(Job *j, const char *userid, const char *password, const char *address,
                      struct storaged_error *err);

/* --- secrets of users and tokens; each job takes its file's lock */

int login_check_new_password(Core *c, const char *userid, const char *password, struct storaged_error *err);
int job_login_set_password(Job *j, const char *userid, const char *password, struct storaged_error *err);
/* Removes the password, the token secrets and the second factors. The lock of user.cfg must not be held. */
int job_login_forget_user(Job *j, const char *userid, struct storaged_error *err);
/* Creates a secret for the token, and replaces any old one. */
int job_login_new_token(Job *j, const char *tokenid, char ret[static LOGIN_SECRET_SIZE], struct storaged_error *err);
int job_login_forget_token(Job *j, const char *tokenid, struct storaged_error *err);

/*
 * Finds the user for a login name, ignoring case if the realm does. Returns NULL if no user matches. If several match,
 * returns NULL and sets `err` to -EEXIST.
 */
const User *login_find_user(Core *c, const UserConfig *u, const char *userid, struct storaged_error *err);
/* Returns the realm's type, borrowed; or NULL if there is no such realm. */
const char *login_get_realm_type(Core *c, const char *realm);
/* Adds "totp-locked" and "tfa-locked-until" if they apply. */
int login_add_tfa_locks(Core *c, const char *userid, json_object *row);

/* Replaces the key that signs login tickets when the key is a day old. */
extern const BackgroundTask login_key_background_task;
