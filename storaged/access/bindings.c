/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/bindings.h"

#include "access/names.h"
#include "access/rights.h"
#include "base/alloc.h"
#include "base/try.h"

static const char *make_path(const char *id, char ret[static ACL_PATH_MAX])
{
        (void) snprintf(ret, ACL_PATH_MAX, "/vms/%s", id);
        return ret;
}

/* --- choosing whether the ACLs on a guest's name or on its UUID apply */

static Rights get_rights(const UserConfig *u, const char *caller, const char *id)
{
        char path[ACL_PATH_MAX];

        return rights_get(u, caller, make_path(id, path));
}

static bool differ(Rights a, Rights b)
{
        return a.all != b.all || a.is_denied != b.is_denied;
}

/*
 * Returns the guest name that user.cfg associates with the UUID, or NULL. After the guest was renamed, that is the old
 * name until bindings_update() has run.
 */
static const char *find_bound_name(const UserConfig *u, const char *uuid)
{
        for (size_t i = 0; uuid[0] && i < u->bindings.n; i++) {
                const Binding *binding = u->bindings.items[i];

                if (str_eq(binding->uuid, uuid))
                        return binding->record.id;
        }
        return NULL;
}

const char *bindings_choose_id(const UserConfig *u, const char *caller, const char *name, const char *uuid)
{
        const Binding *binding = records_find(&u->bindings, name);
        /* No ACL can be set on the id "?", so this yields only the rights that are inherited from /vms. */
        const Rights inherited = get_rights(u, caller, "?");
        const Rights on_name = name ? get_rights(u, caller, name) : inherited;
        const char *bound_name;

        if (on_name.is_denied && !inherited.is_denied)
                return name;
        if (differ(get_rights(u, caller, uuid), inherited))
                return uuid;
        if (binding && str_eq(binding->uuid, uuid))
                return name;
        bound_name = find_bound_name(u, uuid);
        if (bound_name)
                return bound_name;
        /* ACLs that were set for another guest of this name may restrict the caller, but must not grant anything. */
        return binding && (on_name.all & ~inherited.all) ? uuid : name;
}

/* --- updating the bindings of guest names to UUIDs */

static int set_binding(UserConfig *u, const char *name, const char *uuid)
{
        Binding *binding = records_ensure(&u->bindings, name, sizeof(*binding));

        if (!binding)
                return -ENOMEM;
        (void) snprintf(binding->uuid, sizeof(binding->uuid), "%s", uuid);
        return 0;
}

static int move_acls(UserConfig *u, const char *from, const char *to, bool keeps_denials)
{
        char old_path[ACL_PATH_MAX], new_path[ACL_PATH_MAX];
        Records found = { 0 };
        int r = 0;

        (void) make_path(from, old_path);
        for (size_t i = 0; i < u->acls.n; i++)
                if (str_eq(((const Acl *) u->acls.items[i])->path, old_path))
                        VEC_APPEND(&found, u->acls.items[i]);
        for (size_t i = 0; i < found.n; i++) {
                const Acl *old = found.items[i];
                Acl *moved = users_ensure_acl(u, make_path(to, new_path), old->subject, old->role);

                if (!moved) {
                        r = -ENOMEM;
                        break;
                }
                moved->propagates = old->propagates;
                if (!keeps_denials || !str_eq(moved->role, "NoAccess"))
                        users_remove_acls(u, old_path, moved->subject, moved->role);
        }
        VEC_DEINIT(&found);
        return r;
}

/* Moves a guest's ACLs and its place in a pool to another id. */
static int move_rights(UserConfig *u, const char *from, const char *to, bool keeps_denials)
{
        if (str_eq(from, to))
                return 0;
        for (size_t i = 0; i < u->pools.n; i++) {
                Pool *pool = u->pools.items[i];

                if (!strlist_has(&pool->guests, from))
                        continue;
                (void) members_set(&pool->guests, from, false); /* removing can't fail */
                if (members_set(&pool->guests, to, true) < 0)
                        return -ENOMEM;
        }
        return move_acls(u, from, to, keeps_denials);
}

/*
 * Returns whether the id is a number. The ACLs on a number also cover the volumes and backups with that VMID, so they
 * never move when a guest is renamed.
 */
static bool is_number(const char *id)
{
        return !id[strspn(id, "0123456789")];
}

/*
 * Returns the guest with the binding's UUID if it was renamed, and otherwise NULL. A guest counts as renamed if it has
 * another name on this node, and its old name on no node.
 */
static const Guest *find_renamed(const Binding *binding, const KnownGuests *guests)
{
        const Guest *renamed = NULL;

        VEC_EACH (g, guests) {
                if (!str_eq(g->uuid, binding->uuid))
                        continue;
                if (str_eq(g->id, binding->record.id))
                        return NULL;
                if (str_eq(g->node, guests->here))
                        renamed = g;
        }
        return is_number(binding->record.id) ? NULL : renamed;
}

/*
 * Finds an outdated binding of a guest name to a UUID: no rights refer to the name any more, or the guest was renamed.
 * Returns NULL if there is none.
 */
static const Binding *find_outdated(const UserConfig *u, const KnownGuests *guests)
{
        for (size_t i = 0; i < u->bindings.n; i++) {
                const Binding *binding = u->bindings.items[i];

                if (!users_name_guest(u, binding->record.id) || find_renamed(binding, guests))
                        return binding;
        }
        return NULL;
}

/*
 * Returns what the guest's name has to be bound to: its UUID, or "" if another guest has the same name. Returns NULL if
 * nothing has to change.
 */
static const char *choose_binding(const UserConfig *u, const Guest *guest, const KnownGuests *guests)
{
        const Binding *binding = records_find(&u->bindings, guest->id);

        const bool is_bound = binding && binding->uuid[0];
        if (is_bound || !guest_id_is_valid(guest->id) || !users_name_guest(u, guest->id))
                return NULL;
        VEC_EACH (other, guests)
                if (str_eq(other->id, guest->id) && !str_eq(other->uuid, guest->uuid))
                        return binding ? NULL : "";
        return guest->uuid;
}

/*
 * Moves a renamed guest's ACLs and pool membership to its new name. If the new name can't be used for them, they move
 * to the guest's UUID.
 */
static int follow_rename(UserConfig *u, const char *old_name, const Guest *g)
{
        const bool is_free = guest_id_is_valid(g->id) && !is_number(g->id) && !users_name_guest(u, g->id);
        int r = TRY(move_rights(u, old_name, is_free ? g->id : g->uuid, false));

        return is_free ? set_binding(u, g->id, g->uuid) : r;
}

bool bindings_are_current(const UserConfig *u, const KnownGuests *guests)
{
        VEC_EACH (g, guests)
                if (choose_binding(u, g, guests))
                        return false;
        return !find_outdated(u, guests);
}

int bindings_update(UserConfig *u, const KnownGuests *guests)
{
        for (const Binding *binding; (binding = find_outdated(u, guests));) {
                const Guest *renamed = find_renamed(binding, guests);

                if (renamed && follow_rename(u, binding->record.id, renamed) < 0)
                        return -ENOMEM;
                users_remove_binding(u, binding->record.id);
        }
        VEC_EACH (g, guests) {
                const char *uuid = choose_binding(u, g, guests);

                if (uuid && set_binding(u, g->id, uuid) < 0)
                        return -ENOMEM;
        }
        return 0;
}

bool bindings_is_taken(const UserConfig *u, const char *name, const char *uuid)
{
        const Binding *binding = records_find(&u->bindings, name);

        return binding && binding->uuid[0] && !str_eq(binding->uuid, uuid);
}

int bindings_assign(UserConfig *u, const char *name, const char *uuid)
{
        const Binding *binding = records_find(&u->bindings, name);

        if (bindings_is_taken(u, name, uuid) && move_rights(u, name, binding->uuid, true) < 0)
                return -ENOMEM;
        users_remove_binding(u, name);
        return uuid ? set_binding(u, name, uuid) : 0;
}
