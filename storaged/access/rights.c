/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes a caller's privileges by the rules of Proxmox VE (docs/howto/access.md). The deepest path with an ACL for
 * the caller decides, so a check starts at the object's path and goes up.
 *
 * Each user, token and group has its own sorted list of the ACLs that name it (its "grants"). So the ACLs of other
 * users hardly slow a check down.
 */
#include "access/rights.h"

#include "access/names.h"
#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"

/*
 * Two extra bits in a set of privileges while a check runs. HAS_ROLE is needed because a role without privileges still
 * replaces what was inherited.
 */
#define HAS_ROLE PRIV(62)
#define NO_ACCESS PRIV(63)

/* Turns a path into its parent: "/a/b" into "/a", and "/a" into "/". Returns false for "/". */
static bool cut_last_part(char *path)
{
        char *slash = strrchr(path, '/');

        if (!slash || !path[1])
                return false;
        slash[slash == path] = '\0';
        return true;
}

static Place *ensure_place(UserConfig *u, const char *prefix, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s%s", prefix, name);
        Place *first, *place;

        first = place = records_ensure(&u->places, path, sizeof(*place));
        while (place && !place->parent && cut_last_part(path)) {
                Place *parent = records_ensure(&u->places, path, sizeof(*parent));

                place->parent = parent;
                place = parent;
        }
        return place ? first : NULL;
}

static Grants *find_grants(const UserConfig *u, const char *subject)
{
        Group *group = records_find(&u->groups, str_skip(subject, "@"));
        Token *token = records_find(&u->tokens, subject);
        User *user = records_find(&u->users, subject);

        if (group)
                return &group->grants;
        if (token)
                return &token->grants;
        return user ? &user->grants : NULL;
}

/*
 * Adds an ACL to the list of grants of the user, token or group that it names. That list stays sorted by path, because
 * the ACLs are added in this order.
 */
static int index_acl(UserConfig *u, const Acl *acl)
{
        const Role *role = records_find(&u->roles, acl->role);
        Grants *grants = find_grants(u, acl->subject);
        Privileges privileges;
        const Place *place;
        Rights *rights;

        if (!role || !grants)
                return 0;
        place = ensure_place(u, acl->path, "");
        if (!place)
                return -ENOMEM;
        if (grants->n == 0 || grants->items[grants->n - 1].place != place)
                VEC_APPEND(grants, (Grant) { .place = place });
        privileges = role->privileges | HAS_ROLE | (str_eq(acl->role, "NoAccess") ? NO_ACCESS : 0);
        rights = &grants->items[grants->n - 1].rights;
        rights->all |= privileges;
        if (acl->propagates)
                rights->propagated |= privileges;
        return 0;
}

static int index_members(UserConfig *u, const Place *pool, const char *prefix, const StrList *members, size_t max_pools)
{
        for (size_t i = 0; i < members->n; i++) {
                Place *member;

                if (!group_id_is_valid(members->items[i]))
                        continue;
                member = ensure_place(u, prefix, members->items[i]);
                if (!member)
                        return -ENOMEM;
                if (member->pools.n < max_pools)
                        VEC_APPEND(&member->pools, pool);
        }
        return 0;
}

int rights_index(UserConfig *u)
{
        for (size_t i = 0; i < u->groups.n; i++) {
                const Group *group = u->groups.items[i];

                for (size_t k = 0; k < group->users.n; k++) {
                        User *user = records_find(&u->users, group->users.items[k]);

                        if (user)
                                VEC_APPEND(&user->groups, group);
                }
        }
        for (size_t i = 0; i < u->acls.n; i++)
                if (index_acl(u, u->acls.items[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < u->pools.n; i++) {
                const Pool *pool = u->pools.items[i];
                const Place *place = ensure_place(u, "/pool/", pool->record.id);

                if (!place || index_members(u, place, "/vms/", &pool->guests, 1) < 0 ||
                    index_members(u, place, "/storage/", &pool->storages, SIZE_MAX) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < u->places.n; i++)
                ((Place *) u->places.items[i])->rank = i;
        return 0;
}

static int compare_grant(const void *place, const void *grant)
{
        size_t a = ((const Place *) place)->rank, b = ((const Grant *) grant)->place->rank;

        return (a > b) - (a < b);
}

static void add_grant(Rights *sum, const Grants *grants, const Place *place, bool is_object)
{
        const Grant *grant =
                grants->n > 0 ? bsearch(place, grants->items, grants->n, sizeof(*grant), compare_grant) : NULL;

        if (!grant)
                return;
        sum->all |= is_object ? grant->rights.all : grant->rights.propagated;
        sum->propagated |= grant->rights.propagated;
}

/*
 * Returns the rights from the nearest path at or above `place` that has any. `own` has the caller's own grants.
 * `member` is the user whose groups also count, or NULL. `is_object` is true if `place` is the path being checked, and
 * false if it is an ancestor of that path.
 */
static Rights walk_up(const Grants *own, const User *member, const Place *place, bool is_object)
{
        Rights sum = { 0 };

        for (; place && !sum.all; place = place->parent, is_object = false) {
                add_grant(&sum, own, place, is_object);
                if (sum.all || !member)
                        continue;
                for (size_t i = 0; i < member->groups.n; i++)
                        add_grant(&sum, &member->groups.items[i]->grants, place, is_object);
        }
        return sum;
}

static Rights evaluate(const Grants *own, const User *member, const Place *place, bool is_object)
{
        Rights sum = walk_up(own, member, place, is_object);

        for (size_t i = 0; is_object && i < place->pools.n; i++)
                sum.all |= walk_up(own, member, place->pools.items[i], true).all;
        return sum.all & NO_ACCESS ? (Rights) { .is_denied = true }
                                   : (Rights) { sum.all & PRIV_ALL, sum.propagated & PRIV_ALL };
}

static const Place *find_place_above(const UserConfig *u, const char *path)
{
        size_t len = strlen(path);
        const Place *place = NULL;
        char above[ACL_PATH_MAX];

        if (len >= sizeof(above))
                return NULL;
        (void) memcpy(above, path, len + 1);
        while (!place && cut_last_part(above))
                place = records_find(&u->places, above);
        return place;
}

static const User *find_caller(const UserConfig *u, const char *caller, const Token **ret_token)
{
        *ret_token = token_id_get_name(caller) ? records_find(&u->tokens, caller) : NULL;
        return *ret_token ? (*ret_token)->user : records_find(&u->users, caller);
}

Rights rights_get(const UserConfig *u, const char *caller, const char *path)
{
        const Place *object = records_find(&u->places, path), *place = object ? object : find_place_above(u, path);
        Rights rights = { PRIV_ALL, PRIV_ALL };
        const Token *token;
        const User *user = find_caller(u, caller, &token);

        if (!user)
                return (Rights) { 0 };
        if (!str_eq(user->record.id, ROOT_USER))
                rights = evaluate(&user->grants, user, place, object != NULL);
        if (token && token->is_separated) {
                Rights own = evaluate(&token->grants, NULL, place, object != NULL);

                rights.all &= own.all;
                rights.propagated &= own.propagated;
                rights.is_denied |= own.is_denied;
        }
        return rights;
}

static bool has_denial(const Grants *grants)
{
        for (size_t i = 0; i < grants->n; i++)
                if (grants->items[i].rights.all & NO_ACCESS)
                        return true;
        return false;
}

bool rights_have_denial(const UserConfig *u, const char *caller)
{
        const Token *token;
        const User *user = find_caller(u, caller, &token);

        for (size_t i = 0; user && i < user->groups.n; i++)
                if (has_denial(&user->groups.items[i]->grants))
                        return true;
        return (user && has_denial(&user->grants)) || (token && has_denial(&token->grants));
}

const char *rights_get_obstacle(const UserConfig *u, const char *caller, int64_t now)
{
        const Token *token;
        const User *user = find_caller(u, caller, &token);

        if (!user)
                return MSG(NOT_EXIST, "does not exist");
        if (!user->is_enabled)
                return token ? "belongs to a disabled user" : MSG(IS_DISABLED, "is disabled");
        if (user->expire > 0 && user->expire < now)
                return token ? "belongs to an expired user" : "has expired";
        return token && token->expire > 0 && token->expire < now ? "has expired" : NULL;
}

int rights_list_paths(const UserConfig *u, StrList *ret)
{
        TRY(strlist_split(ret, "/ /access /access/groups /mapping /nodes /pool /sdn /storage /vms", " "));
        for (size_t i = 0; i < u->places.n; i++)
                TRY(members_set(ret, ((const Place *) u->places.items[i])->record.id, true));
        return 0;
}
