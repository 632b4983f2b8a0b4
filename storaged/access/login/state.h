/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the files of access/login/ share. */
#include "access/login.h"
#include "access/login/secret-lines.h"
#include "access/login/signed.h"
#include "access/login/verifiers.h"

/* A login does without a write that would take longer: clients wait only 5 s. */
#define LOGIN_LOCK_WAIT_USEC UINT64_C(2000000)

typedef struct Login {
        Verifiers *verifiers;
        SigningKey local_key;
        json_object *attempts; /* by user: what this node knows about their second factors (tfa.c) */
        Records unstored;      /* sessions.c */
} Login;

bool login_can_write(const Core *c);
KeyRing login_get_keys(Core *c);
/* Creates the cluster's key if there is none, or begins to replace an old one. Logins go on if that fails. */
void job_login_prepare_key(Job *j);
/* One line. dist/fail2ban.conf matches it only if `code` says that the credentials were checked and are bad. */
void login_log_failure(int code, const char *address, const char *user, const char *reason);
/* -EAGAIN, for a file of which cluster_file_get() has no content. */
int login_fail_unread(const ClusterFileType *type, struct storaged_error *err);
/* password.c: asks the user's realm. `err` is for the log only. */
int job_check_password(Job *j, const char *userid, const char *password, const char *address,
                       struct storaged_error *err);
/* Of a user of the realm pve, in the content of shadow.cfg; its length is 0 if there is none. */
Slice login_find_hash(const SecretIndex *shadow, const char *userid);

/* --- sessions.c */
/* The time that the user's tickets must have at least. */
int login_get_valid_since(Core *c, const char *user, int64_t *ret, struct storaged_error *err);
/* -EKEYREJECTED if the session of a ticket or challenge with that time has ended. */
int login_check_session(Core *c, const char *user, int64_t issued, struct storaged_error *err);
void login_on_shadow(Core *c, const void *before, const void *shadow);
/* Call this before the hash is stored. Otherwise the new password ends the user's sessions. */
void job_login_announce_hash(Job *j, const char *user, const char *hash);
