/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The objects of user.cfg in memory. Removing an object also removes its rights, so that a new one of the same name
 * does not inherit them.
 */
#include "access/users.h"

#include "access/names.h"
#include "access/rights.h"
#include "base/alloc.h"

/* Searches for the id and returns whether it exists. *ret_index gets its position, or the position to insert it at. */
static bool records_locate(const Records *records, const char *id, size_t *ret_index)
{
        size_t low = 0, high = records->n;

        while (low < high) {
                size_t middle = low + (high - low) / 2;
                int order = strcmp(id, ((const Record *) records->items[middle])->id);

                if (order == 0) {
                        *ret_index = middle;
                        return true;
                }
                if (order < 0)
                        high = middle;
                else
                        low = middle + 1;
        }
        *ret_index = low;
        return false;
}

void *records_find(const Records *records, const char *id)
{
        size_t i;

        return id && records_locate(records, id, &i) ? records->items[i] : NULL;
}

void *records_ensure(Records *records, const char *id, size_t size)
{
        AUTO(freep) Record *record = NULL;
        size_t i, len = strlen(id);

        if (records_locate(records, id, &i))
                return records->items[i];
        record = calloc(1, size + len + 1);
        if (!record)
                return NULL;
        VEC_APPEND(records, NULL);
        record->id = memcpy((char *) record + size, id, len);
        (void) memmove(records->items + i + 1, records->items + i, (records->n - 1 - i) * sizeof(void *));
        records->items[i] = record;
        return TAKE(record);
}

static void records_remove(Records *records, const char *id, void (*free_item)(void *item))
{
        size_t i;

        if (!records_locate(records, id, &i))
                return;
        free_item(records->items[i]);
        VEC_REMOVE(records, i);
}

static void records_deinit(Records *records, void (*free_item)(void *item))
{
        for (size_t i = 0; i < records->n; i++)
                free_item(records->items[i]);
        VEC_DEINIT(records);
}

void record_set_text(char **field, const char *value)
{
        char *copy = NULL;

        if (value && value[0])
                copy = xstrdup(value);
        free(*field);
        *field = copy;
}

static void record_free(Record *record)
{
        free(record->comment);
        free(record->rest);
        free(record);
}

static void user_free(void *item)
{
        User *user = item;

        free(user->firstname);
        free(user->lastname);
        free(user->email);
        free(user->keys);
        VEC_DEINIT(&user->grants);
        VEC_DEINIT(&user->groups);
        record_free(item);
}

static void token_free(void *item)
{
        VEC_DEINIT(&((Token *) item)->grants);
        record_free(item);
}

static void group_free(void *item)
{
        Group *group = item;

        strlist_deinit(&group->users);
        VEC_DEINIT(&group->grants);
        record_free(item);
}

static void pool_free(void *item)
{
        Pool *pool = item;

        strlist_deinit(&pool->guests);
        strlist_deinit(&pool->storages);
        record_free(item);
}

static void role_free(void *item)
{
        strlist_deinit(&((Role *) item)->unknown);
        record_free(item);
}

static void acl_free(void *item)
{
        Acl *acl = item;

        free(acl->path);
        free(acl->subject);
        free(acl->role);
        record_free(item);
}

static void binding_free(void *item)
{
        record_free(item);
}

static void place_free(void *item)
{
        VEC_DEINIT(&((Place *) item)->pools);
        record_free(item);
}

int users_new(UserConfig **ret)
{
        AUTO(users_freep) UserConfig *u = xcalloc(1, sizeof(*u));

        if (!users_ensure_user(u, ROOT_USER))
                return -ENOMEM;
        for (const BuiltinRole *builtin = builtin_roles; builtin->name; builtin++) {
                Role *role = records_ensure(&u->roles, builtin->name, sizeof(*role));

                if (!role)
                        return -ENOMEM;
                role->is_builtin = true;
                role->privileges = privileges_matching(builtin->patterns);
        }
        *ret = TAKE(u);
        return 0;
}

UserConfig *users_free(UserConfig *u)
{
        if (!u)
                return NULL;
        records_deinit(&u->users, user_free);
        records_deinit(&u->tokens, token_free);
        records_deinit(&u->groups, group_free);
        records_deinit(&u->pools, pool_free);
        records_deinit(&u->roles, role_free);
        records_deinit(&u->acls, acl_free);
        records_deinit(&u->bindings, binding_free);
        records_deinit(&u->places, place_free);
        strlist_deinit(&u->head);
        strlist_deinit(&u->tail);
        strlist_deinit(&u->mistyped);
        VEC_DEINIT(&u->ignored);
        free(u);
        return NULL;
}

User *users_ensure_user(UserConfig *u, const char *id)
{
        size_t n = u->users.n;
        User *user = records_ensure(&u->users, id, sizeof(*user));

        if (user && u->users.n > n)
                user->is_enabled = true;
        return user;
}

Group *users_ensure_group(UserConfig *u, const char *id)
{
        return records_ensure(&u->groups, id, sizeof(Group));
}

Acl *users_ensure_acl(UserConfig *u, const char *path, const char *subject, const char *role)
{
        AUTO(freep) char *id = NULL;
        Acl *acl;

        /*
         * Join the parts with spaces. A space sorts before every character that they may contain, so ACLs are sorted by
         * path, subject and role.
         */
        id = xasprintf("%s %s %s", path, subject, role);
        acl = records_ensure(&u->acls, id, sizeof(*acl));
        if (!acl)
                return NULL;
        record_set_text(&acl->path, path);
        record_set_text(&acl->subject, subject);
        record_set_text(&acl->role, role);
        return acl;
}

/* Where the name is in a sorted list, or would have to be inserted. */
static size_t members_locate(const StrList *members, const char *name)
{
        size_t low = 0, high = members->n;

        while (low < high) {
                size_t middle = low + (high - low) / 2;

                if (strcmp(members->items[middle], name) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

static bool members_have(const StrList *members, const char *name)
{
        size_t i = members_locate(members, name);

        return i < members->n && str_eq(members->items[i], name);
}

int members_set(StrList *members, const char *name, bool is_member)
{
        size_t i = members_locate(members, name);
        bool was_member;

        was_member = i < members->n && str_eq(members->items[i], name);
        if (was_member && !is_member) {
                free(members->items[i]);
                VEC_REMOVE(members, i);
                members->items[members->n] = NULL;
        } else if (is_member && !was_member) {
                char *added;

                strlist_append(members, name);
                added = members->items[members->n - 1];
                (void) memmove(members->items + i + 1, members->items + i, (members->n - 1 - i) * sizeof(char *));
                members->items[i] = added;
        }
        return 0;
}

bool users_name_guest(const UserConfig *u, const char *id)
{
        char prefix[ACL_PATH_MAX + 1];
        size_t first;

        (void) snprintf(prefix, sizeof(prefix), "/vms/%s%s", id ?: "", id ? " " : "");
        (void) records_locate(&u->acls, prefix, &first);
        if (first < u->acls.n && str_skip(((const Record *) u->acls.items[first])->id, prefix))
                return true;
        for (size_t i = 0; i < u->pools.n; i++) {
                const Pool *pool = u->pools.items[i];

                if (id ? members_have(&pool->guests, id) : pool->guests.n > 0)
                        return true;
        }
        return false;
}

void users_remove_binding(UserConfig *u, const char *name)
{
        records_remove(&u->bindings, name, binding_free);
}

const Token *users_next_token(const UserConfig *u, const User *user, size_t *position)
{
        char prefix[USER_ID_MAX + 1];

        (void) snprintf(prefix, sizeof(prefix), "%s!", user->record.id);
        if (*position == 0)
                (void) records_locate(&u->tokens, prefix, position);
        while (*position < u->tokens.n) {
                const Token *token = u->tokens.items[(*position)++];

                if (token->user == user)
                        return token;
                /* skip the tokens of other users: "a@pve!b@pve" is itself a valid user name */
                if (!str_skip(token->record.id, prefix))
                        break;
        }
        return NULL;
}

/* Removes all records for which `is_gone` is true, in one pass. */
static void records_remove_if(Records *records, bool (*is_gone)(const void *item, const void *data), const void *data,
                              void (*free_item)(void *item))
{
        size_t n = 0;

        for (size_t i = 0; i < records->n; i++)
                if (is_gone(records->items[i], data))
                        free_item(records->items[i]);
                else
                        records->items[n++] = records->items[i];
        records->n = n;
}

static bool acl_matches(const void *item, const void *pattern)
{
        const Acl *acl = item, *p = pattern;

        return (!p->path || str_eq(acl->path, p->path)) && (!p->subject || str_eq(acl->subject, p->subject)) &&
               (!p->role || str_eq(acl->role, p->role));
}

void users_remove_acls(UserConfig *u, const char *path, const char *subject, const char *role)
{
        const Acl pattern = { .path = (char *) path, .subject = (char *) subject, .role = (char *) role };

        records_remove_if(&u->acls, acl_matches, &pattern, acl_free);
}

static bool acl_is_below(const void *acl, const void *path)
{
        const char *rest = str_skip(((const Acl *) acl)->path, path);

        return rest && (!rest[0] || rest[0] == '/');
}

/* Removes the ACLs on an object's path and below it. */
static void remove_acls_on(UserConfig *u, const char *prefix, const char *id)
{
        char path[2 * ACL_PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s%s", prefix, id);
        records_remove_if(&u->acls, acl_is_below, path, acl_free);
}

void users_remove_token(UserConfig *u, const char *id)
{
        users_remove_acls(u, NULL, id, NULL);
        records_remove(&u->tokens, id, token_free);
}

static bool is_listed(const void *record, const void *ids)
{
        return members_have(ids, ((const Record *) record)->id);
}

static bool token_is_of_listed(const void *token, const void *users)
{
        return is_listed(((const Token *) token)->user, users);
}

static bool acl_is_of_listed_user(const void *acl, const void *users)
{
        return members_have(users, ((const Acl *) acl)->subject);
}

static bool acl_is_of_listed_group(const void *acl, const void *groups)
{
        const char *group = str_skip(((const Acl *) acl)->subject, "@");

        return group && members_have(groups, group);
}

static bool acl_is_of_their_token(const void *acl, const void *users)
{
        char user[USER_ID_MAX];

        return token_id_get_user(((const Acl *) acl)->subject, user) && members_have(users, user);
}

static void members_remove_all(StrList *members, const StrList *names)
{
        size_t n = 0;

        for (size_t i = 0; i < members->n; i++) {
                char *name = TAKE(members->items[i]);

                if (members_have(names, name))
                        free(name);
                else
                        members->items[n++] = name;
        }
        members->n = n;
}

void users_remove_acls_of(UserConfig *u, const StrList *ids, bool are_groups)
{
        records_remove_if(&u->acls, are_groups ? acl_is_of_listed_group : acl_is_of_listed_user, ids, acl_free);
}

void users_remove_entries(UserConfig *u, const StrList *ids, bool are_groups)
{
        if (are_groups) {
                records_remove_if(&u->groups, is_listed, ids, group_free);
                return;
        }
        records_remove_if(&u->acls, acl_is_of_their_token, ids, acl_free);
        records_remove_if(&u->tokens, token_is_of_listed, ids, token_free);
        for (size_t i = 0; i < u->groups.n; i++)
                members_remove_all(&((Group *) u->groups.items[i])->users, ids);
        records_remove_if(&u->users, is_listed, ids, user_free);
}

void users_remove_user(UserConfig *u, const char *id)
{
        char copy[USER_ID_MAX]; /* a copy of `id`, which may be freed with the user */
        const StrList one = { (char *[]) { copy, NULL }, 1 };

        (void) snprintf(copy, sizeof(copy), "%s", id);
        users_remove_acls_of(u, &one, false);
        users_remove_entries(u, &one, false);
}

void users_remove_group(UserConfig *u, const char *id)
{
        users_remove_acls_of(u, &(StrList) { (char *[]) { (char *) id, NULL }, 1 }, true);
        remove_acls_on(u, "/access/groups/", id);
        records_remove(&u->groups, id, group_free);
}

void users_remove_pool(UserConfig *u, const char *id)
{
        remove_acls_on(u, "/pool/", id);
        records_remove(&u->pools, id, pool_free);
}

void users_remove_role(UserConfig *u, const char *id)
{
        users_remove_acls(u, NULL, NULL, id);
        records_remove(&u->roles, id, role_free);
}

void users_remove_storage(UserConfig *u, const char *id)
{
        for (size_t i = 0; i < u->pools.n; i++)
                (void) members_set(&((Pool *) u->pools.items[i])->storages, id, false); /* removing can't fail */
        remove_acls_on(u, "/storage/", id);
}
