/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The objects of user.cfg in memory. Removing one also removes its rights, so that a namesake does not inherit them. */
#include "access/users.h"

#include "access/names.h"
#include "access/rights.h"

/* Where the id is, or would have to be inserted. */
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
        if (!record || VEC_PUSH(records, NULL) < 0)
                return NULL;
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

int record_set_text(char **field, const char *value)
{
        char *copy = NULL;

        if (value && value[0]) {
                copy = strdup(value);
                if (!copy)
                        return -ENOMEM;
        }
        free(*field);
        *field = copy;
        return 0;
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

static void place_free(void *item)
{
        VEC_DEINIT(&((Place *) item)->pools);
        record_free(item);
}

int users_new(UserConfig **ret)
{
        AUTO(users_freep) UserConfig *u = calloc(1, sizeof(*u));

        if (!u || !users_ensure_user(u, ROOT_USER))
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

        /* A blank sorts before all that the parts may contain, so ACLs are sorted by path, subject and role. */
        if (str_printf(&id, "%s %s %s", path, subject, role) < 0)
                return NULL;
        acl = records_ensure(&u->acls, id, sizeof(*acl));
        if (!acl || record_set_text(&acl->path, path) < 0 || record_set_text(&acl->subject, subject) < 0 ||
            record_set_text(&acl->role, role) < 0)
                return NULL;
        return acl;
}

int members_set(StrList *members, const char *name, bool is_member)
{
        size_t i = members->n;
        bool was_member;

        /* From the end, because the lists in the file are sorted. */
        while (i > 0 && strcmp(members->items[i - 1], name) >= 0)
                i--;
        was_member = i < members->n && str_eq(members->items[i], name);
        if (was_member && !is_member) {
                free(members->items[i]);
                VEC_REMOVE(members, i);
                members->items[members->n] = NULL;
        } else if (is_member && !was_member) {
                char *added;

                if (strlist_adds(members, name) < 0)
                        return -ENOMEM;
                added = members->items[members->n - 1];
                (void) memmove(members->items + i + 1, members->items + i, (members->n - 1 - i) * sizeof(char *));
                members->items[i] = added;
        }
        return 0;
}

static void remove_acl_at(UserConfig *u, size_t i)
{
        acl_free(u->acls.items[i]);
        VEC_REMOVE(&u->acls, i);
}

void users_remove_acls(UserConfig *u, const char *path, const char *subject, const char *role)
{
        for (size_t i = u->acls.n; i-- > 0;) {
                const Acl *acl = u->acls.items[i];

                if ((!path || str_eq(acl->path, path)) && (!subject || str_eq(acl->subject, subject)) &&
                    (!role || str_eq(acl->role, role)))
                        remove_acl_at(u, i);
        }
}

/* The ACLs on an object's path and below it. */
static void remove_acls_on(UserConfig *u, const char *prefix, const char *id)
{
        for (size_t i = u->acls.n; i-- > 0;) {
                const char *rest = str_skip(((const Acl *) u->acls.items[i])->path, prefix);

                rest = rest ? str_skip(rest, id) : NULL;
                if (rest && (!rest[0] || rest[0] == '/'))
                        remove_acl_at(u, i);
        }
}

void users_remove_token(UserConfig *u, const char *id)
{
        users_remove_acls(u, NULL, id, NULL);
        records_remove(&u->tokens, id, token_free);
}

void users_remove_user(UserConfig *u, const char *id)
{
        for (size_t i = u->tokens.n; i-- > 0;) {
                const Token *token = u->tokens.items[i];

                if (str_eq(token->user->record.id, id))
                        users_remove_token(u, token->record.id);
        }
        for (size_t i = 0; i < u->groups.n; i++)
                (void) members_set(&((Group *) u->groups.items[i])->users, id, false); /* removing can't fail */
        users_remove_acls(u, NULL, id, NULL);
        records_remove(&u->users, id, user_free);
}

void users_remove_group(UserConfig *u, const char *id)
{
        for (size_t i = u->acls.n; i-- > 0;)
                if (str_eq(str_skip(((const Acl *) u->acls.items[i])->subject, "@"), id))
                        remove_acl_at(u, i);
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
