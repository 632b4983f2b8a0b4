/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies the users and groups of an LDAP or Active Directory server into user.cfg. Users are named NAME@REALM, and
 * groups NAME-REALM. The server is queried before the file is locked.
 *
 * A user who has vanished from the server keeps their second factors, because the user may return and still have their
 * ACLs.
 */
#include <ctype.h>

#include "access/access.h"
#include "access/login/domains.h"
#include "access/login/realm.h"
#include "access/login/state.h"
#include "access/names.h"
#include "base/alloc.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define LIST_TIMEOUT_S 600

typedef struct Sync {
        const char *realm;
        bool has_users, has_groups, enables_new, is_dry_run;
        bool removes_entries, removes_acls, removes_properties;
        json_object *found;     /* the answer of "ldap-list" */
        json_object *spellings; /* in a realm that ignores case: the names of its users, by their lower case */
} Sync;

static void sync_deinit(Sync *s)
{
        json_putp(&s->found);
        json_putp(&s->spellings);
}

/*
 * If `id` consists of a name, `separator` and `realm`, returns a copy of the name, which the caller frees. Otherwise
 * returns NULL.
 */
static char *name_in_realm(const char *id, char separator, const char *realm)
{
        size_t len = strlen(id), suffix = strlen(realm) + 1;

        return len > suffix && id[len - suffix] == separator && str_ends_with(id, realm) ? xstrndup(id, len - suffix)
                                                                                         : NULL;
}

/*
 * Returns whether the group belongs to another realm than the one being synced. For example, "ops-eu-office" belongs to
 * the realm "eu-office", if that exists, and not to "office".
 */
static bool is_foreign_group(const Job *j, const Sync *s, const char *id)
{
        for (const char *p = strchr(id, '-'); p && !str_eq(p + 1, s->realm); p = strchr(p + 1, '-'))
                if (login_get_realm_type(job_get_core(j), p + 1))
                        return true;
        return false;
}

/*
 * Returns the spelling that user.cfg has, or will have, for a name; the first spelling that was seen counts. The result
 * is borrowed, or NULL if memory is short.
 */
static const char *spell(const Sync *s, const char *name)
{
        AUTO(freep) char *key = NULL;

        if (!s->spellings)
                return name;
        key = xstrdup(name);
        for (char *p = key; p && *p; p++)
                *p = (char) tolower((unsigned char) *p);
        if (!key)
                return NULL;
        if (!json_get(s->spellings, key))
                JSON_SET(s->spellings, J_STRING(key, name));
        return json_get_string(s->spellings, key);
}

/*
 * Changes the user names from the LDAP server to the case in which user.cfg spells them. Otherwise we would add a
 * second user whose name differs only in case, and neither could log in.
 */
static int adopt_spellings(const UserConfig *u, Sync *s)
{
        AUTO_JSON *users = json_empty_object();

        s->spellings = json_empty_object();
        for (size_t i = 0; i < u->users.n; i++) {
                AUTO(freep) char *name = name_in_realm(((const Record *) u->users.items[i])->id, '@', s->realm);

                if (name && !spell(s, name))
                        return -ENOMEM;
        }
        json_object_object_foreach (json_get(s->found, "users"), name, fields) {
                const char *spelling = spell(s, name);

                if (!spelling)
                        return -ENOMEM;
                json_set_or_null(users, spelling, json_object_get(fields));
        }
        JSON_SET(s->found, J_VALUE("users", TAKE(users)));
        return 0;
}

static int remove_vanished(const Job *j, UserConfig *u, const Sync *s, bool is_group)
{
        const Records *records = is_group ? &u->groups : &u->users;
        json_object *found = json_get(s->found, is_group ? "groups" : "users");
        AUTO(strlist_deinit) StrList vanished = STRLIST_INIT;

        for (size_t i = 0; i < records->n; i++) {
                const char *id = ((const Record *) records->items[i])->id, *kind = is_group ? "group" : "user";
                AUTO(freep) char *name = name_in_realm(id, is_group ? '-' : '@', s->realm);

                if (!name)
                        continue;
                const char *spelling = is_group ? name : spell(s, name);
                if (json_get(found, spelling ?: name) || (is_group && is_foreign_group(j, s, id)))
                        continue;
                strlist_append(&vanished, id);
                job_log(j, "%s '%s' has vanished: %s it, %s its ACLs", kind, id,
                        s->removes_entries ? "removing" : "keeping", s->removes_acls ? "removing" : "keeping");
        }
        if (s->removes_acls)
                users_remove_acls_of(u, &vanished, is_group);
        if (s->removes_entries)
                users_remove_entries(u, &vanished, is_group);
        return 0;
}

/*
 * Returns whether user.cfg can store the value in a field. `is_plain` means that the field is stored without encoding,
 * so it can't contain a colon.
 */
static bool is_storable(const char *value, bool is_plain)
{
        if (is_plain && strchr(value, ':'))
                return false;
        return strlen(value) <= 2048 && !str_has_control(value);
}

static void set_fields(User *user, json_object *fields, const Sync *s)
{
        const struct {
                const char *name;
                char **text;
                bool is_plain; /* user.cfg stores this field without encoding */
        } texts[] = {
                { "firstname", &user->firstname },    { "lastname", &user->lastname },
                { "comment", &user->record.comment }, { "email", &user->email, true },
                { "keys", &user->keys, true },
        };

        for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
                const char *value = json_get_string(fields, texts[i].name);
                bool is_tfa_mark = texts[i].text == &user->keys && str_eq(user->keys, "x");

                if (value && !is_storable(value, texts[i].is_plain))
                        continue;
                if (value || (s->removes_properties && !is_tfa_mark))
                        record_set_text(texts[i].text, value);
        }
        if (s->removes_properties)
                user->expire = 0;
        /* If the server's value for "expire" or "enable" is invalid, keep the user's present value. */
        if (!str_skip(json_get_string(fields, "expire") ?: "-", "-"))
                (void) parse_i64(json_get_string(fields, "expire"), &user->expire);
        if (json_get(fields, "enable"))
                (void) parse_bool(json_get_string(fields, "enable"), &user->is_enabled);
}

static int skip(const Job *j, const char *kind, const char *id)
{
        char shown[128];

        job_log(j, "skipping %s '%s': this name can't be used", kind, str_show(id, strlen(id), shown, sizeof(shown)));
        return 0;
}

static int sync_user(const Job *j, UserConfig *u, const Sync *s, const char *name, json_object *fields)
{
        AUTO(freep) char *id = NULL;
        User *user;
        bool is_new;

        id = xasprintf("%s@%s", name, s->realm);
        if (!user_id_is_valid(id) || !user_id_is_safe(id))
                return skip(j, "user", id);
        is_new = !records_find(&u->users, id);
        user = users_ensure_user(u, id);
        if (!user)
                return -ENOMEM;
        set_fields(user, fields, s);
        if (is_new) {
                user->is_enabled &= s->enables_new;
                job_log(j, "adding user '%s'", id);
        }
        return 0;
}

static int sync_group(const Job *j, UserConfig *u, const Sync *s, const char *name, json_object *members)
{
        AUTO(freep) char *id = xasprintf("%s-%s", name, s->realm);
        Group *group;

        if (!group_id_is_valid(id) || is_foreign_group(j, s, id))
                return skip(j, "group", id);
        if (!records_find(&u->groups, id))
                job_log(j, "adding group '%s'", id);
        group = users_ensure_group(u, id);
        if (!group)
                return -ENOMEM;
        strlist_deinit(&group->users);
        if (s->removes_properties)
                record_set_text(&group->record.comment, NULL);
        for (size_t i = 0; i < json_object_array_length(members); i++) {
                const char *member = spell(s, json_object_get_string(json_object_array_get_idx(members, i)));
                AUTO(freep) char *user = NULL;

                if (member)
                        user = xasprintf("%s@%s", member, s->realm);
                else
                        return -ENOMEM;
                if (records_find(&u->users, user) && user_id_is_safe(user))
                        TRY(members_set(&group->users, user, true));
        }
        return 0;
}

static int sync_all(const Job *j, UserConfig *u, const Sync *s, bool is_group)
{
        const char *kind = is_group ? "groups" : "users";
        json_object *found = json_get(s->found, kind);
        int r = remove_vanished(j, u, s, is_group);

        json_object_object_foreach (found, name, value) {
                if (r >= 0)
                        r = (is_group ? sync_group : sync_user)(j, u, s, name, value);
        }
        job_log(j, "%s in the directory: %d", kind, json_object_object_length(found));
        return r;
}

static int edit(Job *j, UserConfig *u, void *data, struct storaged_error *err)
{
        Sync *s = data;

        if (domain_ignores_case(realm_find(job_get_core(j), s->realm, NULL)) && adopt_spellings(u, s) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (s->has_users && sync_all(j, u, s, false) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (s->has_groups && sync_all(j, u, s, true) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

static int edit_copy(Job *j, Sync *s, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO(users_freep) UserConfig *copy = NULL;
        int r = access_check_known(job_get_core(j), err);

        if (r >= 0)
                r = users_format(access_get_users(job_get_core(j)), &text);
        if (r >= 0)
                r = users_parse(text.data ?: "", text.len, &copy);
        job_log(j, "dry run: nothing is changed");
        if (r < 0)
                return r;
        return edit(j, copy, s, err);
}

static int sync_with_directory(Job *j, Sync *s, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        json_object *realm = realm_find(c, s->realm, err);
        AUTO_JSON *args = realm_make_args(c, s->realm, realm);
        const VerifierCall call = { "ldap-list", args, s->realm, .timeout_s = LIST_TIMEOUT_S };

        if (realm)
                JSON_SET(args, J_BOOL01("groups", s->has_groups));
        else
                TRY(err->code);
        TRY(realm_check_protected(c, s->realm, err));
        TRY(job_verify(j, c->login->verifiers, &call, &s->found, err));
        return s->is_dry_run ? edit_copy(j, s, err) : job_edit_users(j, edit, s, err);
}

static const char *get_option(json_object *options, json_object *realm, const char *name,
                              char buf[static DOMAIN_PART_SIZE])
{
        const char *given = json_get_string(options, name);

        return given ? given : domain_get_part(realm, "sync-defaults-options", name, buf);
}

static bool get_flag(json_object *options, json_object *realm, const char *name, bool value)
{
        char buf[DOMAIN_PART_SIZE];

        (void) parse_bool(get_option(options, realm, name, buf) ?: "", &value);
        return value;
}

static int read_options(Sync *s, json_object *options, json_object *realm, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        char buffers[2][DOMAIN_PART_SIZE];
        const char *scope = get_option(options, realm, "scope", buffers[0]);
        const char *vanished = get_option(options, realm, "remove-vanished", buffers[1]);

        if (!domain_is_directory(realm))
                return error_set_param(
                        err, -EINVAL, "realm",
                        MSG(REALM_CANNOT_SYNCED, "realm '%s' can't be synced: its type is neither ldap nor ad"),
                        s->realm);
        s->has_users = str_eq(scope, "users") || str_eq(scope, "both");
        s->has_groups = str_eq(scope, "groups") || str_eq(scope, "both");
        if (!s->has_users && !s->has_groups)
                return error_set_param(
                        err, -EINVAL, "scope",
                        MSG(REALM_NO_DEFAULT_SCOPE, "the realm has no default scope: use users, groups or both"));
        s->enables_new = get_flag(options, realm, "enable-new", true);
        s->is_dry_run = get_flag(options, NULL, "dry-run", false);
        if (!vanished) {
                s->removes_entries = s->removes_properties = get_flag(options, realm, "full", false);
                s->removes_acls = get_flag(options, realm, "purge", false);
                return 0;
        }
        if (strlist_split(&words, vanished, ";,") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        s->removes_entries = strlist_has(&words, "entry");
        s->removes_acls = strlist_has(&words, "acl");
        s->removes_properties = strlist_has(&words, "properties");
        if (!str_eq(vanished, "none") &&
            words.n != (size_t) s->removes_entries + s->removes_acls + s->removes_properties)
                return error_set_param(err, -EINVAL, "remove-vanished",
                                       MSG(INVALID_VALUE_USE_NONE_SOME_ACL,
                                           "invalid value '%s': use none, or some of acl;entry;properties"),
                                       vanished);
        return 0;
}

int job_realm_sync(Job *j, const char *name, json_object *options, const char *user, struct storaged_error *err)
{
        AUTO(sync_deinit) Sync s = { .realm = name };
        json_object *realm = realm_find(job_get_core(j), name, err);

        if (!realm)
                return err->code;
        TRY(read_options(&s, options, realm, err));
        job_rename(j, s.is_dry_run ? "auth-realm-sync-test" : "auth-realm-sync", name);
        TRY(job_become_task(j, &(TaskSpec) { user }, err));
        return sync_with_directory(j, &s, err);
}
