/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The node loses all shared storages. So whatever one of its guests needs from them must be in the plan, and be named
 * in a way that can be changed. Everything else is a blocker.
 */
#include "core/guest/guest.h"
#include "core/separate/parts.h"
#include "wire/volname.h"

static bool is_snippet(enum need_role role)
{
        return role == NEED_HOOK || role == NEED_SNIPPET;
}

bool survey_guest_has(json_object *guest, const char *volid)
{
        json_object *need;

        EACH_ROW (need, json_get(guest, "needs"))
                if ((row_is(need, "role", need_role_to_string(NEED_HOOK)) ||
                     row_is(need, "role", need_role_to_string(NEED_SNIPPET))) &&
                    row_is(need, "volume", volid))
                        return true;
        return guest_has_volume(json_get(guest, "volumes"), volid);
}

static bool is_below(const char *path, const char *dir)
{
        const char *rest = path && dir ? str_skip(path, dir) : NULL;

        return rest && (!*rest || *rest == '/' || str_ends_with(dir, "/"));
}

/* Also files there that are no volumes, such as a container's bind mount. */
static bool is_on_storage(const Core *c, const Need *n, const StorageConfig *s)
{
        AUTO(freep) char *dir = NULL;
        const char *path = storage_config_get(s, "path"), *word = n->path ? strstr(n->path, s->id) : NULL;

        if (n->volid)
                return (str_skip(n->volid, s->id) ?: "")[0] == ':';
        if (n->role == NEED_UNKNOWN && word && word[strlen(s->id)] == ':' &&
            (word == n->path || strchr(GUEST_WORD_ENDS, word[-1])))
                return true;
        return path &&
               (is_below(n->path, path) || paths_of_storage(&c->paths, path, &dir) < 0 || is_below(n->path, dir));
}

static const StorageConfig *find_storage(const Core *c, const Need *n)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (side_is_cluster(c->config->storages[i], c->node) && is_on_storage(c, n, c->config->storages[i]))
                        return c->config->storages[i];
        return NULL;
}

static bool is_taken_along(json_object *plan, const Need *n)
{
        json_object *row;

        EACH_ROW (row, n->volid ? json_get(plan, "volumes") : NULL)
                if (!row_is(row, "action", "stay") && volid_is_same(row_text(row, "volid"), n->volid))
                        return true;
        return false;
}

/* A layer goes where its disk goes, and an open file may only repeat what is known in more detail. */
static bool follows_another(json_object *plan, const Guest *g, const Need *n)
{
        if (n->role == NEED_BACKING && n->is_configured && !n->path)
                return true; /* the template in the id of a linked clone */
        GUEST_EACH_NEED (other, g) {
                if (other == n || !other->volid)
                        continue;
                if (n->role == NEED_BACKING && other->role != NEED_BACKING && str_eq(other->slot, n->slot) &&
                    is_taken_along(plan, other))
                        return true;
                if (n->role == NEED_FILE && other->role != NEED_FILE &&
                    (need_is_on(n, other->volid) || need_is_on_snapshot_of(n, other->volid)))
                        return true;
        }
        return false;
}

static bool can_be_switched(const Guest *g, const Need *n)
{
        if (n->role == NEED_MEDIUM && g->owner == GUEST_LIBVIRT)
                return true;
        return !n->pinned && (n->role == NEED_MEDIUM || is_snippet(n->role) || need_get_formats(g, n) != 0);
}

void survey_check_needs(const Core *c, const Inventory *guests, json_object *plan)
{
        INVENTORY_EACH (g, guests)
                GUEST_EACH_NEED (n, g) {
                        const StorageConfig *s = find_storage(c, n);
                        bool is_listed = s && is_taken_along(plan, n);

                        if (!s || follows_another(plan, g, n))
                                continue;
                        if (is_listed && g->pinned)
                                finding_add(plan, "GUEST_NOT_MOVABLE", "guest %s: %s", g->id, g->pinned);
                        if (!is_listed || !can_be_switched(g, n))
                                finding_add(
                                        plan, "GUEST_FILE",
                                        "guest %s needs '%s' (%s) from storage '%s', and it can't be taken along%s%s",
                                        g->id, n->volid ?: n->path, *n->slot ? n->slot : need_role_to_string(n->role),
                                        s->id, n->pinned ? ": " : "", n->pinned ?: "");
                }
}
