/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The leaving node's part of the plan: its guests, and what they have on shared storages. A volume belongs to a guest
 * if the guest refers to it. One that only has the guest's number in its name, such as a backup, is listed and stays.
 */
#include "core/guest/guest.h"
#include "core/separate/parts.h"
#include "core/volume/ticket.h"
#include "core/volume/volume.h"
#include "wire/volname.h"

typedef struct Survey {
        Core *core;
        json_object *plan, *guests;
        Inventory here, everyone;
        const char *storage;  /* the one that is being looked at */
        json_object *content; /* its volumes */
} Survey;

static void survey_deinit(Survey *v)
{
        json_object_put(v->plan);
        json_object_put(v->guests);
        json_object_put(v->content);
        inventory_deinit(&v->here);
        inventory_deinit(&v->everyone);
}

static json_object *find_volume(json_object *rows, const char *volid)
{
        json_object *row;

        EACH_ROW (row, rows)
                if (volid_is_same(row_text(row, "volid"), volid))
                        return row;
        return NULL;
}

/* The id of a linked clone is that of its base, a slash, and its own name. */
static bool is_clone_of(json_object *clone, json_object *base)
{
        const char *rest = str_skip(row_text(clone, "volid"), row_text(base, "volid"));

        return rest && *rest == '/';
}

static json_object *find_user(const Survey *v, json_object *volume)
{
        json_object *guest;

        EACH_ROW (guest, v->guests)
                if (survey_guest_has(guest, row_text(volume, "volid")))
                        return guest;
        return NULL;
}

static bool is_disk(json_object *volume)
{
        return row_is(volume, "content", "images") || row_is(volume, "content", "rootdir");
}

static bool is_related(const Survey *v, json_object *volume)
{
        json_object *row;

        EACH_ROW (row, v->guests)
                if (json_get_uint(row, "vmid", UINT64_MAX) == json_get_uint(volume, "vmid", 0))
                        return true;
        if (strstr(row_text(volume, "volid"), "base"))
                EACH_ROW (row, v->content)
                        if (is_clone_of(row, volume) && find_user(v, row))
                                return true;
        return false;
}

/* Its base, and the guests of other nodes that use it or a clone of it. */
static int add_relatives(const Survey *v, json_object *row)
{
        json_object *with = row_list(row, "shared_with"), *other;
        const char *volid = row_text(row, "volid");
        int r = with ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && (other = json_get_row(v->content, i)); i++) {
                if (is_clone_of(other, row) && !find_user(v, other))
                        r = json_push(with, json_object_get(json_get(other, "vmid")));
                if (!is_clone_of(row, other))
                        continue;
                r = json_add_string(row, "base", row_text(other, "volid"));
                if (row_is(row, "action", "move") && (json_get_bool(row, "live", false) || !find_user(v, other)))
                        finding_add(v->plan, "FULL_CLONE", "linked clone '%s' takes a copy of its base's data along",
                                    volid);
        }
        if (r < 0)
                return r;
        INVENTORY_EACH (g, &v->everyone) {
                const Need *n = str_eq(g->node, v->core->node) ? NULL : guest_find_need(g, volid);

                if (!n || n->role == NEED_BACKING) /* its clone is listed above */
                        continue;
                if (json_push(with, json_object_new_uint64(g->vmid)) < 0)
                        return -ENOMEM;
                if (row_is(row, "action", "move"))
                        finding_add(v->plan, "VOLUME_SHARED", "volume '%s' is also used by guest %s on node '%s'",
                                    volid, g->id, g->node);
        }
        return 0;
}

/* What a live move would refuse. It can't be asked yet, because the target may not exist. */
static void check_live_disk(const Survey *v, json_object *guest, json_object *volume)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        const char *volid = row_text(volume, "volid"), *id = row_text(guest, "id");
        json_object *disk = guest_get_disk(guest, volid);
        bool are_internal = row_is(volume, "format", "qcow2") && s &&
                            !str_eq(storage_config_get(s, "snapshot-as-volume-chain"), "1");

        if (row_is(guest, "type", "lxc") || str_skip(row_text(disk, "key"), "tpmstate") ||
            json_get_bool(disk, "readonly", false) || json_get_bool(disk, "shareable", false))
                finding_add(v->plan, "GUEST_NOT_MOVABLE", "volume '%s' can't move while guest %s runs", volid, id);
        if (json_get_uint(volume, "snapshots", 0) > 0 && (are_internal || !row_is(guest, "owner", "qemu")))
                finding_add(v->plan, "SNAPSHOTS", "the snapshots of '%s' can't move while guest %s runs", volid, id);
}

/* Returns whether a running guest has it open. */
static bool check_users(const Survey *v, json_object *volume)
{
        const char *volid = row_text(volume, "volid");
        bool is_live = false;
        json_object *guest;

        EACH_ROW (guest, v->guests) {
                const char *id = row_text(guest, "id");

                if (!json_get_bool(guest, "running", false) || !guest_get_disk(guest, volid))
                        continue;
                is_live = true;
                if (!is_disk(volume))
                        finding_add(v->plan, "MEDIA", "running guest %s has '%s' in its drive", id, volid);
                else
                        check_live_disk(v, guest, volume);
        }
        return is_live;
}

static int add_volume(Job *j, const Survey *v, json_object *volume, json_object *guest, struct storaged_error *err)
{
        static const char *const keys[] = { "volid", "vmid", "content", "format", "size", NULL };
        VolumeCall list = { .op = VOLUME_LIST_SNAPSHOTS,
                            .storage = v->storage,
                            .volname = row_text(volume, "volid") + strlen(v->storage) + 1 };
        json_object *row = json_push_object(json_get(v->plan, "volumes"));
        AUTO_JSON *snapshots = NULL;
        int r = guest && is_disk(volume) ? job_volume(j, &list, &snapshots, err) : 0;

        if (r < 0 && r != -EOPNOTSUPP)
                return r;
        if (json_add_uint(row, "size", 0) < 0 || json_copy_members(row, volume, keys) < 0 ||
            json_copy_members(row, guest, (const char *const[]) { "vmid", NULL }) < 0 ||
            json_add_string(row, "action",
                            !guest            ? "stay"
                            : is_disk(volume) ? "move"
                                              : "copy") < 0 ||
            json_add_uint(row, "snapshots",
                          json_count_rows(snapshots) - (json_find_row(snapshots, "name", "current") ? 1 : 0)) < 0 ||
            json_add_bool01(row, "live", check_users(v, row)) < 0 || add_relatives(v, row) < 0 ||
            json_increase(v->plan, "bytes", guest ? json_get_uint(row, "size", 0) : 0) < 0)
                return no_memory(err);
        return 0;
}

static void check_references(const Survey *v)
{
        json_object *guest, *volume;

        EACH_ROW (guest, v->guests)
                EACH_ROW (volume, json_get(guest, "volumes")) {
                        const char *volid = json_object_get_string(volume), *rest = str_skip(volid, v->storage);

                        if (rest && *rest == ':' && !find_volume(v->content, volid))
                                finding_add(v->plan, "VOLUME_MISSING",
                                            "guest %s refers to '%s', which node '%s' can't find",
                                            row_text(guest, "id"), volid, v->core->node);
                }
}

/* The records are read directly, because this must also work after the node has left the storage. */
static int check_leases(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        const Survey *v = data;
        int r = lease_path(&c->paths, v->storage, "", false, &dir);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        for (size_t i = 0; (r >= 0 || r == -ENOENT) && i < names.n; i++) {
                AUTO(freep) char *path = NULL;
                AUTO_JSON *lease = NULL;
                const char *volid;

                r = str_printf(&path, "%s%s", dir, names.items[i]);
                if (r >= 0 && !strstr(names.items[i], ".tmp."))
                        r = record_read(path, &lease);
                volid = row_text(lease, "volume");
                if (row_is(lease, "node", c->node) &&
                    !row_is(find_volume(json_get(v->plan, "volumes"), volid), "action", "move"))
                        finding_add(v->plan, "VOLUME_HELD",
                                    "volume '%s' is active on node '%s', but is not a disk of its guests", volid,
                                    c->node);
        }
        return r < 0 && r != -ENOENT
                       ? error_set(err, r, "can't read the leases of storage '%s': %s", v->storage, fs_strerror(r))
                       : 0;
}

static int check_tickets(Core *c, void *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        int r = ticket_list(&c->paths, &volumes);

        if (r < 0)
                return error_set(err, r, "can't list the migrations: %s", fs_strerror(r));
        for (size_t i = 0; r >= 0 && i < volumes.n; i++) {
                AUTO(freep) char *path = NULL;
                Ticket t = TICKET_INIT;

                r = ticket_path(&c->paths, volumes.items[i], &path) < 0 ? no_memory(err)
                                                                        : ticket_load(path, volumes.items[i], &t, err);
                if (str_eq(t.source, c->node) || str_eq(t.target, c->node))
                        finding_add(plan, "MIGRATION", "volume '%s' is migrating from node '%s' to '%s'", t.volume,
                                    t.source, t.target);
        }
        return r;
}

static int add_storage(Job *j, Survey *v, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        json_object *volume;
        size_t n_left = 0;
        int r = 0;

        json_object_put(TAKE(v->content));
        if (s && storage_config_is_usable_on(s, v->core->node) &&
            job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = v->storage }, &v->content, err) < 0) {
                finding_add(v->plan, "STORAGE_UNAVAILABLE", "%s", err->text);
                return job_check_stop(j, err);
        }
        check_references(v);
        for (size_t i = 0; r >= 0 && (volume = json_get_row(v->content, i)); i++) {
                json_object *guest = find_user(v, volume);

                if (!guest && !is_related(v, volume))
                        continue;
                n_left += !guest;
                r = add_volume(j, v, volume, guest, err);
        }
        if (n_left > 0)
                finding_add(v->plan, "LEFT_BEHIND", "backups, bases and unused disks that stay on storage '%s': %zu",
                            v->storage, n_left);
        return r < 0 ? r : job_aside(j, check_leases, v, err);
}

static int add_guests(const Survey *v)
{
        static const char *const keys[] = { "id", "vmid", "name", "type", "running", NULL };
        json_object *guest, *disk;

        EACH_ROW (guest, v->guests) {
                const char *id = row_text(guest, "id");

                if (json_copy_members(json_push_object(json_get(v->plan, "guests")), guest, keys) < 0)
                        return -ENOMEM;
                if (json_get(guest, "lock"))
                        finding_add(v->plan, "GUEST_LOCKED", "guest %s is locked (%s)", id, row_text(guest, "lock"));
                if (json_get(guest, "problem"))
                        finding_add(v->plan, "GUEST_NOT_MOVABLE", "guest %s: %s", id, row_text(guest, "problem"));
                EACH_ROW (disk, json_get(guest, "disks"))
                        if (!json_get(disk, "volume") && json_get(disk, "path") &&
                            !json_get_bool(disk, "readonly", false))
                                finding_add(v->plan, "FOREIGN_DISK",
                                            "guest %s uses %s, which is not on a storage and is not moved", id,
                                            row_text(disk, "path"));
        }
        return 0;
}

/* They would stay part of the old cluster's Ceph, and blocklisting the node would hit them. */
static int check_ceph_daemons(const Survey *v)
{
        static const char *const kinds[] = { "mon", "mgr", "mds", "osd" };

        for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
                AUTO(strlist_deinit) StrList names = STRLIST_INIT;
                AUTO(freep) char *path = NULL;

                if (str_printf(&path, "%s/var/lib/ceph/%s", v->core->paths.root, kinds[i]) < 0)
                        return -ENOMEM;
                if (fs_list_dir(path, &names) >= 0 && names.n > 0)
                        finding_add(v->plan, "CEPH_DAEMON", "node '%s' has the Ceph daemon %s/%s", v->core->node, path,
                                    names.items[0]);
        }
        return 0;
}

int survey_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO(survey_deinit) Survey v = { .core = job_get_core(j), .plan = plan_new() };
        AUTO_JSON *storages = json_object_new_array();
        int r = side_collect(j, side_is_cluster, v.core->node, storages, err);

        (void) args;
        if (r >= 0)
                r = job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL, .with_layers = true }, &v.here, err);
        if (r >= 0 && !(v.guests = inventory_to_json(&v.here)))
                r = no_memory(err);
        if (r >= 0)
                r = job_inventory_of_configs(j, &v.everyone, err);
        if (r >= 0 &&
            (json_add_string(v.plan, "node", v.core->node) < 0 || add_guests(&v) < 0 || check_ceph_daemons(&v) < 0))
                r = no_memory(err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(storages); i++) {
                v.storage = row_text(json_get_row(storages, i), "storage");
                r = add_storage(j, &v, err);
        }
        if (r >= 0)
                survey_check_needs(v.core, &v.here, v.plan);
        if (r >= 0)
                r = job_aside(j, check_tickets, v.plan, err);
        if (r >= 0)
                *ret = TAKE(v.plan);
        return r;
}

/* --- whatever a guest needs from a shared storage must be in the plan, under a name that can be changed */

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
