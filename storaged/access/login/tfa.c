/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks a second factor at login. The check uses only data in memory, and counts a failure before the job waits, so
 * parallel guesses can't exceed the limit.
 *
 * Only used codes and lock-outs are written to tfa.cfg, so that the other nodes learn of them. If the file can't be
 * written, as without quorum, only this node remembers them. A recovery key is refused in that case, because it could
 * not be marked as used and would stay valid forever.
 */
#include "access/login/tfa.h"

#include <time.h>

#include "access/access.h"
#include "access/login/domains.h"
#include "access/login/factors.h"
#include "access/login/realm.h"
#include "access/login/state.h"
#include "access/login/totp.h"
#include "access/names.h"
#include "base/log.h"
#include "base/try.h"
#include "wire/json-literal.h"

/* The limits for wrong second factors, which are the same as in Proxmox VE. */
#define TOTP_FAILURES_MAX 8
#define FAILURES_MAX 100
#define LOCK_S 3600

/*
 * Parses tfa.cfg. A damaged file yields an object without "users", which refuses all logins. The previous content must
 * not stay in force, because it may lack somebody's new factor.
 */
static int parse_file(const char *text, size_t len, void **ret)
{
        json_object *file = NULL;
        int r = strlen(text) == len ? factors_parse(text, &file) : -EBADMSG;

        if (r == -EBADMSG) {
                log_error("priv/tfa.cfg is damaged: nobody can log in with a password until it is repaired");
                file = json_empty_object();
        }
        *ret = file;
        return file ? 0 : -ENOMEM;
}

static void free_file(void *file)
{
        (void) json_object_put(file);
}

const ClusterFileType login_tfa_file = { "priv/tfa.cfg", "file-priv_tfa_cfg", parse_file, free_file };

json_object *tfa_get_users(Core *c, struct storaged_error *err)
{
        json_object *users = json_get((json_object *) cluster_file_get(c, &login_tfa_file), "users");

        if (!users)
                (void) login_fail_unread(&login_tfa_file, err);
        return users;
}

static int add_old_keys(Core *c, const char *userid, json_object *realm, json_object *factors)
{
        const User *user = records_find(&access_get_users(c)->users, userid);
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;
        char digits[DOMAIN_PART_SIZE], step[DOMAIN_PART_SIZE];

        TRY(strlist_split(&keys, user && user->keys ? user->keys : "", ",; "));
        for (size_t i = 0; i < keys.n; i++) {
                AUTO(freep) char *uri = NULL;

                if (totp_convert_key(keys.items[i], domain_get_part(realm, "tfa", "digits", digits),
                                     domain_get_part(realm, "tfa", "step", step), &uri) >= 0)
                        TRY(factors_add_totp(factors, "user.cfg", uri, NULL, 0));
        }
        return 0;
}

/*
 * Sets *ret to a copy of those second factors of the user that the realm accepts. Leaves *ret unchanged if the user
 * needs no second factor.
 */
static int get_factors(Core *c, const char *userid, json_object **ret, struct storaged_error *err)
{
        json_object *realm = realm_find(c, user_id_get_realm(userid), err), *users = tfa_get_users(c, err);
        json_object *stored = json_get(users, userid);
        AUTO_JSON *factors = NULL;
        char type[DOMAIN_PART_SIZE];

        if (!realm || !users)
                return err->code;
        if (!json_get(realm, "tfa") && !factors_are_required(stored))
                return 0;
        if (stored ? json_object_deep_copy(stored, &factors, NULL) < 0 : !(factors = json_empty_object()))
                return -ENOMEM;
        if (str_eq(domain_get_part(realm, "tfa", "type", type), "oath"))
                TRY(add_old_keys(c, userid, realm, factors));
        else if (json_get(realm, "tfa"))
                json_object_object_del(factors, "totp");
        *ret = TAKE(factors);
        return 0;
}

int tfa_get_challenge(Core *c, const char *userid, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *factors = NULL;
        int r = get_factors(c, userid, &factors, err);

        if (r >= 0 && factors)
                r = factors_get_challenge(factors, ret);
        if (r == -ENOKEY)
                return error_set(err, r,
                                 MSG(SECOND_FACTOR_REQUIRED,
                                     "a second factor is required, but the user has no usable TOTP or recovery key"));
        return r;
}

static int copy_locks(json_object *to, const void *data, struct storaged_error *err)
{
        json_object *from = (json_object *) data;
        int64_t until = json_get_int(from, FACTORS_LOCKED_UNTIL, 0);

        if (until > time(NULL))
                JSON_SET(to, J_INT(FACTORS_LOCKED_UNTIL, until));

        (void) err;
        if (json_get_bool(from, FACTORS_TOTP_LOCKED, false))
                JSON_SET(to, J_BOOLEAN(FACTORS_TOTP_LOCKED, true));
        return 0;
}

int login_add_tfa_locks(Core *c, const char *userid, json_object *row)
{
        TRY(copy_locks(row, json_get(tfa_get_users(c, NULL), userid), NULL));
        TRY(copy_locks(row, json_get(c->login->attempts, userid), NULL));
        if (json_get(row, FACTORS_TOTP_LOCKED))
                JSON_SET(row, J_BOOL01(FACTORS_TOTP_LOCKED, true));
        return 0;
}

/* Returns a new reference to this node's memory of the user's second-factor attempts, or NULL if memory is short. */
static json_object *get_attempts(const Core *c, const char *userid)
{
        if (!json_get(c->login->attempts, userid))
                JSON_SET(c->login->attempts, J_VALUE(userid, json_tokener_parse("{\"used\":{}}")));
        return json_object_get(json_get(c->login->attempts, userid));
}

/*
 * Counts a wrong second factor, and returns true when the limit is reached. The counter is then reset, so that it does
 * not keep the user locked out here after an unlock on another node.
 */
static bool count_up(json_object *attempts, const char *counter, int limit)
{
        int64_t n = (json_get_int(attempts, counter, 0) + 1) % limit;

        JSON_SET(attempts, J_INT(counter, n));
        return n == 0;
}

static void count_failure(Job *j, const char *userid, json_object *attempts, bool is_totp)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        bool locks_totp = is_totp && count_up(attempts, "totp-failures", TOTP_FAILURES_MAX);
        bool locks_all = count_up(attempts, "failures", FAILURES_MAX);

        if (!locks_totp && !locks_all)
                return;
        if (locks_totp)
                JSON_SET(attempts, J_BOOL01(FACTORS_TOTP_LOCKED, true));
        if (locks_all)
                JSON_SET(attempts, J_INT(FACTORS_LOCKED_UNTIL, time(NULL) + LOCK_S));
        log_warning("user '%s' is locked out after too many wrong second factors; see 'pvesm user tfa unlock'", userid);
        if (job_tfa_edit(j, userid, LOGIN_LOCK_WAIT_USEC, copy_locks, attempts, &err) < 0)
                return;
        if (locks_totp)
                json_object_object_del(attempts, FACTORS_TOTP_LOCKED);
        if (locks_all)
                json_object_object_del(attempts, FACTORS_LOCKED_UNTIL);
}

typedef struct Response {
        const char *key, *code; /* a recovery key, or else a TOTP code */
        int64_t now;
} Response;

static int use(json_object *factors, json_object *used, const Response *response, struct storaged_error *err)
{
        int r = response->key ? factors_use_recovery(factors, response->key)
                              : factors_use_totp(factors, used, response->code, response->now);

        if (r == -EALREADY)
                return error_set(err, r, MSG(TOTP_CODE_USED, "the TOTP code was used before"));
        if (r < 0)
                return error_set(err, r, "wrong %s", response->key ? MSG(RECOVERY_KEY, "recovery key") : "TOTP code");
        if (response->key)
                json_object_object_del(factors, FACTORS_TOTP_LOCKED);
        return 0;
}

static int use_stored(json_object *factors, const void *response, struct storaged_error *err)
{
        AUTO_JSON *used = json_empty_object();

        return use(factors, used, response, err);
}

int job_tfa_verify(Job *j, const char *userid, const char *text, struct storaged_error *err)
{
        const Response response = { str_skip(text, "recovery:"), str_skip(text, "totp:") ?: text, time(NULL) };
        Core *c = job_get_core(j);
        AUTO_JSON *attempts = get_attempts(c, userid);
        AUTO_JSON *factors = NULL;
        int r;

        if (!attempts)
                return -ENOMEM;
        TRY(get_factors(c, userid, &factors, err));
        if (!factors)
                return error_set(err, -ENOKEY, MSG(USER_NO_SECOND_FACTOR, "the user has no second factor"));
        TRY(copy_locks(factors, attempts, err));
        if (json_get_int(factors, FACTORS_LOCKED_UNTIL, 0) > response.now ||
            (!response.key && json_get_bool(factors, FACTORS_TOTP_LOCKED, false)))
                return error_set(err, -EKEYREJECTED, MSG(SECOND_FACTOR_LOCKED, "the second factor is locked"));
        r = use(factors, json_get(attempts, "used"), &response, err);
        if (r < 0) {
                count_failure(j, userid, attempts, !response.key);
                return r;
        }
        r = job_tfa_edit(j, userid, LOGIN_LOCK_WAIT_USEC, use_stored, &response, err);
        const bool may_stay_unstored = !response.key && r != -EALREADY && r != -ECANCELED;
        if (r < 0 && !may_stay_unstored)
                return r;
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        tfa_reset_attempts(c, userid);
        return 0;
}

void tfa_reset_attempts(const Core *c, const char *userid)
{
        static const char *const keys[] = { "failures", "totp-failures", FACTORS_TOTP_LOCKED, FACTORS_LOCKED_UNTIL };
        json_object *attempts = json_get(c->login->attempts, userid);

        for (size_t i = 0; attempts && i < sizeof(keys) / sizeof(keys[0]); i++)
                json_object_object_del(attempts, keys[i]);
}
