/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds what guests need from a storage besides its listed volumes. A drain moves only listed volumes, so a guest would
 * lose the rest when the storage is disabled.
 */
#include "base/alloc.h"
#include "base/sorted.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/volume/volume.h"
#include "modules/drain/parts.h"
#include "modules/guest/unlisted.h"
#include "wire/volname.h"

#define IMAGES (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)

static bool is_on(const StorageConfig *s, const char *volid)
{
        return volid && (str_skip(volid, s->id) ?: "")[0] == ':';
}

/*
 * Returns true if `n` is a template on the drained storage that backs a disk outside that storage. Moving a template is
 * normally safe, because its linked clones move after it. An overlay elsewhere is never moved, and would lose its
 * backing file.
 */
static bool is_foreign_base(const StorageConfig *s, const Guest *g, const DiskRef *n)
{
        if (n->role != DISK_REF_BACKING || !is_on(s, n->volid) || n->aliases.n > 0)
                return false;
        if (!str_skip(volid_get_file_name(n->volid), "base"))
                return false;
        GUEST_EACH_DISK_REF (above, g)
                if (above->role != DISK_REF_BACKING && str_eq(above->slot, n->slot) && is_on(s, above->volid))
                        return false;
        return true;
}

/* Appends the volumes' canonical ids to the empty list, and sorts it. */
static void list_ids(const DrainVolumes *volumes, StrList *ret)
{
        VEC_EACH (volume, volumes) {
                AUTO(freep) char *canonical = NULL;

                if (volid_canonical(volume->volid, &canonical) >= 0)
                        strlist_append(ret, canonical);
        }
        strlist_sort(ret);
}

/* `listed` is from list_ids(). */
static bool is_listed(const StrList *listed, const char *volid)
{
        AUTO(freep) char *canonical = NULL;

        return volid_canonical(volid, &canonical) >= 0 && sorted_has(listed, canonical);
}

/*
 * Returns true if the volume is missing from the storage's list and has a non-ASCII name. Such a volume may exist with
 * a Latin-1 name: a guest's Latin-1 configuration is converted to UTF-8, but the storage does not list a file with a
 * Latin-1 name.
 */
static bool may_be_misspelled(const char *volid, const StrList *listed)
{
        for (const char *p = volid_get_file_name(volid); *p; p++)
                if ((unsigned char) *p >= 0x80)
                        return !is_listed(listed, volid);
        return false;
}

/* Returns true for a snapshot file of a chain, which moves with its volume. */
static bool is_snapshot_file(const char *volid)
{
        const char *file = volid_get_file_name(volid);

        return str_skip(file, "snap-") || str_skip(file, "snap_");
}

/* Returns true if the storage's list leaves out volumes like `volid`. */
static bool is_unlisted(Core *c, const StorageConfig *s, const StrList *listed, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *name = NULL;
        uint32_t content;

        if (!is_on(s, volid) || is_snapshot_file(volid))
                return false;
        if (volume_info(c, volid, &name, &ignored) < 0 || may_be_misspelled(volid, listed))
                return true;
        content = content_from_string(json_get_string(name, "vtype") ?: "");
        return !(s->contents & (content & IMAGES ? IMAGES : content));
}

/*
 * Returns true if the guest's disk is on the drained storage, but no move would take it. A disk that stays reachable
 * through another storage id does not count. `top` is the storage's directory, or NULL.
 */
static bool is_stranded(Core *c, const StorageConfig *s, const char *top, const StrList *listed, const DiskRef *n)
{
        const char *rest = top && n->path ? str_skip(n->path, top) : NULL;

        if (n->volid)
                return n->aliases.n == 0 && is_unlisted(c, s, listed, n->volid);
        return rest && (rest[0] == '/' || rest[0] == '\0');
}

/* Adds an obstacle for the guest, unless the plan already has an obstacle with the same reason. */
static void block_once(DrainPlan *plan, const Guest *g, enum drain_cause cause, const char *reason, const char *remedy)
{
        if (!json_get(plan->reasons, reason))
                drain_plan_block_node(plan, g->node, g->id, cause, reason, remedy);
}

static void check_guest(Core *c, const StorageConfig *s, const char *top, const StrList *listed, const Guest *g,
                        DrainPlan *plan)
{
        char reason[STORAGED_ERROR_TEXT];

        if (g->owner == GUEST_NONE || !storage_config_is_enabled_on(s, g->node))
                return;
        if (str_eq(g->state_storage, s->id)) {
                (void) snprintf(reason, sizeof(reason),
                                MSG(GUEST_SAVES_MEMORY, "guest %s saves its memory there (vmstatestorage)"), g->id);
                block_once(plan, g, CAUSE_REFERENCED, reason,
                           MSG(SET_GUEST_VMSTATESTORAGE, "set the guest's vmstatestorage to another storage"));
        }
        GUEST_EACH_DISK_REF (n, g) {
                if (is_foreign_base(s, g, n)) {
                        (void) snprintf(reason, sizeof(reason),
                                        MSG(GUEST_HAS_DISK, "guest %s has a disk (%s) elsewhere that is built on '%s'"),
                                        g->id, n->slot, n->volid);
                        block_once(plan, g, CAUSE_BACKING, reason,
                                   MSG(STOP_GUEST_DETACH_DISK_QEMU_IMG,
                                       "stop the guest, then detach that disk with `qemu-img rebase -b ''`"));
                }
                if (is_on(s, n->volid) && str_eq(n->pinned, GUEST_LINKED)) {
                        (void) snprintf(
                                reason, sizeof(reason),
                                MSG(GUEST_HAS_SYMBOLIC_LINK, "guest %s has '%s' (%s), which is a symbolic link"), g->id,
                                n->volid, n->slot);
                        block_once(plan, g, CAUSE_LINK, reason,
                                   MSG(GIVE_GUEST_FILE_ITSELF_LINK,
                                       "give the guest the file itself, or a link on another storage"));
                }
                if (!is_stranded(c, s, top, listed, n))
                        continue;
                (void) snprintf(
                        reason, sizeof(reason),
                        MSG(GUEST_HAS_STORAGE_NOT_LIST, "guest %s has %s (%s), which the storage does not list"), g->id,
                        n->path ?: n->volid, n->slot);
                block_once(plan, g, CAUSE_UNLISTED, reason,
                           g->owner == GUEST_LIBVIRT && disk_ref_is_drive(n) && disk_ref_is_unshared(n)
                                   ? MSG(MOVE_GUEST, "move it with `pvesm guest move`")
                                   : MSG(MOVE_HAND_CHANGE_GUEST_CONFIG,
                                         "move it by hand, and change the guest's configuration"));
        }
}

/*
 * Returns true if the storage's list should have the guest's volume, but lacks it. check_guest() reports the other
 * volumes that are not listed.
 */
static bool is_missing(Core *c, const char *storage, const StrList *listed, const Guest *g, const DiskRef *n)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s || g->owner == GUEST_NONE || !storage_config_is_enabled_on(s, g->node))
                return false;
        if (!is_on(s, n->volid) || n->aliases.n > 0 || str_eq(n->pinned, GUEST_LINKED))
                return false;
        return !is_snapshot_file(n->volid) && !is_listed(listed, n->volid) && !is_unlisted(c, s, listed, n->volid);
}

/* Adds an obstacle for each of the guest's volumes that the list lacks, unless a lookup shows that it is gone. */
static int look_up_missing(Job *j, const char *storage, const char *node, const StrList *listed, const Guest *g,
                           DrainPlan *plan, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (!is_missing(job_get_core(j), storage, listed, g, n))
                        continue;
                if (job_check_volume_is_gone(j, node, g, n->volid, &why) < 0)
                        block_once(plan, g, CAUSE_UNLISTED, why.text,
                                   MSG(RUN_DOCTOR_NODE, "run 'pvesm doctor' on that node"));
        }
        return job_check_stop(j, err);
}

int drain_find_stranded(Job *j, const Drain *d, DrainScan *scan, const char *node, const DrainVolumes *listed,
                        DrainPlan *plan, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, d->storage);
        InventoryQuery q = { INVENTORY_ALL, .with_layers = true, .node = node };
        bool is_scanned = !s || s->is_shared || str_eq(node, c->node);
        AUTO(inventory_deinit) Inventory there = { 0 };
        const Inventory *v = is_scanned ? &scan->here.guests : &there;
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        AUTO(freep) char *top = NULL;

        if (is_scanned)
                TRY(job_move_scan(j, d->storage, &scan->here, err));
        else
                TRY(job_inventory(j, &q, &there, err));
        s = config_find(c->config, d->storage);
        if (!s)
                return 0;
        if (storage_config_get(s, "path"))
                alloc_check(paths_of_storage(&c->paths, storage_config_get(s, "path"), &top) >= 0);
        list_ids(listed, &ids);
        INVENTORY_EACH (g, v)
                check_guest(c, s, top, &ids, g, plan);
        INVENTORY_EACH (g, v)
                TRY(look_up_missing(j, d->storage, node, &ids, g, plan, err));
        return job_check_storage_parts(j, node, d->storage, err);
}
