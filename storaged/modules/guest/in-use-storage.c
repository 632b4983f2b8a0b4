/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that a change to a whole storage harms no guest that uses one of its volumes. */
#include "base/try.h"
#include "modules/guest/in-use.h"

#include <errno.h>

#include "core/config/traits.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/places.h"
#include "wire/error-objects.h"
#include "wire/traits.h"
#include "wire/volname.h"

static bool moves(const Core *c, const StorageConfig *next, const char *content)
{
        return storage_changes_place(config_find(c->config, next->id), next, content);
}

static bool is_left_behind(const Core *c, const StorageConfig *next, const char *volname)
{
        if (str_skip(volname, VOLNAME_LOOSE) && storage_config_get(next, "path"))
                return false;
        if (str_skip(volname, "iso/"))
                return moves(c, next, "iso");
        return moves(c, next, str_skip(volname, "snippets/") ? "snippets" : "images");
}

/*
 * Returns whether the guest already can't open the volume. The change to the storage may then be the correction of a
 * mistake.
 */
static bool is_missing(Job *j, const Guest *g, const char *storage, const char *volname)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(job_get_core(j), storage, &ignored);
        int r;

        if (!s || (!s->is_shared && !str_eq(g->node, job_get_core(j)->node)))
                return false;
        r = job_volume(j, &(VolumeCall) { VOLUME_STAT, storage, volname }, NULL, &ignored);
        return r == -ENOENT || r == -EPERM;
}

int job_check_place_in_use(Job *j, const StorageConfig *next, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE,
                                       .storage = next->is_shared ? next->id : NULL,
                                       .trusts_configs = true };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Core *c = job_get_core(j);
        int r;

        if (!moves(c, next, "images") && !moves(c, next, "iso") && !moves(c, next, "snippets"))
                return 0;
        r = job_inventory(j, &query, &guests, err);
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (n, g) {
                        const char *volname = volid_is_on(n->volid, next->id) ? strchr(n->volid, ':') + 1 : NULL;

                        if (volname && is_left_behind(c, next, volname) && !is_missing(j, g, next->id, volname))
                                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id, .volume = n->volid),
                                                       MSG(GUEST_NEEDS_VOLUME,
                                                           "guest %s needs volume '%s', which would not be found "
                                                           "after this change: add another storage instead. If "
                                                           "the data is already at the new place, use --force"),
                                                       g->id, n->volid);
                }
        return r;
}

/* --- checking whether anything relies on volumes being activated at boot */

#define AS_DISK MSG(ATTACH_VOLUME_ORDINARY_DISK, "attach the volume as an ordinary disk")

/*
 * Returns whether the volume would no longer be activated at boot. LVs with non-standard names are not affected,
 * because they keep their autoactivation.
 */
static bool is_activated_on_demand(const DiskRef *n, const char *storage)
{
        struct storaged_volname name;
        bool is_there = volid_is_on(n->volid, storage);

        VEC_EACH (alias, &n->aliases)
                is_there |= volid_is_on(*alias, storage);
        return n->volid && is_there && volname_parse(STORAGED_NAMING_LVM, strchr(n->volid, ':') + 1, &name, NULL) >= 0;
}

static int refuse_boot(const Guest *g, const char *volid, const char *remedy, struct storaged_error *err)
{
        return error_set_about(err, -EBUSY, ABOUT(.volume = volid, .guest = g->id),
                               MSG(NOTHING_ACTIVATE_VOLUME_GUEST,
                                   "nothing would activate volume '%s' for guest %s after a reboot: %s"),
                               volid, g->id, remedy);
}

static int check_configured_paths(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory confs = { 0 };
        TRY(job_read_configs(j, NULL, &confs, err));
        INVENTORY_EACH (g, &confs)
                GUEST_EACH_DISK_REF (n, g) {
                        AUTO(disk_ref_deinit) DiskRef place = { 0 };

                        if (n->volid || !path_is_device(n->path ?: "") || !disk_ref_is_current(n))
                                continue;
                        TRY(job_guest_locate(j, n->path, &place, err));
                        if (is_activated_on_demand(&place, storage) && !guest_find_drive(g, place.volid))
                                return refuse_boot(g, place.volid, n->is_drive ? GUEST_HAS_PATH : AS_DISK, err);
                }
        return 0;
}

static int check_activator(Job *j, const Guest *g, const DiskRef *n, struct storaged_error *err)
{
        const bool is_libvirt = g->owner == GUEST_LIBVIRT;
        const bool is_scripted = g->owner == GUEST_QEMU && g->is_running &&
                                 (n->is_written || disk_ref_get_lease(g, n) == DISK_REF_LEASE_TAKE);
        AUTO(freep) VolumeRecords *v = NULL;

        if (is_libvirt && !g->has_hook)
                return refuse_boot(g, n->volid,
                                   MSG(NODE_MUST_ANSWER_WITH_HOOK, "its node must answer, and have storaged-libvirt"),
                                   err);
        if (is_libvirt && n->is_cdrom)
                return refuse_boot(g, n->volid, AS_DISK, err);
        if (is_libvirt ? !n->is_shareable : !is_scripted)
                return 0;
        if (job_read_records(j, n->volid, &v, err) < 0)
                return err->code;
        if (v->is_shared_disk || (is_scripted && volume_was_asked_for(v)))
                return 0;
        return refuse_boot(
                g, n->volid,
                is_libvirt ? MSG(RUN_SHARED_VOLUME_ADD, "run `pvesm shared-volume add` for that volume")
                           : MSG(RUN_ACTIVATE_NODE, "run `pvesm activate` on its node, now and before each start"),
                err);
}

/*
 * Refuses if a mount or process needs the volume at boot: a node does not boot while a volume in its fstab is inactive.
 * Proxmox VE activates the volumes of containers itself.
 */
static int check_other_user(Job *j, const Inventory *all, const Guest *user, const char *volid,
                            struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        if (inventory_has_guest_with(all, volid))
                return 0;
        if (job_read_records(j, volid, &v, err) < 0)
                return err->code;
        if (v->is_shared_disk || volume_was_asked_for(v))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(NOTHING_ACTIVATE_VOLUME,
                             "nothing would activate volume '%s' for %s after a reboot of node %s: end that use, or "
                             "give the LV a name of your own with lvrename. Update /etc/fstab if it names the LV"),
                         volid, user->id, user->node);
}

static int check_activators(Job *j, const char *storage, bool with_others, struct storaged_error *err)
{
        const InventoryQuery query = { INVENTORY_VISIBLE, .with_layers = true, .storage = storage,
                                       .with_others = with_others, .trusts_configs = true };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        TRY(check_configured_paths(j, storage, err));
        TRY(job_inventory(j, &query, &guests, err));
        inventory_index_build(&guests);
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (n, g) {
                        if (!disk_ref_is_current(n) || !is_activated_on_demand(n, storage))
                                continue;
                        if (g->owner == GUEST_NONE)
                                TRY(check_other_user(j, &guests, g, n->volid, err));
                        else
                                TRY(check_activator(j, g, n, err));
                }
        return 0;
}

int job_check_boot_in_use(Job *j, const char *storage, struct storaged_error *err)
{
        return check_activators(j, storage, true, err);
}

int job_check_guests_activate(Job *j, const char *storage, struct storaged_error *err)
{
        return check_activators(j, storage, false, err);
}
