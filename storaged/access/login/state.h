/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the files of access/login/ share. */
#include "access/login.h"
#include "access/login/secret-lines.h"
#include "access/login/signed.h"
#include "access/login/verifiers.h"

/*
 * How long a login waits for a file's lock before it continues without writing the file. The time is short, because
 * clients wait only 5 s for a login.
 */
#define LOGIN_LOCK_WAIT_USEC UINT64_C(2000000)

typedef struct Login {
        Verifiers *verifiers;
        SigningKey local_key;
        json_object *attempts; /* by user: what this node knows about their second factors (tfa.c) */
        Records unstored;      /* the changes of sessions that are not stored yet (sessions.c) */
        json_object *logouts;  /* the tickets that were logged out on this node (logouts.c) */
} Login;

bool login_can_write(const Core *c);
KeyRing login_get_keys(Core *c);
/*
 * Creates the cluster's key for signing login tickets if there is none, or begins to replace an old key. Logins still
 * work if that fails.
 */
void job_login_prepare_key(Job *j);
/*
 * Logs a failed login in one line. dist/fail2ban.conf matches that line only if `code` says that the credentials were
 * checked and are bad.
 */
void login_log_failure(int code, const char *address, const char *user, const char *reason);
/* Reports -EAGAIN for a cluster file that could not be read yet. */
int login_fail_unread(const ClusterFileType *type, struct storaged_error *err);
/* Checks a password with the user's realm (password.c). The text in `err` is only for the log, not for the client. */
int job_check_password(Job *j, const char *userid, const char *password, const char *address,
                       struct storaged_error *err);
/* Finds the password hash of a user of the realm pve in shadow.cfg. Its length is 0 if there is none. */
Slice login_find_hash(const SecretIndex *shadow, const char *userid);

/* --- sessions.c: checking whether a user's tickets have been revoked */
/* Gets the earliest issue time that a valid login ticket of the user can have. */
int login_get_valid_since(Core *c, const char *user, int64_t *ret, struct storaged_error *err);
/*
 * Returns -EKEYREJECTED if the user's sessions were ended after a login ticket or second-factor challenge was issued at
 * the time `issued`.
 */
int login_check_session(Core *c, const char *user, int64_t issued, struct storaged_error *err);
void login_on_shadow(Core *c, const void *before, const void *shadow);
/* Ends the user's sessions. A change of a password in shadow.cfg does that by itself. */
void job_login_end_sessions(Job *j, const char *user);

/* --- logouts.c */
bool login_is_logged_out(Core *c, const char *user, int64_t issued);
/* Like login_check_session(), for a login ticket. It is also refused after a logout. */
int login_check_ticket(Core *c, const char *user, int64_t issued, struct storaged_error *err);
