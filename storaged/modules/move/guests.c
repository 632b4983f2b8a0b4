/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves all disks of one guest, or of all guests of this node. Nothing moves unless all of them can. */
#include <inttypes.h>

#include "modules/guest/agent.h"
#include "modules/guest/migration.h"
#include "modules/move/parts.h"
#include "wire/traits.h"

static bool is_disk(const DiskRef *n)
{
        return (disk_ref_is_drive(n) && disk_ref_is_unshared(n)) ||
               (!n->section && (n->role == DISK_REF_UNUSED || n->role == DISK_REF_CLOUDINIT));
}

/* `is_logged`: names what stays. */
static int list_disks(Job *j, const Guest *g, const char *storage, bool is_logged, StrList *ret,
                      struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO_JSON *info = NULL;
                const bool has_id = n->volid && (!path_is_local(n->path) ||
                                                 volume_info(job_get_core(j), n->volid, &info, &ignored) >= 0);
                const char *name = has_id ? n->volid : n->path;

                if (!name || (has_id && volid_is_on(name, storage)) || strlist_has(ret, name))
                        continue;
                if (is_disk(n) && !has_id && !path_is_local(name))
                        return error_set(
                                err, -EINVAL,
                                "disk %s of guest %s is neither a volume nor a file: move it with `virsh blockcopy`",
                                name, g->id);
                if (is_disk(n) && strlist_adds(ret, name) < 0)
                        return error_oom(err);
                if (is_logged && !is_disk(n) && disk_ref_is_drive(n))
                        job_log(j, "warning: %s of guest %s is read-only or shared, and stays where it is: %s", n->slot,
                                g->id, name);
        }
        return 0;
}

/* Migrations and failovers carry the files in libvirt's own directory. One on a storage was put there on purpose. */
static const char *find_stray_nvram(const Guest *g)
{
        const DiskRef *n = guest_find_nvram(g);

        if (!n || !path_is_local(n->path) || path_is_device(n->path) || strstr(n->path, NVRAM_DIRECTORY))
                return NULL;
        return !n->volid || str_skip(volid_get_file_name(n->path), NVRAM_EXPORTED) ? n->path : NULL;
}

static int move_nvram(Job *j, const Guest *g, const char *storage, struct storaged_error *err)
{
        const DiskRef *nvram = guest_find_nvram(g);
        const char *from = find_stray_nvram(g), *to;
        AUTO_JSON *copy = NULL;
        int r = from ? job_guest_agent(j, g, NULL, "copy-nvram", TEXTS("path", from), &copy, err) : 0;

        to = json_get_string(copy, "path");
        if (to)
                r = job_guest_switch(j, g, &(GuestSwitch) { from, to, to }, 1, err);
        if (r >= 0 && to)
                job_log(j, "moved the UEFI variables of guest %s to %s; the old file is kept", g->id, to);
        else if (r >= 0 && (from || (nvram && nvram->volid && !volid_is_on(nvram->volid, storage))))
                job_log(j, "warning: the UEFI variables of guest %s stay in %s", g->id, nvram->path);
        return r;
}

static int add_plan(json_object *rows, json_object *row, const Guest *g, const char *source, struct storaged_error *err)
{
        return move_check_memory(json_add_string(row, "guest", g->id) ?: json_add_string(row, "source", source) ?: json_push(rows, json_object_get(row)), err);
}

static int add_refusal(Job *j, json_object *rows, MovePlan plan, const Guest *g, const char *source,
                       struct storaged_error *err)
{
        const StorageConfig *to = move_find_storage(j, plan.storage, err);
        AUTO_JSON *row = json_object_new_object();

        if (!to)
                return err->code;
        plan.type = to->type_name;
        return move_check_memory(json_struct_write(plan_fields, &plan, row), err)
                       ?: add_plan(rows, row, g, source, err);
}

/* libvirt can't give a running QEMU another file for them. */
static int plan_nvram(Job *j, const MoveSpec *spec, const Guest *g, json_object *rows, struct storaged_error *err)
{
        const MovePlan refused = { .storage = (char *) spec->storage,
                                   .obstacle = OBSTACLE_IN_USE,
                                   .reason = g->pinned ?: (char *) "it holds the UEFI variables of a running guest",
                                   .remedy = (char *) "stop the guest, or move only its disks with `pvesm move`" };
        const char *path = find_stray_nvram(g);

        return path && (g->is_running || g->pinned) ? add_refusal(j, rows, refused, g, path, err) : 0;
}

/* Such a volume is on the target already, but still ties its guest to this node. */
static int plan_layers(Job *j, const MoveSpec *spec, const Guest *g, const DiskRef *drive, json_object *rows,
                       struct storaged_error *err)
{
        const DiskRef *layer = guest_find_local_layer(job_get_core(j), g, drive);
        char reason[512];
        const MovePlan refused = { .storage = (char *) spec->storage,
                                   .obstacle = OBSTACLE_BACKING,
                                   .reason = reason,
                                   .remedy = (char *) "merge that into the disk with `virsh blockpull`, or stop the "
                                                      "guest and use `qemu-img rebase -b ''`" };

        if (!layer)
                return 0;
        (void) snprintf(reason, sizeof(reason), "it is built on %s, which is not on a shared storage", layer->path);
        return add_refusal(j, rows, refused, g, drive->volid, err);
}

/* One disk that can't be read must not hide the plans of all other guests. */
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
        if (r >= 0)
                return add_plan(rows, json_get_row(plans, 0), g, disk, err);
        return spec.guest ? r : add_refusal(j, rows, refused, g, disk, err);
}

static int plan_guest(Job *j, const MoveSpec *spec, const Guest *g, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        int r = list_disks(j, g, spec->storage, false, &disks, err);

        for (size_t i = 0; r >= 0 && i < disks.n; i++)
                r = plan_disk(j, *spec, g, disks.items[i], rows, err);
        GUEST_EACH_DISK_REF (n, g)
                if (r >= 0 && is_disk(n) && volid_is_on(n->volid, spec->storage) && !strlist_has(&disks, n->path ?: ""))
                        r = plan_layers(j, spec, g, n, rows, err);
        return r < 0 ? r : plan_nvram(j, spec, g, rows, err);
}

/* A plan that is possible although it needs more than there is has only an upper bound of its data. */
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
                                         "the disks need more than the %" PRIu64
                                         " MiB that storage '%s' has free: move fewer of them",
                                         avail >> 20, json_get_string(row, "storage"));
        }
        return 0;
}

static int move_guest(Job *j, const MoveSpec *spec, const Guest *g, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        AUTO_JSON *moved = NULL;
        MoveSpec one = *spec;
        int r = list_disks(j, g, spec->storage, true, &disks, err) ?: move_nvram(j, g, spec->storage, err);

        one.volumes = (const char *const *) disks.items;
        if (r >= 0 && disks.n == 0)
                job_log(j, "guest %s has no disk outside storage '%s'", g->id, spec->storage);
        else if (r >= 0)
                r = job_move(j, &one, &moved, err);
        JSON_EACH (row, moved)
                r = r ?: move_check_memory(json_push(rows, json_object_get(row)), err);
        return r;
}

int move_guests(Job *j, const MoveSpec *spec, bool is_dry_run, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plans = json_object_new_array(), *rows = json_object_new_array();
        AUTO(inventory_deinit) Inventory here = { 0 };
        int r = job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL, .with_layers = true }, &here, err);
        const Guest *named = spec->guest ? inventory_find_named(&here, spec->guest) : NULL;

        if (r >= 0 && spec->guest && !named)
                return error_set(err, -ENOENT, "node %s has no guest '%s': see 'pvesm guest list'",
                                 job_get_core(j)->node, spec->guest);
        INVENTORY_EACH (g, &here)
                if (r >= 0 && (!named || g == named))
                        r = plan_guest(j, spec, g, plans, err);
        if (r >= 0 && !is_dry_run)
                r = check_plans(j, plans, err);
        INVENTORY_EACH (g, &here)
                if (r >= 0 && !is_dry_run && (!named || g == named))
                        r = move_guest(j, spec, g, rows, err);
        if (r >= 0)
                *ret = is_dry_run ? TAKE(plans) : TAKE(rows);
        return r;
}
