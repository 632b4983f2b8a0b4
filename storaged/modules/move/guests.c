/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves all disks of one guest, or of all guests of this node. Nothing moves unless every disk can move. */
#include <inttypes.h>

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest/agent.h"
#include "modules/guest/migration.h"
#include "modules/move/parts.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/traits.h"
#include "wire/volname.h"

static bool is_disk(const DiskRef *n)
{
        return (disk_ref_is_drive(n) && disk_ref_is_unshared(n)) ||
               (!n->section && (n->role == DISK_REF_UNUSED || n->role == DISK_REF_CLOUDINIT));
}

/*
 * Lists the guest's disks that are not on the target in the wanted format yet.
 * With `is_logged`, warns of the drives that will not move.
 */
static int list_disks(Job *j, const Guest *g, const MoveSpec *spec, bool is_logged, StrList *ret,
                      struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO_JSON *info = NULL;
                const bool has_id = n->volid && (!path_is_local(n->path) ||
                                                 volume_info(job_get_core(j), n->volid, &info, &ignored) >= 0);
                const char *name = has_id ? n->volid : n->path;
                const bool changes_format = spec->format && n->format && !str_eq(n->format, spec->format);
                const bool is_on_target = has_id && volid_is_on(name, spec->storage) && !changes_format;

                if (!name || is_on_target || strlist_has(ret, name))
                        continue;
                if (is_disk(n) && !has_id && !path_is_local(name))
                        return error_set_about(err, -EINVAL, ABOUT(.guest = g->id),
                                               MSG(DISK_GUEST_NEITHER_VOLUME_NOR_FILE,
                                                   "disk %s of guest %s is neither a volume nor a "
                                                   "file: move it with `virsh blockcopy`"),
                                               name, g->id);
                if (is_disk(n))
                        strlist_append(ret, name);
                if (is_logged && !is_disk(n) && disk_ref_is_drive(n))
                        job_log(j, "warning: %s of guest %s is read-only or shared, and stays where it is: %s", n->slot,
                                g->id, name);
        }
        return 0;
}

/*
 * Returns the path of the guest's UEFI variables if the file should move into libvirt's own directory, else NULL.
 * Migrations and failovers carry the files in that directory along. A file on a storage stays, because it was put there
 * on purpose.
 */
static const char *find_stray_nvram(const Guest *g)
{
        const DiskRef *n = guest_find_nvram(g);
        const bool is_file = n && path_is_local(n->path) && !path_is_device(n->path);

        if (!is_file || strstr(n->path, NVRAM_DIRECTORY))
                return NULL;
        return !n->volid || str_skip(volid_get_file_name(n->path), NVRAM_EXPORTED) ? n->path : NULL;
}

static int move_nvram(Job *j, const Guest *g, const char *storage, struct storaged_error *err)
{
        const DiskRef *nvram = guest_find_nvram(g);
        const bool is_on_other_storage = nvram && nvram->volid && !volid_is_on(nvram->volid, storage);
        const char *from = find_stray_nvram(g), *to;
        AUTO_JSON *copy = NULL;

        if (from)
                TRY(job_guest_agent(j, g, NULL, "copy-nvram", JSON_OBJECT(J_STRING("path", from)), &copy, err));
        to = json_get_string(copy, "path");
        if (to) {
                TRY(job_guest_switch(j, g, &(GuestSwitch) { from, to, to }, 1, err));
                job_log(j, "moved the UEFI variables of guest %s to %s; the old file is kept", g->id, to);
        } else if (from || is_on_other_storage) {
                job_log(j, "warning: the UEFI variables of guest %s stay in %s", g->id, nvram->path);
        }
        return 0;
}

static void add_plan(json_object *rows, json_object *row, const Guest *g, const char *source)
{
        JSON_SET(row, J_STRING("guest", g->id), J_STRING("source", source));
        json_array_append(rows, json_object_get(row));
}

static int add_refusal(Job *j, json_object *rows, MovePlan plan, const Guest *g, const char *source,
                       struct storaged_error *err)
{
        const StorageConfig *to = move_find_storage(j, plan.storage, err);
        AUTO_JSON *row = NULL;

        if (!to)
                return err->code;
        plan.type = to->type_name;
        row = json_checked(json_struct_new(plan_fields, &plan));
        add_plan(rows, row, g, source);
        return 0;
}

/* Adds a refusal if the UEFI variables should move but can't. libvirt can't give a running QEMU another NVRAM file. */
static int plan_nvram(Job *j, const MoveSpec *spec, const Guest *g, json_object *rows, struct storaged_error *err)
{
        const MovePlan refused = { .storage = (char *) spec->storage,
                                   .obstacle = OBSTACLE_IN_USE,
                                   .reason = g->pinned
                                                     ?: (char *) MSG(HOLDS_UEFI_VARIABLES_RUNNING_GUEST,
                                                                     "it holds the UEFI variables of a running guest"),
                                   .remedy = (char *) MSG(STOP_GUEST_MOVE_ONLY_DISKS,
                                                          "stop the guest, or move only its disks with `pvesm move`") };
        const char *path = find_stray_nvram(g);

        return path && (g->is_running || g->pinned) ? add_refusal(j, rows, refused, g, path, err) : 0;
}

/*
 * Adds a refusal for a drive that is already on the target, but has a local backing file, which ties the guest to this
 * node.
 */
static int plan_layers(Job *j, const MoveSpec *spec, const Guest *g, const DiskRef *drive, json_object *rows,
                       struct storaged_error *err)
{
        const DiskRef *layer = guest_find_local_layer(job_get_core(j), g, drive);
        char reason[512];
        const MovePlan refused = { .storage = (char *) spec->storage,
                                   .obstacle = OBSTACLE_BACKING,
                                   .reason = reason,
                                   .remedy = (char *) MSG(MERGE_DISK_VIRSH_BLOCKPULL_STOP,
                                                          "merge that into the disk with `virsh blockpull`, or stop "
                                                          "the guest and use `qemu-img rebase -b ''`") };

        if (!layer)
                return 0;
        (void) snprintf(reason, sizeof(reason),
                        MSG(BUILT_NOT_SHARED_STORAGE, "it is built on %s, which is not on a shared storage"),
                        layer->path);
        return add_refusal(j, rows, refused, g, drive->volid, err);
}

/* The scans that the plans of many guests' disks share, one for each storage. The moves themselves scan again. */
typedef struct StorageScan {
        char storage[STORAGE_ID_MAX];
        MoveScan scan;
} StorageScan;

typedef VEC(StorageScan) StorageScans;

static void storage_scans_deinit(StorageScans *scans)
{
        VEC_EACH (s, scans)
                inventory_deinit(&s->scan.guests);
        VEC_DEINIT(scans);
}

/* Returns the guests of the disk's storage, borrowed until the next call. With NULL, the plan makes its own scan. */
static const Inventory *share_scan(Job *j, StorageScans *scans, const char *disk)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        StorageScan *found = NULL;
        const char *volname;

        if (path_is_local(disk) || volid_split(disk, storage, &volname, NULL) < 0)
                return NULL;
        VEC_EACH (s, scans)
                if (str_eq(s->storage, storage))
                        found = s;
        if (!found) {
                VEC_APPEND(scans, (StorageScan) { 0 });
                found = &scans->items[scans->n - 1];
                memcpy(found->storage, storage, sizeof(storage));
        }
        return job_move_scan(j, storage, &found->scan, &ignored) < 0 ? NULL : &found->scan.guests;
}

/*
 * Adds the plan for one disk to `rows`. In a request for all guests, an error becomes a refusal, so that one unreadable
 * disk does not hide the plans of the other guests.
 */
static int plan_disk(Job *j, MoveSpec spec, const Guest *g, const char *disk, json_object *rows,
                     struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const MovePlan refused = { .storage = (char *) spec.storage,
                                   .obstacle = OBSTACLE_UNUSABLE,
                                   .reason = why.text,
                                   .remedy = (char *) "move the other guests by name" };
        AUTO_JSON *plans = NULL;
        int r;

        spec.volumes = (const char *const[]) { disk, NULL };
        r = job_move_plan(j, &spec, &plans, spec.guest ? err : &why);
        if (r < 0)
                return spec.guest ? r : add_refusal(j, rows, refused, g, disk, err);
        add_plan(rows, json_get_row(plans, 0), g, disk);
        return 0;
}

static int plan_guest(Job *j, const MoveSpec *spec, const Guest *g, StorageScans *scans, json_object *rows,
                      struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;

        TRY(list_disks(j, g, spec, false, &disks, err));
        VEC_EACH (disk, &disks) {
                MoveSpec scanned = *spec;

                if (!spec->guest || disks.n > 1)
                        scanned.guests = share_scan(j, scans, *disk);
                TRY(plan_disk(j, scanned, g, *disk, rows, err));
        }
        GUEST_EACH_DISK_REF (n, g)
                if (is_disk(n) && volid_is_on(n->volid, spec->storage) && !strlist_has(&disks, n->path ?: ""))
                        TRY(plan_layers(j, spec, g, n, rows, err));
        return plan_nvram(j, spec, g, rows, err);
}

/*
 * Checks that every disk can move, and that all disks fit on the target storage together. `rows` has the plan of each
 * disk. If a plan allows the move although it needs more than the free space, its figure is only an upper bound, so
 * that disk is left out of the sum.
 */
static int check_plans(Job *j, json_object *rows, struct storaged_error *err)
{
        uint64_t needed = 0;

        JSON_EACH (row, rows) {
                const char *source = json_get_string(row, "source");
                uint64_t avail = json_get_uint(row, "avail", 0), own = json_get_uint(row, "needed", 0);

                if (!json_get_bool(row, "possible", false))
                        return error_set(err, -EBUSY, "can't move volume '%s': %s; %s", source,
                                         json_get_string(row, "reason"), json_get_string(row, "remedy"));
                job_log(j, "guest %s: %s needs %" PRIu64 " MiB as %s", json_get_string(row, "guest"), source, own >> 20,
                        json_get_string(row, "format"));
                needed += own <= avail ? own : 0;
                if (needed > avail)
                        return error_set(err, -ENOSPC,
                                         MSG(DISKS_NEED_MORE_THAN_MIB_STORAGE,
                                             "the disks need more than the %" PRIu64
                                             " MiB that storage '%s' has free: move fewer of them"),
                                         avail >> 20, json_get_string(row, "storage"));
        }
        return 0;
}

static int move_guest(Job *j, const MoveSpec *spec, const Guest *g, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        AUTO_JSON *moved = NULL;
        MoveSpec one = *spec;

        TRY(list_disks(j, g, spec, true, &disks, err));
        TRY(move_nvram(j, g, spec->storage, err));
        if (disks.n == 0) {
                job_log(j, "guest %s has no disk outside storage '%s'", g->id, spec->storage);
                return 0;
        }
        one.volumes = (const char *const *) disks.items;
        TRY(job_move(j, &one, &moved, err));
        JSON_EACH (row, moved)
                json_array_append(rows, json_object_get(row));
        return 0;
}

int move_guests(Job *j, const MoveSpec *spec, bool is_dry_run, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plans = json_array(), *rows = json_array();
        AUTO(inventory_deinit) Inventory here = { 0 };
        AUTO(storage_scans_deinit) StorageScans scans = { 0 };
        const Guest *named;

        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL, .with_layers = true }, &here, err));
        named = spec->guest ? inventory_find_named(&here, spec->guest) : NULL;
        if (spec->guest && !named)
                return error_set_about(err, -ENOENT, ABOUT(.guest = spec->guest),
                                       MSG(NODE_HAS_NO_GUEST, "node %s has no guest '%s': see 'pvesm guest list'"),
                                       job_get_core(j)->node, spec->guest);
        INVENTORY_EACH (g, &here)
                if (!named || g == named)
                        TRY(plan_guest(j, spec, g, &scans, plans, err));
        if (is_dry_run) {
                *ret = TAKE(plans);
                return 0;
        }

        TRY(check_plans(j, plans, err));
        INVENTORY_EACH (g, &here)
                if (!named || g == named)
                        TRY(move_guest(j, spec, g, rows, err));
        *ret = TAKE(rows);
        return 0;
}
