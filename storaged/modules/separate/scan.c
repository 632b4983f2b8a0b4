/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The leaving node's part of the plan: its guests, and what they have on shared storages. A volume belongs to a guest
 * if the guest refers to it. One that only has the guest's number in its name, such as a backup, is listed and stays.
 */
#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/record.h"
#include "core/volume/held.h"
#include "core/volume/ticket.h"
#include "core/volume/volume.h"
#include "modules/ceph/daemons.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest/inventory.h"
#include "modules/guest/unlisted.h"
#include "modules/move/plan.h"
#include "modules/separate/parts.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

typedef struct Scan {
        Core *core;
        SeparatePlan plan;
        Inventory here;
        Config *preview;
        const StorageConfig *target; /* points into `preview`; NULL if no move is planned */
        MoveScan moves;              /* the guests and overlays, scanned once to plan all moves from `storage` */
        const char *storage;         /* the storage that is being scanned */
        SeparateVolumes content;     /* the volumes that this storage lists */
} Scan;

static void scan_deinit(Scan *v)
{
        separate_plan_deinit(&v->plan);
        separate_volumes_deinit(&v->content);
        inventory_deinit(&v->here);
        inventory_deinit(&v->moves.guests);
        config_freep(&v->preview);
}

static bool is_snippet(enum disk_ref_role role)
{
        return role == DISK_REF_HOOK || role == DISK_REF_SNIPPET;
}

/* Returns the first disk reference by which the guest has the volume as one of its own disks, or NULL. */
static const DiskRef *find_own(const Guest *g, const char *volid)
{
        GUEST_EACH_DISK_REF (n, g)
                if (n->volid && disk_ref_is_own(n) && volid_is_same(n->volid, volid))
                        return n;
        return NULL;
}

bool scan_guest_has(const Guest *g, const char *volid)
{
        GUEST_EACH_DISK_REF (n, g)
                if (is_snippet(n->role) && str_eq(n->volid, volid))
                        return true;
        return find_own(g, volid);
}

static const Guest *find_user(const Scan *v, const SeparateVolume *volume)
{
        INVENTORY_EACH (g, &v->here)
                if (scan_guest_has(g, volume->volid))
                        return g;
        return NULL;
}

static const SeparateVolume *find_volume(const SeparateVolumes *rows, const char *volid)
{
        VEC_EACH (row, rows)
                if (volid_is_same(row->volid, volid))
                        return row;
        return NULL;
}

/* --- scanning the volumes of one shared storage */

/* The id of a linked clone is that of its base, a slash, and its own name. */
static bool is_clone_of(const SeparateVolume *clone, const SeparateVolume *base)
{
        const char *rest = str_skip(clone->volid, base->volid);

        return rest && *rest == '/';
}

static bool is_disk(const SeparateVolume *volume)
{
        return str_eq(volume->content, "images") || str_eq(volume->content, "rootdir");
}

static bool is_related(const Scan *v, const SeparateVolume *volume)
{
        INVENTORY_EACH (g, &v->here)
                if (g->vmid > 0 && g->vmid == volume->vmid)
                        return true;
        if (strstr(volume->volid, "base"))
                VEC_EACH (other, &v->content)
                        if (is_clone_of(other, volume) && find_user(v, other))
                                return true;
        return false;
}

/* Whether a guest of another node uses the volume. A guest that only has a clone of it does not count. */
static bool stays_with(const Scan *v, const Guest *g, const char *volid)
{
        const DiskRef *n = str_eq(g->node, v->core->node) ? NULL : guest_find_disk_ref(g, volid);

        return n && n->role != DISK_REF_BACKING;
}

/* Adds the volume's base, and the guests of other nodes that use the volume or a clone of it. */
static void add_relatives(Scan *v, SeparateVolume *row)
{
        row->shared_with = json_array();
        VEC_EACH (other, &v->content) {
                if (is_clone_of(other, row) && !find_user(v, other))
                        json_array_append(row->shared_with, json_object_new_uint64(other->vmid));
                if (!is_clone_of(row, other))
                        continue;
                str_assign(&row->base, other->volid);
                if (row->action == ACTION_MOVE && (row->is_live || !find_user(v, other)))
                        finding_add(&v->plan, FINDING_FULL_CLONE,
                                    MSG(LINKED_CLONE_TAKES_COPY_BASE_DATA,
                                        "linked clone '%s' takes a copy of its base's data along"),
                                    row->volid);
        }
        INVENTORY_EACH (g, &v->moves.guests)
                if (g->vmid > 0 && stays_with(v, g, row->volid))
                        json_array_append(row->shared_with, json_object_new_uint64(g->vmid));
}

static void add_obstacle(Scan *v, const char *volid, const MovePlan *move)
{
        SeparatePlan *plan = &v->plan;

        INVENTORY_EACH (g, &v->moves.guests)
                if (!move->is_possible && stays_with(v, g, volid)) {
                        finding_add(
                                plan, FINDING_VOLUME_SHARED,
                                MSG(VOLUME_ALSO_USED_GUEST_NODE, "volume '%s' is also used by guest %s on node '%s'"),
                                volid, g->id, g->node);
                        return;
                }
        if (move->obstacle == OBSTACLE_SNAPSHOTS) {
                finding_add(plan, FINDING_SNAPSHOTS, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), volid, move->reason);
        } else if (move->obstacle == OBSTACLE_CONTENT) {
                finding_add(plan, FINDING_TARGET_CONTENT, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), volid,
                            move->reason);
        } else if (!move->is_possible) {
                finding_add(plan, FINDING_GUEST_NOT_MOVABLE, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), volid,
                            move->reason);
                finding_set_remedy(plan, move->remedy);
        }
}

/* Plans the volume's move, and adds to the separation's plan any obstacle to that move and the space that it needs. */
static int check_move(Job *j, Scan *v, SeparateVolume *row, struct storaged_error *err)
{
        const StorageConfig *target = v->target;
        AUTO(source_deinit) Source source = { 0 };
        AUTO(plan_deinit) MovePlan move = { 0 };
        int r = source_read(j, &v->moves.guests, row->volid, &source, err);

        bool does_base_move = row->base && !source.base && find_user(v, find_volume(&v->content, row->base));

        if (r >= 0 && does_base_move)
                source.base = xasprintf("%s%s", target->id, strchr(row->base, ':'));
        if (r < 0 || plan_preview(j, &source, target, &move, err) < 0)
                finding_add(&v->plan, FINDING_STORAGE_UNAVAILABLE, "%s", err->text);
        else
                add_obstacle(v, row->volid, &move);
        row->snapshots = source.snapshots.n;
        v->plan.needed += MAX(move.needed, 1);
        return job_check_stop(j, err);
}

/* Reports a medium in a running guest's drive. Returns whether a running guest has the volume open. */
static bool check_users(Scan *v, const SeparateVolume *volume)
{
        bool is_live = false;

        INVENTORY_EACH (g, &v->here) {
                const DiskRef *drive = g->is_running ? guest_find_drive(g, volume->volid) : NULL;

                if (!drive)
                        continue;
                is_live = true;
                if (!is_disk(volume))
                        finding_add(&v->plan, FINDING_MEDIA,
                                    MSG(RUNNING_GUEST_HAS_DRIVE, "running guest %s has '%s' in its drive"), g->id,
                                    volume->volid);
        }
        return is_live;
}

/* Adds a volume to the plan. `g` is NULL if no guest of the node has the volume. */
static int add_volume(Job *j, Scan *v, const SeparateVolume *listed, const Guest *g, struct storaged_error *err)
{
        AUTO(separate_volume_deinit) SeparateVolume row = { .size = listed->size };

        if (v->target && job_move_scan(j, v->storage, &v->moves, err) < 0) {
                finding_add(&v->plan, FINDING_STORAGE_UNAVAILABLE, "%s", err->text);
                v->target = NULL;
        }
        str_assign(&row.volid, listed->volid);
        str_assign(&row.content, listed->content);
        str_assign(&row.format, listed->format);
        row.vmid = g && g->vmid > 0 ? g->vmid : listed->vmid;
        row.has_vmid = listed->has_vmid || row.vmid > 0;
        row.action = ACTION_STAY;
        if (g)
                row.action = is_disk(listed) ? ACTION_MOVE : ACTION_COPY;
        row.is_live = check_users(v, &row);
        add_relatives(v, &row);
        VEC_APPEND(&v->plan.volumes, row);
        v->plan.has_domains |= g && is_disk(listed) && g->owner == GUEST_LIBVIRT;
        v->plan.bytes += g ? row.size : 0;
        v->plan.needed += row.action == ACTION_COPY ? row.size : 0;
        row = (SeparateVolume) { 0 };
        return g && is_disk(listed) && v->target ? check_move(j, v, &v->plan.volumes.items[v->plan.volumes.n - 1], err)
                                                 : 0;
}

static void check_references(Scan *v)
{
        INVENTORY_EACH (g, &v->here)
                GUEST_EACH_DISK_REF (n, g) {
                        if (!volid_is_on(n->volid, v->storage) || find_own(g, n->volid) != n)
                                continue;
                        if (!volid_is_overlay(n->volid) && !find_volume(&v->content, n->volid))
                                finding_add(&v->plan, FINDING_VOLUME_MISSING,
                                            MSG(GUEST_REFERS_NODE_CANNOT_FIND,
                                                "guest %s refers to '%s', which node '%s' can't find"),
                                            g->id, n->volid, v->core->node);
                }
}

static int check_lease(void *scan, const char *node, const char *volid)
{
        Scan *v = scan;
        const SeparateVolume *row = find_volume(&v->plan.volumes, volid);

        if (!str_eq(node, v->core->node) || (row && row->action == ACTION_MOVE))
                return 0;
        finding_add(&v->plan, FINDING_VOLUME_HELD,
                    MSG(VOLUME_ACTIVE_NODE_DISK, "volume '%s' is active on node '%s', but is not a disk of its guests"),
                    volid, v->core->node);
        v->plan.blockers.items[v->plan.blockers.n - 1].volid = xstrdup(volid);
        return 0;
}

/*
 * Checks the leases on the storage. Reads their records directly, because this must also work after the node was
 * detached from the storage.
 */
static int check_leases(Core *c, void *scan, struct storaged_error *err)
{
        return held_each_on(&c->paths, ((Scan *) scan)->storage, false, check_lease, scan, err);
}

static int list_content(Job *j, Scan *v, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;

        TRY(job_check_listing(j, v->core->node, v->storage, STORAGED_CONTENT_ANY, err));
        TRY(job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = v->storage }, &rows, err));
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                VEC_APPEND(&v->content, (SeparateVolume) { 0 });
                TRY(json_struct_read(listed_volume_fields, json_get_row(rows, i), &v->content.items[i], err));
        }
        return 0;
}

static int add_storage(Job *j, Scan *v, struct storaged_error *err)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);
        size_t n_left = 0;
        int r = 0;

        separate_volumes_deinit(&v->content);
        inventory_deinit(&v->moves.guests);
        v->moves = (MoveScan) { 0 };
        if (s && storage_config_is_usable_on(s, v->core->node) && list_content(j, v, err) < 0) {
                finding_add(&v->plan, FINDING_STORAGE_UNAVAILABLE, "%s", err->text);
                return job_check_stop(j, err);
        }
        check_references(v);
        for (size_t i = 0; r >= 0 && i < v->content.n; i++) {
                const SeparateVolume *volume = &v->content.items[i];
                const Guest *g = find_user(v, volume);

                if (!g && !is_related(v, volume))
                        continue;
                n_left += !g;
                r = add_volume(j, v, volume, g, err);
        }
        if (n_left > 0)
                finding_add(&v->plan, FINDING_LEFT_BEHIND,
                            MSG(BACKUPS_BASES_UNUSED_DISKS_STAY,
                                "backups, bases and unused disks that stay on storage '%s': %zu"),
                            v->storage, n_left);
        if (r < 0)
                return r;
        return job_in_io_thread(j, check_leases, v, err);
}

/* --- scanning the node's guests, migration tickets and Ceph daemons */

static int check_tickets(Core *c, void *plan, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        int r = ticket_list(&c->paths, &volumes);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LIST_MIGRATIONS, "can't list the migrations: %s"), fs_strerror(r));
        for (size_t i = 0; r >= 0 && i < volumes.n; i++) {
                AUTO(freep) char *path = NULL;
                Ticket t = TICKET_INIT;

                r = ticket_path(&c->paths, volumes.items[i], &path) < 0 ? error_oom(err)
                                                                        : ticket_load(path, volumes.items[i], &t, err);
                if (str_eq(t.source, c->node) || str_eq(t.target, c->node))
                        finding_add(plan, FINDING_MIGRATION,
                                    MSG(VOLUME_MIGRATING_NODE, "volume '%s' is migrating from node '%s' to '%s'"),
                                    t.volume, t.source, t.target);
        }
        return r;
}

static int add_guest(SeparatePlan *plan, const Guest *g)
{
        SeparateGuest *row;

        VEC_APPEND(&plan->guests, ((SeparateGuest) { .vmid = g->vmid, .is_running = g->is_running }));
        row = &plan->guests.items[plan->guests.n - 1];
        str_assign(&row->id, g->id);
        str_assign(&row->name, g->name);
        str_assign(&row->type, g->is_container ? "lxc" : "qemu");
        if (g->lock)
                finding_add(plan, FINDING_GUEST_LOCKED, MSG(GUEST_LOCKED, "guest %s is locked (%s)"), g->id, g->lock);
        if (g->problem)
                finding_add(plan, FINDING_GUEST_NOT_MOVABLE, MSG(ON_GUEST, "guest %s: %s"), g->id, g->problem);
        GUEST_EACH_DISK_REF (n, g) {
                bool is_foreign_file = !n->volid && n->path;

                if (disk_ref_is_drive(n) && is_foreign_file && !n->is_readonly)
                        finding_add(plan, FINDING_FOREIGN_DISK,
                                    MSG(GUEST_USES_NOT_STORAGE_MOVED,
                                        "guest %s uses %s, which is not on a storage and is not moved"),
                                    g->id, n->path);
        }
        return 0;
}

/*
 * Reports Ceph daemons on the node. They would stay part of the old cluster's Ceph, and blocklisting the node would hit
 * them.
 */
static int check_ceph_daemons(Job *j, Scan *v, const SeparateStorages *storages, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList daemons = STRLIST_INIT;

        VEC_EACH (s, storages)
                if (job_ceph_daemons_ask(j, s->id, &daemons, err) < 0)
                        finding_add(&v->plan, FINDING_STORAGE_UNAVAILABLE,
                                    PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), s->id, err->text);
        if (daemons.n == 0 && ceph_daemons_find_installed(v->core->paths.root, &daemons) < 0)
                return error_oom(err);
        VEC_EACH (name, &daemons)
                finding_add(&v->plan, FINDING_CEPH_DAEMON,
                            MSG(NODE_HAS_CEPH_DAEMON, "node '%s' has the Ceph daemon %s"), v->core->node, *name);
        return job_check_stop(j, err);
}

static int add_node(Scan *v)
{
        INVENTORY_EACH (g, &v->here) {
                const StorageConfig *s = config_find(v->core->config, g->state_storage ?: "");

                if (add_guest(&v->plan, g) < 0)
                        return -ENOMEM;
                if (s && side_is_cluster(s, v->core->node)) {
                        finding_add(&v->plan, FINDING_GUEST_FILE,
                                    MSG(GUEST_SAVES_MEMORY_STORAGE, "guest %s saves its memory on storage '%s'"), g->id,
                                    s->id);
                        finding_set_remedy(&v->plan, MSG(REMOVE_VMSTATESTORAGE_CONFIG,
                                                         "remove vmstatestorage from its configuration"));
                }
        }
        str_assign(&v->plan.node, v->core->node);
        return 0;
}

/*
 * Parses the target's definition. A type that this node lacks is ignored here, and reported when the target is tried.
 */
static int read_target(Scan *v, json_object *args, struct storaged_error *err)
{
        const char *text = json_get_string(args, "definition") ?: "";

        if (config_parse(v->core->schema, text, strlen(text), &v->preview) < 0)
                return error_oom(err);
        v->target = config_find(v->preview, json_get_string(args, "storage") ?: "");
        v->target = side_is_provable(v->target) ? v->target : NULL;
        return 0;
}

int scan_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO(scan_deinit) Scan v = { .core = job_get_core(j) };
        AUTO(separate_storages_deinit) SeparateStorages storages = { 0 };
        TRY(side_collect(j, side_is_cluster, v.core->node, &storages, err));
        TRY(read_target(&v, args, err));
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL, .with_layers = true }, &v.here, err));
        if (add_node(&v) < 0)
                return error_oom(err);
        TRY(check_ceph_daemons(j, &v, &storages, err));
        VEC_EACH (storage, &storages) {
                v.storage = storage->id;
                TRY(add_storage(j, &v, err));
        }
        if (v.target && v.plan.has_domains && job_ceph_login_check(j, v.target->id, err) < 0)
                finding_add(&v.plan, FINDING_TARGET_UNREACHABLE, "%s", err->text);
        if (!json_get(args, "storage"))
                TRY(volumes_check_copies(j, &v.here, &v.plan, err));
        TRY(reach_check(j, &v.here, &v.plan, err));
        TRY(job_in_io_thread(j, check_tickets, &v.plan, err));
        if (v.plan.is_incomplete || !(*ret = json_struct_new(separate_plan_fields, &v.plan)))
                return error_oom(err);
        return 0;
}
