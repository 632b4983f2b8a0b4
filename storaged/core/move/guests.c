/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves all disks of one guest, or of all guests of this node. Nothing moves unless all of them can. */
#include <inttypes.h>

#include "core/move/parts.h"
#include "wire/traits.h"

static bool is_disk(const Need *n)
{
        return (need_is_drive(n) && need_is_unshared(n)) ||
               (!n->section && (n->role == NEED_UNUSED || n->role == NEED_CLOUDINIT));
}

/* `is_logged`: names what stays. */
static int list_disks(Job *j, const Guest *g, const char *storage, bool is_logged, StrList *ret,
                      struct storaged_error *err)
{
        const char *nvram = guest_find_local_nvram(g);

        GUEST_EACH_NEED (n, g) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO_JSON *info = NULL;
                const char *name =
                        n->volid && volume_info(job_get_core(j), n->volid, &info, &ignored) >= 0 ? n->volid : n->path;

                if (!name || (info && volid_is_on(name, storage)) || strlist_has(ret, name))
                        continue;
                if (is_disk(n) && !info && !path_is_local(name))
                        return error_set(
                                err, -EINVAL,
                                "disk %s of guest %s is neither a volume nor a file: move it with `virsh blockcopy`",
                                name, g->id);
                if (is_disk(n) && strlist_adds(ret, name) < 0)
                        return error_oom(err);
                if (is_logged && !is_disk(n) && need_is_drive(n))
                        job_log(j, "warning: %s of guest %s is read-only or shared, and stays where it is: %s", n->slot,
                                g->id, name);
        }
        if (is_logged && nvram && !strstr(nvram, "/libvirt/qemu/nvram/"))
                job_log(j,
                        "warning: guest %s still needs its UEFI variables in %s: stop it, move that file to "
                        "/var/lib/libvirt/qemu/nvram, and change its definition",
                        g->id, nvram);
        return 0;
}

/* One disk that can't be read must not hide the plans of all other guests. */
static int plan_disk(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        MovePlan refused = { .storage = (char *) spec->storage,
                             .obstacle = OBSTACLE_UNUSABLE,
                             .reason = why.text,
                             .remedy = (char *) "move the other guests by name" };
        const StorageConfig *to;

        if (spec->guest)
                return job_move_plan(j, spec, ret, err);
        if (job_move_plan(j, spec, ret, &why) >= 0)
                return 0;
        to = move_find_storage(j, spec->storage, err);
        if (!to)
                return err->code;
        refused.type = to->type_name;
        *ret = json_object_new_array();
        return move_check_memory(json_struct_write(plan_fields, &refused, json_push_object(*ret)), err);
}

static int plan_guest(Job *j, const MoveSpec *spec, const Guest *g, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        MoveSpec one = *spec;
        int r = list_disks(j, g, spec->storage, false, &disks, err);

        for (size_t i = 0; r >= 0 && i < disks.n; i++) {
                AUTO_JSON *plans = NULL;
                json_object *row;

                one.volumes = (const char *const[]) { disks.items[i], NULL };
                r = plan_disk(j, &one, &plans, err);
                row = json_get_row(plans, 0);
                if (r >= 0 &&
                    (json_add_string(row, "guest", g->id) < 0 || json_add_string(row, "source", disks.items[i]) < 0 ||
                     json_push(rows, json_object_get(row)) < 0))
                        r = error_oom(err);
        }
        return r;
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
        int r = list_disks(j, g, spec->storage, true, &disks, err);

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
        int r = job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL }, &here, err);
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
