/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/hook/conflicts.h"

#include <sys/stat.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "core/nodes/running.h"
#include "core/volume/held.h"
#include "core/volume/state.h"
#include "modules/guest/domain/definitions.h"
#include "modules/move/move.h"
#include "wire/command-name.h"
#include "wire/error-objects.h"
#include "wire/traits.h"
#include "wire/volname.h"

typedef struct Start {
        const Guest *guest;
        bool is_arriving;
        Inventory defined; /* the guests that the other nodes have published */
} Start;

static void start_deinit(Start *s)
{
        inventory_deinit(&s->defined);
}

/*
 * --- conflicts with leases on storages that are no longer shared here, after a mistake in storage.cfg or a change of
 * the option `nodes`
 */

typedef struct Stray {
        StrList storages;
        StrList volids, nodes; /* the volume and the holder of each lease on these storages */
} Stray;

static void stray_deinit(Stray *s)
{
        strlist_deinit(&s->storages);
        strlist_deinit(&s->volids);
        strlist_deinit(&s->nodes);
}

static bool is_shared_here(const Core *c, const char *volid)
{
        AUTO(freep) char *id = volid ? xstrndup(volid, strcspn(volid, ":")) : NULL;
        const StorageConfig *s = id ? config_find(c->config, id) : NULL;

        return s && s->type && s->is_shared && !s->is_disabled && (s->nodes.n == 0 || strlist_has(&s->nodes, c->node));
}

/*
 * Returns whether `path` may be the file that `volid` names, which lies on a storage but is not named like a volume. A
 * local disk may have a file of the same name. So a match of only the end of the path counts only if the storage's
 * directory is unknown.
 */
static bool is_loose_file(const Core *c, const char *volid, const char *path)
{
        AUTO(freep) char *id = xstrndup(volid, strcspn(volid, ":")), *location = NULL, *top = NULL;
        const StorageConfig *s = config_find(c->config, id);

        if (!str_ends_with(path, strchr(volid, '/')))
                return false;
        return !s || storage_expand(s, storage_get_traits(s)->location, &location) < 0 ||
               paths_of_storage(&c->paths, location, &top) < 0 || str_skip(path, top);
}

static bool may_be(const Core *c, const DiskRef *disk, const char *volid)
{
        const char *colon = strchr(volid, ':');

        if (volid_is_same(disk->volid, volid))
                return true;
        if (volid_is_loose(volid))
                return is_loose_file(c, volid, disk->path);
        return !disk->volid && colon && (strstr(disk->path, "/images/") || path_is_device(disk->path)) &&
               str_ends_with(disk->path, volname_canonical(colon + 1));
}

static int list_storages(Core *c, void *ids, struct storaged_error *err)
{
        (void) err;
        (void) held_list_storages(&c->paths, ids);
        return 0;
}

static int add_lease(void *stray, const char *node, const char *volid)
{
        Stray *s = stray;

        strlist_append(&s->volids, volid);
        strlist_append(&s->nodes, node);
        return 0;
}

static int read_leases(Core *c, void *stray, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();
        Stray *s = stray;

        VEC_EACH (id, &s->storages)
                (void) held_each_on(&c->paths, *id, false, add_lease, s, err);
        return 0;
}

static int check_stray(Job *j, const DiskRef *disk, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        AUTO(stray_deinit) Stray s = { 0 };
        const Core *c = job_get_core(j);

        if (is_shared_here(c, disk->volid) || !path_is_local(disk->path))
                return 0;
        (void) job_in_io_thread(j, list_storages, &ids, &ignored);
        VEC_EACH (id, &ids)
                if (!is_shared_here(c, *id))
                        strlist_append(&s.storages, *id);
        if (s.storages.n > 0)
                (void) job_in_io_thread(j, read_leases, &s, &ignored);
        for (size_t i = 0; i < s.nodes.n; i++)
                if (!str_eq(s.nodes.items[i], c->node) && !is_shared_here(c, s.volids.items[i]) &&
                    may_be(c, disk, s.volids.items[i]))
                        return error_set(
                                err, -EBUSY,
                                "disk %s is volume '%s', which is active on node '%s', but storage.cfg does not "
                                "share its storage with this node: correct that, see `pvesm doctor`",
                                disk->path, s.volids.items[i], s.nodes.items[i]);
        return 0;
}

static int check_disks(Job *j, const Start *s, struct storaged_error *err)
{
        const Guest *g = s->guest;
        GUEST_EACH_DISK_REF (disk, g) {
                if (!disk_ref_is_drive(disk) || !disk_ref_is_unshared(disk) || !disk->path)
                        continue;
                TRY(check_stray(j, disk, err));
        }
        return 0;
}

/* --- conflicts with the guests that run on other nodes */

/*
 * Returns whether the other node's guest uses the volume exclusively. A QEMU process does not show libvirt's
 * <shareable/> flag. So the answer comes from the guest's published definition, or else from a lease that is tied to
 * the process.
 */
static bool claims_alone(const Start *s, const Guest *other, const VolumeRecords *v)
{
        if (!volume_is_held_by(v, other->node))
                return false;
        INVENTORY_EACH (g, &s->defined) {
                const DiskRef *n = str_eq(g->uuid, other->uuid) && str_eq(g->node, other->node)
                                           ? guest_find_disk_ref(g, v->volid)
                                           : NULL;

                if (n)
                        return !n->is_shareable;
        }
        return other->vmid > 0 || !other->uuid || volume_get_activator(v) == other->pid;
}

static int judge_other_guest(const Start *s, const DiskRef *ours, const Guest *other, const VolumeRecords *v,
                             struct storaged_error *err)
{
        const DiskRef *theirs = guest_find_disk_ref(other, ours->volid);
        const bool is_same = str_eq(other->uuid, s->guest->uuid);

        if (!theirs || (is_same && s->is_arriving))
                return 0;
        /*
         * Refuse a clone that already runs on the other node. Clones share their base device without a lease, so no
         * lease keeps such a guest from running twice.
         */
        const bool is_base_device = ours->role == DISK_REF_BACKING && path_is_device(ours->path ?: "");
        if (is_same && theirs->is_attached && is_base_device)
                return error_set(err, -EBUSY, "it already runs on node '%s'", other->node);
        if (!theirs->is_written)
                return 0;
        if (!ours->is_shareable)
                return error_set_about(err, -EBUSY,
                                       ABOUT(.guest = other->id, .node = other->node, .volume = ours->volid),
                                       "guest %s on node '%s' is writing to volume '%s': stop that guest first",
                                       other->id, other->node, ours->volid);
        if (claims_alone(s, other, v))
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = other->id, .node = other->node, .volume = ours->volid),
                        "guest %s on node '%s' is writing to volume '%s', and does not share it. If both "
                        "guests coordinate their writes, run `pvesm shared-volume add %s`",
                        other->id, other->node, ours->volid, command_name_argument(ours->volid, "VOLUME"));
        return 0;
}

/*
 * Checks a volume for which this guest takes no lease against the guests of other nodes. The opposite case is refused
 * at activation (modules/guest-claim/in-use-volume.c).
 */
static int check_running(Job *j, const Start *s, const DiskRef *ours, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory there = { 0 };
        AUTO(freep) VolumeRecords *v = NULL;

        if (job_read_records(j, ours->volid, &v, &ignored) < 0 || v->is_shared_disk)
                return job_check_stop(j, err);
        if (!ours->is_shareable)
                (void) job_running_find_nodes(j, ours->volid, &nodes, &ignored);
        if (volume_get_place(v, job_get_core(j)->node) == HELD_ELSEWHERE)
                strlist_append(&nodes, volume_get_holder(v));
        VEC_EACH (node, &nodes)
                (void) job_inventory(j, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = ours->volid, .node = *node },
                                     &there, &ignored);
        INVENTORY_EACH (other, &there)
                if (judge_other_guest(s, ours, other, v, err) < 0)
                        return -EBUSY;
        return job_check_stop(j, err);
}

static bool may_conflict(const Guest *g, const DiskRef *n)
{
        if (!n->volid || !disk_ref_is_current(n) || str_skip(volid_get_file_name(n->volid), "base-"))
                return false;
        if (n->is_drive)
                return !n->is_readonly && !n->is_cdrom && disk_ref_get_lease(g, n) != DISK_REF_LEASE_TAKE;
        return n->role == DISK_REF_BACKING || n->role == DISK_REF_ARGUMENT;
}

/* Whether the guest has a shareable disk. Only then do the definitions of other guests matter. */
static bool has_shareable(const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g)
                if (n->is_shareable)
                        return true;
        return false;
}

int job_conflicts_check(Job *j, const Guest *g, bool is_arriving, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(start_deinit) Start s = { g, is_arriving };

        GUEST_EACH_DISK_REF (disk, g)
                if (disk_ref_is_drive(disk) && move_is_switching(disk->path))
                        return error_set(err, -ESTALE, "disk %s is being replaced by its copy: start the guest again",
                                         disk->path);
        MEMBER_EACH (m, job_get_core(j)->members)
                if (!m->is_local)
                        strlist_append(&nodes, m->name);
        if (nodes.n == 0 || g->disk_refs.n == 0)
                return 0;
        if (!has_shareable(g))
                (void) job_keep_nodes_that_define(j, g->uuid ?: "", &nodes, &ignored);
        (void) job_add_published_guests(j, &nodes, &s.defined, &ignored);
        TRY(check_disks(j, &s, err));
        GUEST_EACH_DISK_REF (ours, g)
                if (may_conflict(g, ours))
                        TRY(check_running(j, &s, ours, err));
        return 0;
}
