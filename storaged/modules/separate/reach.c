/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the files that the leaving node's guests would lose when the node is cut off from the cluster's storages. That
 * includes files which a guest reaches in another way: one of the node's own storages may lie inside a shared export,
 * and Ceph's blocklist cuts the node off from all pools.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "core/config/ceph-path.h"
#include "modules/guest/places.h"
#include "modules/separate/parts.h"
#include "wire/qemu-args.h"
#include "wire/volname.h"

static const StorageConfig *get_storage(const Core *c, const char *volid)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (volid_is_on(volid, c->config->storages[i]->id))
                        return c->config->storages[i];
        return NULL;
}

/* Returns the cluster's storage that the reference names by its id, or NULL. */
static const StorageConfig *find_named(const Core *c, const DiskRef *n)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (side_is_cluster(c->config->storages[i], c->node) &&
                    disk_ref_names_storage(n, c->config->storages[i]->id))
                        return c->config->storages[i];
        return NULL;
}

static bool is_ceph(const StorageConfig *s)
{
        return storage_get_traits(s)->cluster_id_length > 0;
}

/*
 * Returns true if cutting the node off from the storage `shared` would make the file `path` unreachable. `own` is the
 * storage that has the file, or NULL. For a URL, only the protocol is compared, because the same server may have any
 * name.
 */
static bool is_hit(const StorageConfig *shared, const StorageConfig *own, const char *path)
{
        if (is_ceph(shared) && !is_ceph(own) && ceph_has_path(path))
                return true;
        if (!own)
                return str_skip(str_skip(path, shared->type_name) ?: "", ":");
        return volid_is_on(storage_config_get(own, "base"), shared->id) ||
               (own->type == shared->type && !storage_config_get(own, "path") && storage_has_common_node(own, shared) &&
                storage_overlaps(own, shared));
}

static const StorageConfig *find_hit(const Core *c, const DiskRef *n, const char *name, const DiskRef *location)
{
        const StorageConfig *own = get_storage(c, n->volid), *found = get_storage(c, location->volid);
        AUTO_JSON *file = NULL;

        /*
         * Trust a matching location only if it is unambiguous. Two Ceph clusters may have pools of the same name, and
         * the storages of different nodes may have the same path.
         */
        const bool is_same_place = found && !is_ceph(own) && (!own || side_lists(found, c->node));
        if (is_same_place)
                return found;
        (void) qemu_file_parse(name, &file);
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (side_is_cluster(s, c->node) && side_is_provable(s) &&
                    is_hit(s, own, json_get_string(file, "path") ?: name))
                        return s;
        }
        return NULL;
}

/*
 * Returns true if the leaving node loses all of the storage. That is not so for a storage that lists every LUN that a
 * node sees, because that includes the LUNs which the node keeps.
 */
static bool is_left(const Core *c, const StorageConfig *s)
{
        return side_is_cluster(s, c->node) && (!storage_has_trait(s, STORAGED_TRAIT_LUNS) || storage_has_sessions(s));
}

/*
 * Collects the locations of the storages that stay with the cluster. The leaving node's own storages are left out,
 * because a lookup of a file would otherwise find them first.
 */
static int collect_shared_places(const Core *c, Places *ret)
{
        AUTO(places_deinit) Places all = { .with_watchers = true };
        int r = TRY(places_collect(c, NULL, &all));

        VEC_EACH (p, &all.all)
                if (r >= 0 && is_left(c, config_find(c->config, p->storage)) && (r = VEC_PUSH(&ret->all, *p)) >= 0)
                        *p = (Place) { 0 };
        for (size_t i = 0; r >= 0 && i < c->config->n_storages; i++)
                if (is_left(c, c->config->storages[i]))
                        r = places_add_whole(c, c->config->storages[i], ret);
        return r;
}

/* Appends one file name for each disk reference, or "" if it has no path or is plainly on a storage of the cluster. */
static int list_names(Job *j, const Inventory *guests, StrList *ret, struct storaged_error *err)
{
        INVENTORY_EACH (g, guests)
                GUEST_EACH_DISK_REF (n, g) {
                        AUTO(freep) char *path = NULL;

                        if (find_named(job_get_core(j), n)) {
                                strlist_append(ret, "");
                                continue;
                        }
                        path = xstrdup(n->path);
                        if (n->volid && !path && volumes_find_path(j, n->volid, &path, err) == -ETIMEDOUT)
                                return err->code;
                        strlist_append(ret, path ?: "");
                }
        return job_check_stop(j, err);
}

static bool is_taken_along(const SeparatePlan *plan, const DiskRef *n)
{
        VEC_EACH (row, &plan->volumes)
                if (n->volid && row->action != ACTION_STAY && volid_is_same(row->volid, n->volid))
                        return true;
        return false;
}

/*
 * Returns true if the disk reference `n` needs no check, because another reference of the guest covers it. A backing
 * layer moves with its disk, and a file that the guest has open may just be one of its known disks.
 */
static bool follows_another(const SeparatePlan *plan, const Guest *g, const DiskRef *n)
{
        if (n->role == DISK_REF_BACKING && n->is_configured && !n->path)
                return true; /* `n` is the template that the volume id of a linked clone names */
        GUEST_EACH_DISK_REF (other, g) {
                if (other->role == n->role || !other->volid)
                        continue;
                if (n->role == DISK_REF_BACKING && str_eq(other->slot, n->slot) && is_taken_along(plan, other))
                        return true;
                if (n->role == DISK_REF_FILE &&
                    (disk_ref_is_on(n, other->volid) || disk_ref_is_on_snapshot_of(n, other->volid)))
                        return true;
        }
        return false;
}

static bool can_be_switched(const Guest *g, const DiskRef *n)
{
        if (n->role == DISK_REF_MEDIUM && g->owner == GUEST_LIBVIRT)
                return true;
        return !n->pinned && (n->role == DISK_REF_MEDIUM || n->role == DISK_REF_HOOK || n->role == DISK_REF_SNIPPET ||
                              disk_ref_get_formats(g, n) != 0);
}

static void check_need(const Core *c, const Guest *g, const DiskRef *n, const char *name, const DiskRef *location,
                       SeparatePlan *plan)
{
        const StorageConfig *s = *name ? find_hit(c, n, name, location) : find_named(c, n);
        const bool is_listed = is_taken_along(plan, n);

        if (!s || follows_another(plan, g, n))
                return;
        if (is_listed && g->pinned)
                finding_add(plan, FINDING_GUEST_NOT_MOVABLE, MSG(ON_GUEST, "guest %s: %s"), g->id, g->pinned);
        if (*name && (n->volid || !location->volid))
                finding_add(plan, FINDING_GUEST_FILE,
                            MSG(MAY_LOSE_WHEN_NODE_CUT_OFF,
                                "guest %s may lose '%s' when the node is cut off from storage '%s'"),
                            g->id, n->volid ?: n->path, s->id);
        else if (!is_listed || !can_be_switched(g, n))
                finding_add(plan, FINDING_GUEST_FILE,
                            MSG(GUEST_NEEDS_STORAGE,
                                "guest %s needs '%s' (%s) from storage '%s', and it can't be taken along%s%s"),
                            g->id, n->volid ?: n->path, *n->slot ? n->slot : disk_ref_role_to_string(n->role), s->id,
                            n->pinned ? ": " : "", n->pinned ?: "");
}

int reach_check(Job *j, const Inventory *guests, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(locations_deinit) Locations found = { 0 };
        AUTO(places_deinit) Places places = { 0 };
        const Core *c = job_get_core(j);
        size_t i = 0;

        if (collect_shared_places(c, &places) < 0)
                return error_oom(err);
        TRY(list_names(j, guests, &names, err));
        TRY(job_guest_locate_all(j, &(LocateQuery) { &places, &names }, &found, err));
        INVENTORY_EACH (g, guests)
                GUEST_EACH_DISK_REF (n, g) {
                        check_need(c, g, n, names.items[i], &found.items[i], plan);
                        i++;
                }
        return 0;
}
