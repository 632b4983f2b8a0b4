/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Looks up and changes authentication realms. The password of a realm's bind_dn is kept in priv/realm/NAME.pw, which
 * only the helper storaged-login reads.
 */
#include "access/login/realm.h"

#include <regex.h>

#include "access/login/domains.h"
#include "access/login/state.h"
#include "access/names.h"
#include "base/alloc.h"
#include "base/digest.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"

typedef struct Realms {
        json_object *all, *unprotected;
        char digest[DIGEST_SHA1_HEX];
} Realms;

static void free_file(void *value)
{
        Realms *realms = value;

        json_putp(&realms->all);
        json_putp(&realms->unprotected);
        free(realms);
}

static int parse_file(const char *bytes, size_t len, void **ret)
{
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        AUTO(freep) char *text = NULL;
        Realms *realms = xcalloc(1, sizeof(*realms));
        int r = domains_decode(bytes, len, &text);

        if (r >= 0)
                r = domains_parse(text, &realms->all);
        if (r >= 0)
                r = domains_check(text, realms->all, &ignored, &realms->unprotected);
        if (r < 0) {
                free_file(realms);
                return r;
        }
        ignored_report(login_domains_file.name, &ignored);
        digest_sha1_hex(bytes, len, realms->digest);
        *ret = realms;
        return 0;
}

const ClusterFileType login_domains_file = { "domains.cfg", "file-domains_cfg", parse_file, free_file };

json_object *realm_get_all(Core *c, struct storaged_error *err)
{
        const Realms *realms = cluster_file_get(c, &login_domains_file);

        if (!realms)
                (void) login_fail_unread(&login_domains_file, err);
        return realms ? realms->all : NULL;
}

static json_object *find_in(json_object *all, const char *name, struct storaged_error *err)
{
        json_object *realm = realm_id_is_valid(name) ? json_get(all, name) : NULL;

        if (all && !realm)
                (void) error_set_param(err, -ENOENT, "realm", MSG(REALM_NOT_EXIST, "realm '%s' does not exist"), name);
        return realm;
}

json_object *realm_find(Core *c, const char *name, struct storaged_error *err)
{
        return find_in(realm_get_all(c, err), name, err);
}

int realm_check_protected(Core *c, const char *name, struct storaged_error *err)
{
        const Realms *realms = cluster_file_get(c, &login_domains_file);
        uint64_t line = realms ? json_get_uint(realms->unprotected, name, 0) : 0;

        if (line > 0)
                return error_set(err, -EAGAIN,
                                 MSG(REALM_CLOSED_BECAUSE_LINE_DOMAINS,
                                     "realm '%s' is closed, because line %u of domains.cfg looks like a protection but "
                                     "has no effect: correct or remove it"),
                                 name, (unsigned) line);
        return 0;
}

const char *realm_get_digest(Core *c)
{
        return ((const Realms *) cluster_file_get(c, &login_domains_file))->digest;
}

const char *login_get_realm_type(Core *c, const char *realm)
{
        return json_get_string(realm_find(c, realm, NULL), "type");
}

json_object *realm_make_args(const Core *c, const char *name, json_object *realm)
{
        return JSON_OBJECT(J_VALUE("config", json_object_get(realm)), J_STRING("realm", name),
                           J_STRING("root", c->paths.root), J_STRING("priv", c->paths.priv));
}

/* --- adding, changing and removing realms */

#define ATTRIBUTE "[A-Za-z0-9][A-Za-z0-9.-]*"
#define LIST_OF(item, separator) "^(" item ")(" separator "(" item "))*$"
#define VANISHED "(acl|entry|properties)"

static const struct {
        const char *keys[3], *pattern, *advice;
} forms[] = {
        { { "server1", "server2" },
          "^([A-Za-z0-9_.-]+|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$",
          MSG(HOST_NAME_IP_ADDRESS_SCHEME, "a host name or an IP address, without scheme or port") },
        { { "user_attr", "group_name_attr" },
          "^" ATTRIBUTE "$",
          MSG(NAME_LDAP_ATTRIBUTE, "the name of an LDAP attribute") },
        { { "user_classes", "group_classes" },
          LIST_OF(ATTRIBUTE, "[,; ]+"),
          MSG(LIST_OBJECT_CLASSES, "a list of object classes") },
        { { "capath", "cert", "certkey" }, "^/", "an absolute path" },
        { { "domain" }, "^[^ ]+$", MSG(NAME_LIKE_EXAMPLE_ORG, "a name like example.org") },
        { { "tfa" },
          "^((digits=[678]|step=[1-9][0-9]{1,3}),)*type=oath(,(digits=[678]|step=[1-9][0-9]{1,3}))*$",
          "type=oath, which requires TOTP" },
        { { "sync_attributes" },
          LIST_OF("(comment|email|enable|expire|firstname|keys|lastname)=" ATTRIBUTE, ", *"),
          "a list like email=mail,firstname=givenName" },
        { { "sync-defaults-options" },
          LIST_OF("scope=(users|groups|both)|(enable-new|full|purge)=[01]|remove-vanished=(none|" VANISHED "(;" VANISHED
                  ")*)",
                  ","),
          "a list like scope=both,enable-new=1,remove-vanished=acl;entry" },
};

static int check_forms(json_object *options, struct storaged_error *err)
{
        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
                for (size_t k = 0; k < 3 && forms[i].keys[k]; k++) {
                        const char *key = forms[i].keys[k], *value = json_get_string(options, key);
                        regex_t pattern;
                        bool is_valid;

                        if (!value)
                                continue;
                        if (regcomp(&pattern, forms[i].pattern, REG_EXTENDED | REG_NOSUB) != 0)
                                return -ENOMEM;
                        is_valid = regexec(&pattern, value, 0, NULL, 0) == 0;
                        regfree(&pattern);
                        if (!is_valid)
                                return error_set_param(err, -EINVAL, key,
                                                       MSG(INVALID_VALUE_USE, "invalid value '%s': use %s"), value,
                                                       forms[i].advice);
                }
        return 0;
}

/* Checks that the changed options fit the realm's type. `realm` is the result of the change. */
static int check_options(json_object *realm, const RealmChange *change, struct storaged_error *err)
{
        static const char *const of_ldap[] = { "server1", "base_dn", "user_attr", NULL };
        static const char *const of_ad[] = { "server1", "domain", NULL };
        const char *type = json_get_string(realm, "type");
        bool is_directory = domain_is_directory(realm), is_ad = str_eq(type, "ad");

        json_object_object_foreach (change->options, key, value) {
                bool is_common = str_eq(key, "comment") || str_eq(key, "default") || str_eq(key, "tfa");
                bool fits_directory = is_directory && (is_ad || !str_eq(key, "domain"));

                if (value && !is_common && !fits_directory)
                        return error_set_param(
                                err, -EINVAL, key,
                                MSG(REALM_TYPE_NO_SUCH_OPTION, "a realm of type '%s' has no such option"), type);
                /*
                 * Refuse a no-break space, because it would be read back as a plain space. The option `comment` may
                 * have one, because it is stored percent-encoded.
                 */
                if (value && !str_eq(key, "comment") && strstr(json_object_get_string(value), "\u00a0"))
                        return error_set_param(err, -EINVAL, key,
                                               MSG(INVALID_VALUE_REPLACE_NO_BREAK,
                                                   "invalid value '%s': replace its no-break space with a plain one"),
                                               json_object_get_string(value));
        }
        if (!is_directory && (change->password || change->checks_connection))
                return error_set_param(err, -EINVAL, change->password ? "password" : "check-connection",
                                       MSG(REALM_TYPE_NO_SUCH_OPTION, "a realm of type '%s' has no such option"), type);
        for (const char *const *needed = is_ad ? of_ad : of_ldap; is_directory && *needed; needed++)
                if (!json_get(realm, *needed))
                        return error_set_param(err, -EINVAL, *needed,
                                               MSG(REALM_TYPE_NEEDS_OPTION, "a realm of type '%s' needs this option"),
                                               type);
        return check_forms(change->options, err);
}

static int store_password(Core *c, void *data, struct storaged_error *err)
{
        const RealmChange *change = data;
        AUTO(freep) char *directory = NULL, *path = NULL, *old_path = NULL;
        int r;

        directory = xasprintf("%s/realm", c->paths.priv);
        path = xasprintf("%s/%s.pw", directory, change->name);
        old_path = xasprintf("%s/ldap/%s.pw", c->paths.priv, change->name);
        if (change->password && change->password[0]) {
                r = fs_mkdir_p(directory, 0700);
                if (r == 0)
                        r = fs_write_atomic(path, change->password, strlen(change->password), 0600);
        } else {
                r = fs_unlink(path);
                if (r == 0)
                        r = fs_unlink(old_path);
        }
        return r < 0 ? error_set(err, r, MSG(CANNOT_CHANGE, "can't change %s: %s"), path, fs_strerror(r)) : 0;
}

static int probe(Job *j, json_object *realm, const RealmChange *change, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *args = realm_make_args(c, change->name, realm);

        /* Pass the request's password if it has one, and always for a new realm, which has no stored password. */
        if (change->password || change->type)
                JSON_SET(args, J_STRING("bind-password", change->password ?: ""));
        return job_verify(j, c->login->verifiers, &(VerifierCall) { "ldap-probe", args, change->name }, NULL, err);
}

/*
 * Decodes domains.cfg, and checks the digest and the name of the realm. The caller frees *ret_text, also after an
 * error.
 */
static int check_target(const char *bytes, size_t len, const RealmChange *change, char **ret_text,
                        struct storaged_error *err)
{
        AUTO_JSON *all = NULL;
        char digest[DIGEST_SHA1_HEX];
        int r = domains_decode(bytes, len, ret_text);

        if (r == -EBADMSG)
                return error_set(err, r,
                                 MSG(DOMAINS_CFG_CONTAINS_NUL_BYTE, "domains.cfg contains a NUL byte: repair it first; "
                                                                    "it may be UTF-16 without a byte-order mark"));
        if (r < 0)
                return r;
        TRY(domains_parse(*ret_text, &all));
        digest_sha1_hex(bytes, len, digest);
        if (change->digest && !str_eq(change->digest, digest))
                return error_set_param(
                        err, -EBUSY, "digest",
                        MSG(DOMAINS_CFG_CHANGED_MEANWHILE, "domains.cfg was changed meanwhile: read it again"));
        if (!change->type)
                return find_in(all, change->name, err) ? 0 : err->code;
        if (!realm_id_is_valid(change->name))
                return error_set_param(
                        err, -EINVAL, "realm",
                        MSG(INVALID_NAME_USE_LETTER_FOLLOWED,
                            "invalid name '%s': use a letter, followed by letters, digits, '.', '-' or '_'"),
                        change->name);
        if (json_get(all, change->name))
                return error_set_param(err, -EEXIST, "realm", MSG(REALM_ALREADY_EXISTS, "realm '%s' already exists"),
                                       change->name);
        return 0;
}

/*
 * Refuses a change that would send the realm's stored password to another server, or over another kind of connection. A
 * user who may change a realm is not allowed to learn that password.
 */
static int check_password_stays(const char *old_text, json_object *realm, const RealmChange *change,
                                struct storaged_error *err)
{
        static const char *const keys[] = { "server1", "server2", "port",   "bind_dn", "mode",
                                            "secure",  "verify",  "capath", NULL };
        AUTO_JSON *all = NULL;

        const bool uses_stored_password = !change->password && !change->type && json_get(realm, "bind_dn");
        if (change->may_reuse_password || !uses_stored_password)
                return 0;
        if (domains_parse(old_text, &all) < 0)
                return -ENOMEM;
        for (const char *const *key = keys; *key; key++) {
                const char *dflt = str_eq(*key, "verify") || str_eq(*key, "secure") ? "0" : NULL;

                if (!str_eq(json_get_string(realm, *key) ?: dflt,
                            json_get_string(json_get(all, change->name), *key) ?: dflt))
                        return error_set_param(err, -EINVAL, "password",
                                               MSG(CHANGE_NEEDS_PASSWORD_BIND_DN,
                                                   "a change of '%s' needs the password of bind_dn again"),
                                               *key);
        }
        return 0;
}

static int edit_realm(Job *j, const char *bytes, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const RealmChange *change = data;
        AUTO_JSON *all = NULL;
        AUTO(freep) char *text = NULL;

        TRY(check_target(bytes, len, change, &text, err));
        /*
         * If no type is given, use the realm's name as the type of a new section. That only happens for the realms pam
         * and pve, which exist without a section and are named after their types.
         */
        TRY(domains_set(text, change->name, change->type ?: change->name, change->options, to));
        TRY(domains_parse(to->data, &all));
        TRY(check_options(json_get(all, change->name), change, err));
        TRY(check_password_stays(text, json_get(all, change->name), change, err));
        if (change->checks_connection)
                TRY(probe(j, json_get(all, change->name), change, err));
        /*
         * For a new realm, update the password file even if no password is given, so that the realm does not inherit
         * the password of a former realm of that name.
         */
        if (change->password || change->type)
                return job_in_io_thread(j, store_password, data, err);
        return 0;
}

int job_realm_change(Job *j, const RealmChange *change, struct storaged_error *err)
{
        return job_edit_file(j, &login_domains_file, edit_realm, (void *) change, err);
}

static int remove_realm(Job *j, const char *bytes, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const RealmChange *change = data;
        AUTO(freep) char *text = NULL;

        TRY(check_target(bytes, len, change, &text, err));
        TRY(domains_remove(text, change->name, to));
        return job_in_io_thread(j, store_password, data, err);
}

int job_realm_remove(Job *j, const char *name, struct storaged_error *err)
{
        if (str_eq(name, "pam") || str_eq(name, "pve"))
                return error_set_param(err, -EINVAL, "realm",
                                       MSG(REALM_BUILT_CANNOT_REMOVED, "realm '%s' is built in and can't be removed"),
                                       name);
        return job_edit_file(j, &login_domains_file, remove_realm, &(RealmChange) { .name = name }, err);
}
