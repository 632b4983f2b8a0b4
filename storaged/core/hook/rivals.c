/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/hook/rivals.h"

#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/guest/definitions.h"
#include "core/job/thread.h"
#include "core/nodes/running.h"
#include "core/volume/held.h"
#include "core/volume/state.h"
#include "wire/traits.h"
#include "wire/volname.h"

/* --- by the definitions that other nodes have published */

/* After a mistake in storage.cfg, or a change of `nodes`. */
static bool is_stray(const Core *c, const Need *n)
{
        AUTO(freep) char *id = n->volid ? strndup(n->volid, strcspn(n->volid, ":")) : NULL;
        const StorageConfig *s = id ? config_find(c->config, id) : NULL;

        return !(s && s->type && s->is_shared);
}

/* Local disks of two nodes may have the same path, so it takes a lease of the other node, too. */
static int check_stray(Job *j, const Need *disk, const Guest *other, const Need *theirs, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;

        (void) job_held_volumes(j, other->node, &held, &ignored);
        VEC_EACH (volid, &held)
                if (theirs->volid ? volid_is_same(theirs->volid, *volid)
                                  : str_eq(volid_get_file_name(*volid), volid_get_file_name(disk->path)))
                        return error_set(
                                err, -EBUSY,
                                "disk %s is volume '%s', which is active on node '%s', but storage.cfg does not "
                                "share its storage with this node: correct that, see `pvesm doctor`",
                                disk->path, *volid, other->node);
        return 0;
}

static int exists(void *path, atomic_bool *is_ending, struct storaged_error *err)
{
        (void) is_ending, (void) err;
        return access(path, F_OK) == 0;
}

/* An external snapshot changes the definition only on the node that takes it. */
static int check_outdated(Job *j, const Need *disk, const Guest *other, const Need *theirs, struct storaged_error *err)
{
        const Need *overlay = theirs->role == NEED_BACKING ? guest_find_slot(other, theirs) : NULL;
        int r = overlay && overlay->path && disk->volid
                        ? job_thread(j, "looking for an overlay", exists, overlay->path, err)
                        : 0;

        return r <= 0 ? r
                      : error_set(err, -EBUSY,
                                  "on node '%s' its disk is %s, an overlay of %s with newer data: copy the definition "
                                  "from "
                                  "there, or remove that overlay",
                                  other->node, overlay->path, disk->path);
}

static int check_definitions(Job *j, const Guest *g, const StrList *nodes, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory others = { 0 };
        int r = 0;

        (void) job_add_published_guests(j, nodes, &others, &ignored);
        GUEST_EACH_NEED (disk, g)
                INVENTORY_EACH (other, &others)
                        GUEST_EACH_NEED (theirs, other) {
                                if (r < 0 || !need_is_drive(disk) || !need_is_unshared(disk) || !disk->path ||
                                    !str_eq(theirs->path, disk->path))
                                        continue;
                                if (is_stray(job_get_core(j), disk))
                                        r = check_stray(j, disk, other, theirs, err);
                                else if (str_eq(other->uuid, g->uuid))
                                        r = check_outdated(j, disk, other, theirs, err);
                        }
        return r;
}

/* --- by what runs on other nodes */

/* Guests share a backing file without a lease, and nobody may write to it meanwhile. */
static bool is_conflict(const Need *ours, const Need *theirs)
{
        if (ours->is_drive)
                return need_is_unshared(ours) && theirs->role == NEED_BACKING;
        return theirs->is_written && (ours->role == NEED_BACKING || ours->role == NEED_ARGUMENT);
}

static int check_running(Job *j, const Need *ours, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory there = { 0 };
        AUTO(freep) VolumeRecords *v = NULL;
        /* Only libvirt knows whether a file that is open for reading is a backing file. */
        const enum inventory_depth depth = ours->is_drive ? INVENTORY_VISIBLE : INVENTORY_PROCESSES;

        (void) job_running_find_nodes(j, ours->volid, &nodes, &ignored);
        if (!ours->is_drive && job_read_lease(j, ours->volid, &v, &ignored) >= 0 &&
            volume_get_place(v, job_get_core(j)->node) == HELD_ELSEWHERE &&
            strlist_adds(&nodes, volume_get_holder(v)) < 0)
                return error_oom(err);
        VEC_EACH (node, &nodes)
                (void) job_inventory(j, &(InventoryQuery) { depth, .volid = ours->volid, .node = *node }, &there,
                                     &ignored);
        INVENTORY_EACH (other, &there) {
                const Need *theirs = guest_find_need(other, ours->volid);

                if (theirs && need_is_in_use(other, theirs) && is_conflict(ours, theirs))
                        return error_set(err, -EBUSY, "guest %s on node '%s' %s volume '%s': stop that guest first",
                                         other->id, other->node,
                                         ours->is_drive ? "runs on an overlay of" : "is writing to", ours->volid);
        }
        return job_check_stop(j, err);
}

static bool may_conflict(const Need *n)
{
        if (!n->volid || !need_is_current(n) || str_skip(volid_get_file_name(n->volid), "base-"))
                return false;
        return n->is_drive ? need_is_unshared(n) : n->role == NEED_BACKING || n->role == NEED_ARGUMENT;
}

int job_rivals_check(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);
        int r;

        for (size_t i = 0; i < n; i++)
                if (!members[i].is_local && strlist_adds(&nodes, members[i].name) < 0)
                        return error_oom(err);
        r = nodes.n > 0 && g->needs.n > 0 ? check_definitions(j, g, &nodes, err) : 0;
        GUEST_EACH_NEED (ours, g)
                if (r >= 0 && nodes.n > 0 && may_conflict(ours))
                        r = check_running(j, ours, err);
        return r;
}
