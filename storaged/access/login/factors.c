/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses, checks and changes the second factors in tfa.cfg.
 *
 * For each type of factor, a user has an array of entries {"id", "created", "enable", "description", "entry"}. Recovery
 * keys are stored as "recovery": {"secret", "created", "entries"}. Each of those entries is a key's HMAC, or null once
 * the key was used.
 *
 * Data that we don't understand never lets anybody log in.
 */
#include "access/login/factors.h"

#include <nettle/base16.h>
#include <nettle/hmac.h>

#include "access/login/crypto.h"
#include "access/login/totp.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define RECOVERY_KEYS 10
#define HASH_SIZE (2 * SHA256_DIGEST_SIZE + 1)

static bool is_object(const json_object *o)
{
        return json_object_is_type(o, json_type_object);
}

static size_t count(const json_object *array)
{
        return json_object_is_type(array, json_type_array) ? json_object_array_length(array) : 0;
}

static char first_character(const char *text)
{
        return text[strspn(text, " \t\r\n")];
}

bool factors_is_old_format(const char *text)
{
        return first_character(text) && first_character(text) != '{';
}

/* Parses the format of Proxmox VE 6, whose lines are USERID:TYPE:DATA. */
static int parse_old_format(const char *text, json_object *users)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;

        TRY(strlist_split(&lines, text, "\r\n"));
        for (size_t i = 0; i < lines.n; i++) {
                char *user = lines.items[i] + strspn(lines.items[i], " \t"), *rest = strchrnul(user, ':');

                if (!*user || *user == '#')
                        continue;
                if (!str_skip(rest, ":oath:") && !str_skip(rest, ":u2f:") && !str_skip(rest, ":yubico:"))
                        return -EBADMSG;
                *rest = '\0';
                JSON_SET(users, J_VALUE(user, json_checked(json_tokener_parse("{\"old-format\":{}}"))));
        }
        return 0;
}

int factors_parse(const char *text, json_object **ret)
{
        AUTO_JSON *file = NULL;
        const char *json = first_character(text) == '{' ? text : "{}";
        int r = json_parse(json, strlen(json), &file);

        if (r >= 0 && !json_object_object_get_ex(file, "users", NULL))
                JSON_SET(file, J_VALUE("users", json_empty_object()));
        if (r >= 0 && factors_is_old_format(text))
                r = parse_old_format(text, json_get(file, "users"));
        if (r < 0 || !is_object(json_get(file, "users")))
                return r == -ENOMEM ? r : -EBADMSG;
        json_object_object_foreach (json_get(file, "users"), user, factors) {
                (void) user;
                if (!is_object(factors))
                        return -EBADMSG;
        }
        *ret = TAKE(file);
        return 0;
}

static bool is_enabled(json_object *entry)
{
        return json_get_bool(entry, "enable", true);
}

bool factors_are_required(json_object *factors)
{
        if (!factors)
                return false;
        json_object_object_foreach (factors, type, entries) {
                (void) type;
                if (is_object(entries) || json_object_is_type(entries, json_type_string))
                        return true;
                for (size_t i = 0; i < count(entries); i++)
                        if (is_enabled(json_object_array_get_idx(entries, i)))
                                return true;
        }
        return false;
}

/*
 * Returns the URI of a TOTP key, or NULL if the key is disabled. "entry" is the URI until its first use, and then
 * {"totp": URI, "last-count": period}.
 */
static const char *get_uri(json_object *entry)
{
        if (!is_enabled(entry))
                return NULL;
        if (json_get_string(entry, "entry"))
                return json_get_string(entry, "entry");
        return json_get_string(json_get(entry, "entry"), "totp");
}

int factors_get_challenge(json_object *factors, json_object **ret)
{
        AUTO_JSON *challenge = json_empty_object();
        AUTO_JSON *unused = json_array();
        const json_object *totps = json_get(factors, "totp"),
                          *keys = json_get(json_get(factors, "recovery"), "entries");
        Totp totp;

        for (size_t i = 0; i < count(totps); i++)
                if (totp_parse(get_uri(json_object_array_get_idx(totps, i)), &totp) >= 0)
                        JSON_SET(challenge, J_BOOLEAN("totp", true));
        for (size_t i = 0; i < count(keys); i++)
                if (json_object_array_get_idx(keys, i))
                        json_array_append(unused, json_object_new_uint64(i));
        if (count(unused) > 0)
                JSON_SET(challenge, J_VALUE("recovery", TAKE(unused)));
        if (json_object_object_length(challenge) == 0)
                return -ENOKEY;
        *ret = TAKE(challenge);
        return 0;
}

static int mark_used(json_object *entry, json_object *used, int64_t period)
{
        json_object *old = json_get(entry, "entry");
        AUTO_JSON *state = is_object(old) ? json_object_get(old) : json_empty_object();

        if (period <= json_get_int(state, "last-count", -1) || period <= json_get_int(used, get_uri(entry), -1))
                return -EALREADY;
        JSON_SET(used, J_INT(get_uri(entry), period));
        if (state != old)
                JSON_SET(state, J_STRING("totp", get_uri(entry)));
        JSON_SET(state, J_INT("last-count", period));
        JSON_SET(entry, J_VALUE("entry", TAKE(state)));
        return 0;
}

int factors_use_totp(json_object *factors, json_object *used, const char *code, int64_t now)
{
        const json_object *entries = json_get(factors, "totp");

        for (size_t i = 0; i < count(entries); i++) {
                json_object *entry = json_object_array_get_idx(entries, i);
                Totp totp;
                int64_t period = totp_parse(get_uri(entry), &totp) < 0 ? -1 : totp_check(&totp, code, now);

                if (period >= 0)
                        return mark_used(entry, used, period);
        }
        return -EKEYREJECTED;
}

static void hash_key(const char *secret, const char *key, char ret[static HASH_SIZE])
{
        uint8_t digest[SHA256_DIGEST_SIZE];
        struct hmac_sha256_ctx hmac;

        hmac_sha256_set_key(&hmac, strlen(secret), (const uint8_t *) secret);
        hmac_sha256_update(&hmac, strlen(key), (const uint8_t *) key);
        hmac_sha256_digest(&hmac, sizeof(digest), digest);
        base16_encode_update(ret, sizeof(digest), digest);
        ret[HASH_SIZE - 1] = '\0';
}

int factors_use_recovery(json_object *factors, const char *key)
{
        json_object *recovery = json_get(factors, "recovery"), *hashes = json_get(recovery, "entries");
        const char *secret = json_get_string(recovery, "secret");
        char hash[HASH_SIZE];

        if (!secret)
                return -EKEYREJECTED;
        hash_key(secret, key, hash);
        for (size_t i = 0; i < count(hashes); i++)
                if (crypto_is_equal(hash, HASH_SIZE - 1,
                                    json_object_get_string(json_object_array_get_idx(hashes, i)) ?: ""))
                        return json_object_array_put_idx(hashes, i, NULL) < 0 ? -ENOMEM : 0;
        return -EKEYREJECTED;
}

static void push_row(json_object *rows, const char *type, json_object *entry)
{
        AUTO_JSON *row = json_empty_object();

        JSON_SET(row, J_STRING("type", type), J_STRING("id", json_get_string(entry, "id") ?: type),
                 J_INT("created", json_get_int(entry, "created", 0)), J_BOOL01("enable", is_enabled(entry)),
                 J_STRING("description", json_get_string(entry, "description") ?: ""));
        json_array_append(rows, TAKE(row));
}

json_object *factors_list(json_object *factors)
{
        AUTO_JSON *rows = json_array();

        if (!factors || !rows)
                return TAKE(rows);
        json_object_object_foreach (factors, type, entries) {
                if (is_object(entries))
                        push_row(rows, type, entries);
                for (size_t i = 0; i < count(entries); i++)
                        push_row(rows, type, json_object_array_get_idx(entries, i));
        }
        return TAKE(rows);
}

/* Finds the factor with that id. Returns its type and stores its index, or returns NULL. */
static const char *locate(json_object *factors, const char *id, size_t *ret_index)
{
        if (!factors)
                return NULL;
        json_object_object_foreach (factors, type, entries) {
                for (size_t i = 0; i < count(entries); i++)
                        if (str_eq(json_get_string(json_object_array_get_idx(entries, i), "id"), id)) {
                                *ret_index = i;
                                return type;
                        }
        }
        return NULL;
}

json_object *factors_find(json_object *factors, const char *id)
{
        size_t index = 0;
        const char *type = locate(factors, id, &index);

        return type ? json_object_array_get_idx(json_get(factors, type), index) : NULL;
}

bool factors_remove(json_object *factors, const char *id)
{
        size_t index = 0;
        const char *type = is_object(json_get(factors, id)) ? id : locate(factors, id, &index);

        if (!type)
                return false;
        if (count(json_get(factors, type)) > 1)
                (void) json_object_array_del_idx(json_get(factors, type), index, 1);
        else
                json_object_object_del(factors, type);
        return true;
}

int factors_add_totp(json_object *factors, const char *id, const char *uri, const char *description, int64_t now)
{
        AUTO_JSON *entry = json_empty_object();

        JSON_SET(entry, J_STRING("id", id), J_TEXT("description", description ?: ""), J_INT("created", now),
                 J_STRING("entry", uri));
        if (count(json_get(factors, "totp")) == 0)
                JSON_SET(factors, J_VALUE("totp", json_array()));
        json_array_append(json_get(factors, "totp"), TAKE(entry));
        return 0;
}

static int push_key(const char *secret, json_object *keys, json_object *hashes)
{
        char key[sizeof("0000-0000-0000-0000")], hash[HASH_SIZE];

        TRY(crypto_make_hex(key, sizeof(key)));
        key[4] = key[9] = key[14] = '-';
        hash_key(secret, key, hash);
        json_array_append(keys, json_string(key));
        json_array_append(hashes, json_string(hash));
        return 0;
}

int factors_add_recovery(json_object *factors, int64_t now, json_object **ret_keys)
{
        AUTO_JSON *recovery = json_empty_object();
        AUTO_JSON *keys = json_array();
        AUTO_JSON *hashes = json_array();
        char secret[17];

        TRY(crypto_make_hex(secret, sizeof(secret)));
        for (size_t i = 0; i < RECOVERY_KEYS; i++)
                TRY(push_key(secret, keys, hashes));
        JSON_SET(recovery, J_STRING("secret", secret), J_VALUE("entries", TAKE(hashes)), J_INT("created", now));
        JSON_SET(factors, J_VALUE("recovery", TAKE(recovery)));
        *ret_keys = TAKE(keys);
        return 0;
}
