/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/hook/rivals.h"

#include <sys/stat.h>

#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/guest/definitions.h"
#include "core/job/thread.h"
#include "core/nodes/running.h"
#include "core/volume/held.h"
#include "core/volume/state.h"
#include "wire/traits.h"
#include "wire/volname.h"

/* --- after a mistake in storage.cfg, or a change of `nodes` */

typedef struct Stray {
        const Need *disk;
        const char *here;
        StrList volids, nodes; /* of the leases that may be its */
} Stray;

static void stray_deinit(Stray *s)
{
        strlist_deinit(&s->volids);
        strlist_deinit(&s->nodes);
}

static bool is_shared_here(const Core *c, const char *volid)
{
        AUTO(freep) char *id = volid ? strndup(volid, strcspn(volid, ":")) : NULL;
        const StorageConfig *s = id ? config_find(c->config, id) : NULL;

        return s && s->type && s->is_shared && (s->nodes.n == 0 || strlist_has(&s->nodes, c->node));
}

static int add_if_same_name(void *stray, const char *node, const char *volid)
{
        Stray *s = stray;
        const char *colon = strchr(volid, ':');
        bool is_same = s->disk->volid ? volid_is_same(s->disk->volid, volid)
                                      : colon && str_ends_with(s->disk->path, volname_canonical(colon + 1));

        return is_same && !str_eq(node, s->here) ? strlist_adds(&s->volids, volid) ?: strlist_adds(&s->nodes, node) : 0;
}

static int check_stray(Job *j, const Need *disk, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        AUTO(stray_deinit) Stray s = { disk, c->node };

        if (is_shared_here(c, disk->volid) || !(strstr(disk->path, "/images/") || path_is_device(disk->path)))
                return 0;
        (void) job_each_held_volume(j, add_if_same_name, &s, &ignored);
        for (size_t i = 0; i < s.nodes.n; i++)
                if (!is_shared_here(c, s.volids.items[i]))
                        return error_set(
                                err, -EBUSY,
                                "disk %s is volume '%s', which is active on node '%s', but storage.cfg does not "
                                "share its storage with this node: correct that, see `pvesm doctor`",
                                disk->path, s.volids.items[i], s.nodes.items[i]);
        return 0;
}

/* --- by the definitions that other nodes have published */

static int is_newer(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        const char *const *paths = data;
        struct stat overlay, base;

        (void) is_ending, (void) err;
        return stat(paths[0], &overlay) == 0 &&
               (stat(paths[1], &base) < 0 || !S_ISREG(base.st_mode) || overlay.st_mtim.tv_sec > base.st_mtim.tv_sec ||
                (overlay.st_mtim.tv_sec == base.st_mtim.tv_sec && overlay.st_mtim.tv_nsec > base.st_mtim.tv_nsec));
}

/* An external snapshot changes the definition only on the node that takes it. Merging leaves the overlay behind. */
static int check_outdated(Job *j, const Need *disk, const Guest *other, const Need *theirs, struct storaged_error *err)
{
        const Need *overlay = theirs->role == NEED_BACKING ? guest_find_slot(other, theirs) : NULL;
        int r = overlay && overlay->path && disk->volid
                        ? job_thread(j, "looking for an overlay", is_newer,
                                     (const char *[]) { overlay->path, disk->path }, err)
                        : 0;

        return r <= 0 ? r
                      : error_set(err, -EBUSY,
                                  "on node '%s' its disk is %s, an overlay of %s with newer data: copy the definition "
                                  "from "
                                  "there, or remove that overlay",
                                  other->node, overlay->path, disk->path);
}

static int check_disks(Job *j, const Guest *g, const StrList *nodes, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory others = { 0 };
        int r = 0;

        (void) job_add_published_guests(j, nodes, &others, &ignored);
        GUEST_EACH_NEED (disk, g) {
                if (r < 0 || !need_is_drive(disk) || !need_is_unshared(disk) || !disk->path)
                        continue;
                r = check_stray(j, disk, err);
                INVENTORY_EACH (other, &others)
                        GUEST_EACH_NEED (theirs, other)
                                if (r >= 0 && str_eq(other->uuid, g->uuid) && str_eq(theirs->path, disk->path))
                                        r = check_outdated(j, disk, other, theirs, err);
        }
        return r;
}

/* --- by what runs on other nodes */

/* Such a file gets no lease. The other way round, its activation is refused (core/guest/in-use-volume.c). */
static int check_running(Job *j, const Need *ours, const char *uuid, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory there = { 0 };
        AUTO(freep) VolumeRecords *v = NULL;

        if (job_read_records(j, ours->volid, &v, &ignored) < 0 || v->is_shared_disk)
                return job_check_stop(j, err);
        (void) job_running_find_nodes(j, ours->volid, &nodes, &ignored);
        if (volume_get_place(v, job_get_core(j)->node) == HELD_ELSEWHERE &&
            strlist_adds(&nodes, volume_get_holder(v)) < 0)
                return error_oom(err);
        VEC_EACH (node, &nodes)
                (void) job_inventory(j, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = ours->volid, .node = *node },
                                     &there, &ignored);
        INVENTORY_EACH (other, &there) {
                const Need *theirs = guest_find_need(other, ours->volid);

                if (theirs && theirs->is_written && !str_eq(other->uuid, uuid))
                        return error_set(err, -EBUSY,
                                         "guest %s on node '%s' is writing to volume '%s': stop that guest first",
                                         other->id, other->node, ours->volid);
        }
        return job_check_stop(j, err);
}

static bool may_conflict(const Need *n)
{
        return n->volid && need_is_current(n) && !str_skip(volid_get_file_name(n->volid), "base-") &&
               (n->role == NEED_BACKING || n->role == NEED_ARGUMENT);
}

int job_rivals_check(Job *j, const Guest *g, bool is_arriving, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);
        int r;

        for (size_t i = 0; i < n; i++)
                if (!members[i].is_local && strlist_adds(&nodes, members[i].name) < 0)
                        return error_oom(err);
        r = nodes.n > 0 && g->needs.n > 0 ? check_disks(j, g, &nodes, err) : 0;
        GUEST_EACH_NEED (ours, g)
                if (r >= 0 && nodes.n > 0 && may_conflict(ours))
                        r = check_running(j, ours, is_arriving ? g->uuid : "", err);
        return r;
}
