/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passwords and token secrets: checking, setting and removing them. */
#include "base/alloc.h"
#include "base/message.h"
#include "access/login/crypto.h"
#include "access/login/domains.h"
#include "access/login/realm.h"
#include "access/login/secret-lines.h"
#include "access/login/state.h"
#include "access/login/tfa.h"
#include "access/names.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define PASSWORD_MIN 8
#define PASSWORD_MAX 64

static int parse_secrets(SecretFormat format, const char *name, const char *text, size_t len, void **ret)
{
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };

        if (strlen(text) == len)
                TRY(secret_lines_check(format, text, &ignored));
        else
                TRY(ignored_add(&ignored, 0,
                                MSG(ALL_FOLLOWS_FIRST_NUL_BYTE_IGNORED,
                                    "all that follows its first NUL byte is ignored: save it as UTF-8")));
        ignored_report(name, &ignored);
        return secret_index_new(format, text, (SecretIndex **) ret);
}

static int parse_shadow(const char *text, size_t len, void **ret)
{
        return parse_secrets(SECRET_SHADOW, login_shadow_file.name, text, len, ret);
}

static int parse_tokens(const char *text, size_t len, void **ret)
{
        return parse_secrets(SECRET_TOKEN, login_token_file.name, text, len, ret);
}

static void free_index(void *index)
{
        (void) secret_index_free(index);
}

const ClusterFileType login_shadow_file = { "priv/shadow.cfg", "file-priv_shadow_cfg", parse_shadow, free_index,
                                            login_on_shadow };
const ClusterFileType login_token_file = { "priv/token.cfg", "file-priv_token_cfg", parse_tokens, free_index };

Slice login_find_hash(const SecretIndex *shadow, const char *userid)
{
        char name[USER_ID_MAX];

        if (!str_ends_with(userid, "@pve"))
                return (Slice) { "", 0 };
        (void) snprintf(name, sizeof(name), "%.*s", (int) (strlen(userid) - strlen("@pve")), userid);
        return secret_index_find(shadow, name);
}

/* Returns the user's name without the realm. The caller frees it. */
static char *name_of(const char *userid)
{
        return xstrndup(userid, (size_t) (user_id_get_realm(userid) - 1 - userid));
}

static int make_args(Core *c, const char *userid, const char *password, json_object **ret, struct storaged_error *err)
{
        json_object *realm = realm_find(c, user_id_get_realm(userid), err);
        AUTO_JSON *args = realm ? realm_make_args(c, user_id_get_realm(userid), realm) : NULL;
        AUTO(freep) char *name = name_of(userid);

        if (!realm || realm_check_protected(c, user_id_get_realm(userid), err) < 0)
                return err->code;
        JSON_SET(args, J_STRING("user", name), J_STRING("password", password));
        *ret = TAKE(args);
        return 0;
}

static int add_hash(Core *c, json_object *args, struct storaged_error *err)
{
        const SecretIndex *shadow = cluster_file_get(c, &login_shadow_file);
        Slice hash;

        if (!shadow)
                return login_fail_unread(&login_shadow_file, err);
        hash = secret_index_find(shadow, json_get_string(args, "user"));
        if (hash.len == 0)
                return error_set(err, -EKEYREJECTED, MSG(NO_PASSWORD_SET, "no password is set"));
        JSON_SET(args, J_VALUE("hash", json_checked(json_object_new_string_len(hash.data, (int) hash.len))));
        return 0;
}

int job_check_password(Job *j, const char *userid, const char *password, const char *address,
                       struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *args = NULL;
        int r = make_args(c, userid, password, &args, err);
        VerifierCall call = { .args = args, .realm = user_id_get_realm(userid), .address = address, .user = userid };

        if (r < 0)
                return r;
        if (!password[0])
                return error_set(err, -EKEYREJECTED, MSG(EMPTY_PASSWORD, "empty password"));
        if (str_eq(call.realm, "pve")) {
                call.op = "hash-check";
                call.is_hash = true;
                TRY(add_hash(c, args, err));
        } else if (str_eq(call.realm, "pam")) {
                call.op = "pam-check";
                JSON_SET(args, J_STRING("address", address));
        } else if (domain_is_directory(json_get(args, "config"))) {
                call.op = "ldap-check";
        } else {
                return error_set(err, -EOPNOTSUPP,
                                 MSG(REALMS_TYPE_NOT_SUPPORTED, "realms of type '%s' are not supported"),
                                 login_get_realm_type(c, call.realm));
        }
        return job_verify(j, c->login->verifiers, &call, NULL, err);
}

typedef struct Change {
        SecretFormat format;
        const char *name, *secret;
        bool is_all_tokens; /* remove all tokens of the user `name` */
} Change;

static int edit_secret(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const Change *change = data;

        (void) j;
        if (strlen(text) != len)
                return error_set(err, -EBADMSG,
                                 MSG(PRIV_CFG_CONTAINS_NUL_BYTE, "priv/%s.cfg contains a NUL byte: repair it first"),
                                 change->format == SECRET_SHADOW ? "shadow" : "token");
        if (change->is_all_tokens)
                return secret_lines_remove_tokens(text, change->name, to);
        return secret_lines_set(change->format, text, change->name, change->secret, to);
}

static int store_hash(Job *j, const char *userid, const char *hash, struct storaged_error *err)
{
        AUTO(freep) char *name = name_of(userid);

        return job_edit_file(j, &login_shadow_file, edit_secret, &(Change) { SECRET_SHADOW, name, hash }, err);
}

int login_check_new_password(Core *c, const char *userid, const char *password, struct storaged_error *err)
{
        const char *realm = user_id_get_realm(userid);
        size_t n_characters = 0;

        if (!realm_find(c, realm, err))
                return err->code;
        if (!str_eq(realm, "pve") && !str_eq(realm, "pam"))
                return error_set_param(err, -EINVAL, "password",
                                       MSG(PASSWORDS_REALM_KEPT_SERVER,
                                           "the passwords of realm '%s' are kept by its server: set it there"),
                                       realm);
        for (const char *p = password; *p; p++)
                n_characters += (*p & 0xc0) != 0x80;
        if (n_characters < PASSWORD_MIN || n_characters > PASSWORD_MAX)
                return error_set_param(err, -EINVAL, "password",
                                       MSG(PASSWORD_MUST_HAVE_CHARACTERS, "a password must have %d to %d characters"),
                                       PASSWORD_MIN, PASSWORD_MAX);
        return 0;
}

int job_login_set_password(Job *j, const char *userid, const char *password, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const char *realm = user_id_get_realm(userid);
        bool is_ours = str_eq(realm, "pve");
        VerifierCall call = { .op = is_ours ? "hash-make" : "pam-change", .realm = realm, .is_hash = is_ours };
        AUTO_JSON *args = NULL;
        AUTO_JSON *hash = NULL;

        TRY(login_check_new_password(c, userid, password, err));
        TRY(make_args(c, userid, password, &args, err));
        call.args = args;
        TRY(job_verify(j, c->login->verifiers, &call, &hash, err));
        if (is_ours)
                return store_hash(j, userid, json_object_get_string(hash), err);
        job_login_end_sessions(j, userid);
        return 0;
}

int job_login_forget_user(Job *j, const char *userid, struct storaged_error *err)
{
        Change tokens = { SECRET_TOKEN, userid, .is_all_tokens = true };

        TRY(job_edit_file(j, &login_token_file, edit_secret, &tokens, err));
        if (str_eq(user_id_get_realm(userid), "pve"))
                TRY(store_hash(j, userid, NULL, err));
        return job_tfa_forget(j, userid, err);
}

int job_login_new_token(Job *j, const char *tokenid, char ret[static LOGIN_SECRET_SIZE], struct storaged_error *err)
{
        int r = crypto_make_uuid(ret);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_GENERATE_SECRET, "can't generate a secret: %s"), strerror(-r));
        return job_edit_file(j, &login_token_file, edit_secret, &(Change) { SECRET_TOKEN, tokenid, ret }, err);
}

int job_login_forget_token(Job *j, const char *tokenid, struct storaged_error *err)
{
        return job_edit_file(j, &login_token_file, edit_secret, &(Change) { SECRET_TOKEN, tokenid }, err);
}
