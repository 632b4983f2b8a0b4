/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Second factors: checking them at a login (tfa.c), and changing them (tfa-edit.c). */
#include "core/job/job.h"

/* Returns {USERID: factors} of tfa.cfg (factors.h), borrowed. Returns NULL and sets `err` if the file can't be read. */
json_object *tfa_get_users(Core *c, struct storaged_error *err);
/*
 * Gets the challenge for the user's second factor, and leaves *ret alone if the password is enough. Fails if the user
 * needs a factor and has none that can be checked.
 */
int tfa_get_challenge(Core *c, const char *userid, json_object **ret, struct storaged_error *err);
/* Checks a second factor. `text` is "totp:CODE", CODE or "recovery:KEY". */
int job_tfa_verify(Job *j, const char *userid, const char *text, struct storaged_error *err);
/* Resets this node's counts of the user's wrong second factors. */
void tfa_reset_attempts(const Core *c, const char *userid);

typedef struct TfaChange {
        const char *id;          /* the factor to update or remove; NULL removes all */
        const char *uri, *code;  /* a new TOTP key and its current code; NULL adds recovery keys */
        const char *description; /* may be NULL */
        bool is_enabled, sets_enabled;
} TfaChange;

/* Adds a second factor. *ret gets {"id", "recovery": [KEY]}. */
int job_tfa_add(Job *j, const char *userid, const TfaChange *change, json_object **ret, struct storaged_error *err);
int job_tfa_update(Job *j, const char *userid, const TfaChange *change, struct storaged_error *err);
int job_tfa_remove(Job *j, const char *userid, const TfaChange *change, struct storaged_error *err);
int job_tfa_unlock(Job *j, const char *userid, struct storaged_error *err);
/* Removes all factors of a user who is being deleted. */
int job_tfa_forget(Job *j, const char *userid, struct storaged_error *err);

/*
 * A callback that changes one user's second factors while tfa.cfg is locked. `factors` is an empty object if the user
 * has none.
 */
typedef int (*tfa_edit_fn)(json_object *factors, const void *data, struct storaged_error *err);
int job_tfa_edit(Job *j, const char *userid, uint64_t wait_usec, tfa_edit_fn edit, const void *data,
                 struct storaged_error *err);
