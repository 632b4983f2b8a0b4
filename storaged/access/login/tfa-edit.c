/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes tfa.cfg. */
#include <time.h>

#include "access/access.h"
#include "access/login.h"
#include "access/login/crypto.h"
#include "access/login/factors.h"
#include "access/login/tfa.h"
#include "access/login/totp.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define FACTORS_MAX 32 /* for each user, so that nobody can fill the file */

static int edit_locked(Job *j, const ClusterLock *lock, const char *userid, tfa_edit_fn edit, const void *data,
                       struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *file = NULL;
        AUTO_JSON *before = NULL;
        json_object *users;
        const char *next;
        size_t len = 0;
        int r;

        TRY(job_read_file(j, &login_tfa_file, &text, &len, err));
        if (strlen(text) != len || factors_parse(text, &file) < 0)
                return error_set(err, -EBADMSG, MSG(PRIV_TFA_CFG_DAMAGED, "priv/tfa.cfg is damaged: repair it first"));
        users = json_get(file, "users");
        if (json_object_deep_copy(file, &before, NULL) < 0)
                return -ENOMEM;
        if (!json_get(users, userid))
                JSON_SET(users, J_VALUE(userid, json_empty_object()));
        r = edit(json_get(users, userid), data, err);
        if (json_object_object_length(json_get(users, userid)) == 0)
                json_object_object_del(users, userid);
        if (r < 0 || json_object_equal(file, before))
                return r;
        if (factors_is_old_format(text))
                return error_set(err, -EPERM,
                                 MSG(PRIV_TFA_CFG_FORMAT_PVE, "priv/tfa.cfg has the format of Proxmox VE 6: change any "
                                                              "second factor in Proxmox VE to convert it"));
        next = json_text(file);
        return next ? job_write_file(j, &login_tfa_file, lock, next, err) : -ENOMEM;
}

int job_tfa_edit(Job *j, const char *userid, uint64_t wait_usec, tfa_edit_fn edit, const void *data,
                 struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r;

        if (!job_get_core(j)->locks)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(CHANGING_SECOND_FACTOR_NEEDS, "changing a second factor needs a running storaged"));
        r = job_lock(j, login_tfa_file.lock, false, wait_usec, &lock, err);
        if (r >= 0)
                r = edit_locked(j, lock, userid, edit, data, err);
        (void) cluster_lock_release(lock);
        return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
}

/*
 * Sets the user's field `keys` to "x" while the user has a second factor, because Proxmox VE displays that flag. A
 * field that contains real keys is left unchanged.
 */
static int mark_user(Job *j, UserConfig *u, void *userid, struct storaged_error *err)
{
        User *user = records_find(&u->users, userid);
        json_object *users = tfa_get_users(job_get_core(j), err);

        if (!users)
                return err->code;
        if (!user)
                return 0;
        if (user->keys && !str_eq(user->keys, "x") && !str_skip(user->keys, "x!"))
                return 0;
        record_set_text(&user->keys, json_get(users, userid) ? "x" : NULL);
        return 0;
}

static int edit_and_mark(Job *j, const char *userid, tfa_edit_fn edit, const void *data, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int r = TRY(job_tfa_edit(j, userid, LOCK_WAIT_BRIEF_USEC, edit, data, err));

        /*
         * Ignore a failure to update user.cfg, because the second factor is in force anyway, and the user must still
         * receive new recovery keys.
         */
        (void) job_edit_users(j, mark_user, (void *) userid, &ignored);
        return r;
}

static size_t count_factors(json_object *factors)
{
        AUTO_JSON *rows = factors_list(factors);

        return rows ? json_object_array_length(rows) : SIZE_MAX;
}

typedef struct Addition {
        const TfaChange *change;
        json_object *answer;
} Addition;

static int add_totp(json_object *factors, const void *data, struct storaged_error *err)
{
        const Addition *a = data;
        AUTO_JSON *used = json_empty_object();
        const int64_t now = time(NULL);
        char id[CRYPTO_UUID_SIZE];
        Totp totp;

        if (totp_parse(a->change->uri, &totp) < 0)
                return error_set_param(
                        err, -EINVAL, "totp",
                        MSG(INVALID_URI_USE_OTPAUTH_TOTP_LABEL,
                            "invalid URI: use otpauth://totp/LABEL?secret=BASE32, with the secret in upper case and "
                            "without padding; digits, period, algorithm and issuer may follow"));
        if (totp_check(&totp, a->change->code ?: "", now) < 0)
                return error_set_param(
                        err, -EINVAL, "value",
                        MSG(NOT_CURRENT_CODE_KEY, "this is not the current code of the key: check it, and the clocks"));
        if (count_factors(factors) >= FACTORS_MAX)
                return error_set(err, -EPERM,
                                 MSG(USER_HAS_SECOND_FACTORS, "the user has %d second factors: remove one first"),
                                 FACTORS_MAX);
        TRY(crypto_make_uuid(id));
        TRY(factors_add_totp(factors, id, a->change->uri, a->change->description, now));
        /* The code has been shown now, so it must not work for a login. It may already be used up. */
        (void) factors_use_totp(factors, used, a->change->code, now);
        JSON_SET(a->answer, J_STRING("id", id));
        return 0;
}

static int add_recovery(json_object *factors, const void *data, struct storaged_error *err)
{
        const Addition *a = data;
        json_object *keys = NULL;

        if (json_get(factors, "recovery"))
                return error_set_param(
                        err, -EEXIST, "type",
                        MSG(USER_ALREADY_RECOVERY_KEYS, "the user already has recovery keys: remove them first"));
        TRY(factors_add_recovery(factors, time(NULL), &keys));
        JSON_SET(a->answer, J_VALUE("recovery", keys), J_STRING("id", "recovery"));
        return 0;
}

int job_tfa_add(Job *j, const char *userid, const TfaChange *change, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();
        int r = TRY(
                edit_and_mark(j, userid, change->uri ? add_totp : add_recovery, &(Addition) { change, answer }, err));

        *ret = TAKE(answer);
        return r;
}

static int fail_missing(const char *id, struct storaged_error *err)
{
        return error_set_param(err, -ENOENT, "id", MSG(SECOND_FACTOR_NOT_EXIST, "second factor '%s' does not exist"),
                               id);
}

static int update(json_object *factors, const void *data, struct storaged_error *err)
{
        const TfaChange *change = data;
        json_object *entry = factors_find(factors, change->id);

        if (str_eq(change->id, "recovery"))
                return error_set_param(
                        err, -EINVAL, "id",
                        MSG(RECOVERY_KEYS_CAN_ONLY_ADDED, "recovery keys can only be added and removed"));
        if (!entry)
                return fail_missing(change->id, err);
        if (change->sets_enabled)
                JSON_SET(entry, J_BOOLEAN("enable", change->is_enabled));
        JSON_SET(entry, J_STRING("description", change->description));
        return 0;
}

int job_tfa_update(Job *j, const char *userid, const TfaChange *change, struct storaged_error *err)
{
        return job_tfa_edit(j, userid, LOCK_WAIT_BRIEF_USEC, update, change, err);
}

static int remove_factors(json_object *factors, const void *id, struct storaged_error *err)
{
        if (id && !factors_remove(factors, id))
                return fail_missing(id, err);
        /* Recovery keys only stand in for an authenticator, so they go with the last one. */
        const bool has_recovery = json_get(factors, "recovery");
        if (id && count_factors(factors) > (has_recovery ? 1 : 0))
                return 0;
        json_object_object_foreach (factors, key, value) {
                (void) value;
                json_object_object_del(factors, key);
        }
        return 0;
}

int job_tfa_remove(Job *j, const char *userid, const TfaChange *change, struct storaged_error *err)
{
        return edit_and_mark(j, userid, remove_factors, change->id, err);
}

static int unlock(json_object *factors, const void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        json_object_object_del(factors, FACTORS_TOTP_LOCKED);
        json_object_object_del(factors, FACTORS_LOCKED_UNTIL);
        return 0;
}

static int edit_and_reset(Job *j, const char *userid, tfa_edit_fn edit, struct storaged_error *err)
{
        int r = TRY(job_tfa_edit(j, userid, LOCK_WAIT_BRIEF_USEC, edit, NULL, err));

        tfa_reset_attempts(job_get_core(j), userid);
        return r;
}

int job_tfa_unlock(Job *j, const char *userid, struct storaged_error *err)
{
        return edit_and_reset(j, userid, unlock, err);
}

int job_tfa_forget(Job *j, const char *userid, struct storaged_error *err)
{
        return edit_and_reset(j, userid, remove_factors, err);
}
