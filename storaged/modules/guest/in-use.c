/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides from the inventory of guests whether a volume is in use. Image locks can't show that, because neither the
 * QEMU of Proxmox VE nor a container takes any.
 */
#include "modules/guest/in-use.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/nodes/fenced.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/overlays.h"
#include "wire/error-objects.h"
#include "wire/volname.h"

#define SLOT_MAX 160

static const char *describe_slot(const DiskRef *n, char buf[static SLOT_MAX])
{
        static const char *const prefixes[DISK_REF_ROLE_MAX] = {
                [DISK_REF_BACKING] = "backing file of ", [DISK_REF_DATA_FILE] = "data file of "
        };

        const char *snapshot = n->section ?: "";

        (void) snprintf(buf, SLOT_MAX, "%s%.60s%s%.60s", prefixes[n->role] ?: "", n->slot,
                        n->is_in_snapshot ? " in snapshot " : "", n->is_in_snapshot ? snapshot : "");
        return buf;
}

int in_use_refuse_configured(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err)
{
        char slot[SLOT_MAX];

        return error_set_about(err, -EBUSY, ABOUT(.volume = volid, .guest = g->id),
                               PUBLIC_MSG(VOLUME_CONFIGURED,
                                          "volume '%s' is %s of guest %s: remove it from the guest first", volume, text,
                                          value),
                               volid, describe_slot(n, slot), g->id);
}

int in_use_refuse_unforced(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err)
{
        char slot[SLOT_MAX];

        return error_set_about(
                err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                PUBLIC_MSG(VOLUME_NAMED_NEEDS_FORCE,
                           "volume '%s' is %s of guest %s on node %s: remove it from the guest first, or "
                           "destroy it anyway with --force",
                           volume, text, value, node),
                volid, describe_slot(n, slot), g->id, g->node);
}

int in_use_refuse_written(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err)
{
        char slot[SLOT_MAX];

        return error_set_about(
                err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                PUBLIC_MSG(SOURCE_IS_WRITTEN,
                           "volume '%s' can't be copied while guest %s (%s) on node %s may write to it: stop "
                           "the guest, or take a snapshot and name it with --snapshot",
                           volume, value, text, node),
                volid, g->id, describe_slot(n, slot), g->node);
}

static enum in_use_verdict refuse_in_use(const Guest *g, const DiskRef *n, const char *volid,
                                         struct storaged_error *err)
{
        char slot[SLOT_MAX];

        if (g->is_unasked && g->owner == GUEST_LIBVIRT)
                (void) error_set_about(err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                                       MSG(VOLUME_BELONGS_GUEST,
                                           "volume '%s' belongs to guest %s (%s), whose node is down: "
                                           "bring node %s back, or remove it from the cluster"),
                                       volid, g->id, describe_slot(n, slot), g->node);
        else if (g->is_unasked)
                (void) error_set_about(
                        err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                        PUBLIC_MSG(VOLUME_MAY_BE_IN_USE,
                                   "volume '%s' belongs to guest %s (%s) on node %s, which can't be asked "
                                   "whether it runs: bring that node online, fence it, or move the guest's "
                                   "configuration to another node",
                                   volume, value, text, node),
                        volid, g->id, describe_slot(n, slot), g->node);
        else
                (void) error_set_about(
                        err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                        PUBLIC_MSG(VOLUME_IN_USE,
                                   "volume '%s' is in use by guest %s (%s) on node %s: stop the guest, or "
                                   "detach the volume",
                                   volume, value, text, node),
                        volid, g->id, describe_slot(n, slot), g->node);
        return IN_USE_REFUSE;
}

static enum in_use_verdict refuse(const Guest *g, const DiskRef *n, const char *volid, const char *why,
                                  struct storaged_error *err)
{
        char slot[SLOT_MAX];

        (void) error_set_about(err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                               PUBLIC_MSG(VOLUME_NEEDED, "volume '%s' is needed by guest %s (%s) on node %s: %s",
                                          volume, value, text, node, reason),
                               volid, g->id, describe_slot(n, slot), g->node, why);
        return IN_USE_REFUSE;
}

/*
 * Whether the reference is a snippet, which Proxmox VE looks up in the configuration at each use, also while the guest
 * runs.
 */
static bool is_snippet(const DiskRef *n)
{
        return n->role == DISK_REF_HOOK || n->role == DISK_REF_SNIPPET;
}

static bool is_layer(const DiskRef *n)
{
        return n->role == DISK_REF_BACKING || n->role == DISK_REF_DATA_FILE;
}

/* Why the volume must not vanish or change its content, even though the guest is stopped; or NULL. */
static const char *why_it_must_stay(const DiskRef *n)
{
        if (n->role == DISK_REF_UNKNOWN)
                return PUBLIC_MSG(REFERENCE_UNKNOWN, "that line may refer to it in a way that storaged does not "
                                                     "understand; remove the reference first");
        return is_layer(n) ? PUBLIC_MSG(DO_DETACH_LAYER, "stop its guest, then detach it with `qemu-img rebase` or "
                                                         "`qemu-img convert`, or remove that disk first")
                           : NULL;
}

/* Whether the guest's configuration can be given the volume's new name. */
static enum in_use_verdict judge_switch(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err)
{
        bool is_in_conf = n->role == DISK_REF_UNUSED || n->role == DISK_REF_MEMORY || is_snippet(n);
        AUTO(freep) char *alias = NULL;

        if (why_it_must_stay(n))
                return refuse(g, n, volid, why_it_must_stay(n), err);
        if (!n->is_drive && !(g->owner == GUEST_LIBVIRT ? n->role == DISK_REF_NVRAM : is_in_conf))
                return refuse(g, n, volid,
                              PUBLIC_MSG(REFERENCE_FIXED, "storaged can't change that reference; remove it first"),
                              err);
        if (n->pinned || g->pinned)
                return refuse(g, n, volid, n->pinned ?: g->pinned, err);
        if (g->vmid == 0 || !n->is_configured || volid_is_same(n->volid, volid))
                return IN_USE_SWITCH;
        alias = xasprintf(PUBLIC_MSG(DO_USE_ALIAS, "it knows it as '%s'; use that id", volume), n->volid);
        return refuse(g, n, volid, alias ?: MSG(KNOWS_ANOTHER_ID, "it knows it by another id"), err);
}

static enum in_use_verdict judge_move(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err)
{
        bool is_expected = g->is_running && g->owner == GUEST_PVE && n->is_drive && disk_ref_is_current(n);

        /*
         * A template may move while it has linked clones: it is copied first, and the old template stays until the
         * clones have moved.
         */
        if (n->is_readonly && !n->is_drive && str_skip(volid_get_file_name(volid), "base"))
                return IN_USE_PASS;
        if (g->is_unasked)
                return refuse_in_use(g, n, volid, err);
        if (is_snippet(n) && !n->is_attached)
                return judge_switch(g, n, volid, err);
        if (n->is_drive && g->problem)
                return refuse(g, n, volid, g->problem, err);
        const bool can_mirror = n->is_drive && n->is_attached;
        if ((disk_ref_is_in_use(g, n) || is_expected) && !can_mirror)
                return refuse_in_use(g, n, volid, err);
        return judge_switch(g, n, volid, err);
}

/*
 * Decides whether the operation is allowed while a mount, or a process that is not a guest, uses the volume. A move may
 * copy a volume that such a user only reads.
 */
static enum in_use_verdict judge_other(const Guest *g, const DiskRef *n, const char *volid, enum in_use_intent intent,
                                       struct storaged_error *err)
{
        const bool is_harmful =
                intent == IN_USE_FREE || intent == IN_USE_DISCARD || (intent == IN_USE_MOVE && n->is_written);

        if (!is_harmful)
                return IN_USE_PASS;
        (void) error_set(
                err, -EBUSY,
                MSG(VOLUME_HELD_OPEN_NODE, "volume '%s' is held open%s by %s on node %s: close or unmount it first"),
                volid, n->is_written ? MSG(FOR_WRITING, " for writing") : "", g->id, g->node);
        return IN_USE_REFUSE;
}

/*
 * Decides whether the operation is allowed when a guest uses one of the volume's snapshot files as its drive. Once that
 * file is written to, the layers above it are outdated, so a copy or a merge would mix old and new data.
 */
static enum in_use_verdict judge_snapshot_as_drive(const Guest *g, const DiskRef *n, const char *volid,
                                                   enum in_use_intent intent, struct storaged_error *err)
{
        AUTO(freep) char *why = NULL;

        if (n->is_readonly && intent < IN_USE_FREE)
                return IN_USE_PASS;
        why = xasprintf("its disk is the snapshot %s; %s", volid_get_file_name(n->volid),
                        n->is_readonly ? "detach that first" : GUEST_LEAVE_SNAPSHOT);
        return refuse(g, n, volid, why ?: "its disk is a snapshot", err);
}

static enum in_use_verdict judge_disk_ref(const Guest *g, const DiskRef *n, const char *volid,
                                          enum in_use_intent intent, struct storaged_error *err)
{
        const bool is_on_snapshot =
                disk_ref_is_snapshot_as_drive(n) || (n->is_drive && disk_ref_is_on_snapshot_of(n, volid));
        const bool may_run_unseen = g->is_unasked && g->owner == GUEST_LIBVIRT;
        const bool has_unknown_state = g->owner == GUEST_LIBVIRT && !g->is_running && g->problem;
        const char *why = NULL;
        char slot[SLOT_MAX];

        if (g->owner == GUEST_NONE)
                return judge_other(g, n, volid, intent, err);
        if (is_on_snapshot && intent != IN_USE_RELEASE)
                return judge_snapshot_as_drive(g, n, volid, intent, err);
        if (intent == IN_USE_MOVE)
                return judge_move(g, n, volid, err);
        /*
         * A guest that only reads the volume does not block its release, because readers share a volume without a
         * lease.
         */
        const bool only_reads = (n->is_readonly && !disk_ref_is_below_overlay(g, n)) || is_snippet(n);
        if (intent == IN_USE_RELEASE && only_reads)
                return IN_USE_PASS;
        if (disk_ref_is_in_use(g, n) || (may_run_unseen && intent >= IN_USE_FREE))
                return refuse_in_use(g, n, volid, err);
        /*
         * Refuse while the guest's state is unknown: only libvirt knows whether it has saved the guest's memory, or is
         * about to start the guest.
         */
        if (has_unknown_state && intent > IN_USE_CHANGE)
                return refuse(g, n, volid, g->problem, err);
        switch (intent) {
        case IN_USE_REWRITE:
                why = is_layer(n) ? why_it_must_stay(n) : NULL;
                /* The guest's saved memory contains cached data of the disk, so the disk must not change. */
                if (!n->is_readonly && str_eq(g->pinned, GUEST_SAVED))
                        why = PUBLIC_MSG(DO_REMOVE_SAVED_STATE, "its saved memory would no longer match the disk: run "
                                                                "`virsh managedsave-remove` first");
                return why ? refuse(g, n, volid, why, err) : IN_USE_PASS;
        case IN_USE_FREE:
                /*
                 * Don't refuse to free a template only because a configuration names a linked clone of it, since that
                 * clone may be gone. While the clone exists, the storage itself protects the template.
                 */
                why = n->role == DISK_REF_BACKING && n->is_configured && g->vmid > 0 ? NULL : why_it_must_stay(n);
                return why ? refuse(g, n, volid, why, err) : IN_USE_WARN;
        case IN_USE_RENAME:
                if (n->role == DISK_REF_CLOUDINIT)
                        return refuse(g, n, volid,
                                      PUBLIC_MSG(DO_REMOVE_CLOUD_INIT,
                                                 "a cloud-init drive is known by its name; remove the drive first"),
                                      err);
                return judge_switch(g, n, volid, err);
        case IN_USE_DISCARD:
                (void) error_set_about(
                        err, -EBUSY, ABOUT(.guest = g->id, .volume = volid, .node = g->node),
                        PUBLIC_MSG(VOLUME_STILL_NAMED,
                                   "guest %s still refers to volume '%s' (%s) on node %s: remove that reference first",
                                   value, volume, text, node),
                        g->id, volid, describe_slot(n, slot), g->node);
                return IN_USE_REFUSE;
        default:
                return IN_USE_PASS;
        }
}

enum in_use_verdict in_use_judge(const Guest *g, const char *volid, enum in_use_intent intent,
                                 const DiskRef **ret_disk_ref, struct storaged_error *err)
{
        const DiskRef *first = guest_find_disk_ref(g, volid), *gravest = first;
        enum in_use_verdict verdict = first ? judge_disk_ref(g, first, volid, intent, err) : IN_USE_PASS;

        GUEST_EACH_DISK_REF (n, g) {
                bool is_on = disk_ref_is_on(n, volid) || (n->is_drive && disk_ref_is_on_snapshot_of(n, volid));
                enum in_use_verdict other = verdict < IN_USE_REFUSE && n != first && is_on
                                                    ? judge_disk_ref(g, n, volid, intent, err)
                                                    : IN_USE_PASS;

                if (other > verdict) {
                        verdict = other;
                        gravest = n;
                }
        }
        if (ret_disk_ref)
                *ret_disk_ref = gravest;
        return verdict;
}

static int refuse_overlay(const DiskRef *overlay, const char *volid, struct storaged_error *err)
{
        return error_set(err, -EBUSY,
                         PUBLIC_MSG(VOLUME_HAS_OVERLAY,
                                    "the image %s is built on volume '%s': stop its guest, then detach it with "
                                    "`qemu-img rebase` or `qemu-img convert`, or remove it first",
                                    value, volume),
                         overlay->slot, volid);
}

/* Whether both names begin with the same vm-VMID-. */
static bool is_sibling(const char *a, const char *b)
{
        const char *name = volid_get_file_name(a),
                   *end = str_skip(name, "vm-") ? strchr(name + strlen("vm-"), '-') : NULL;

        return b && end && strncmp(name, volid_get_file_name(b), (size_t) (end + 1 - name)) == 0;
}

/*
 * Refuses the operation on a volume that no known guest uses, if the volume's name suggests a guest on a node that does
 * not answer. libvirt attaches a disk without asking storaged, so the list that its node has last published may lack
 * the newest disks.
 */
static int check_unpublished(const Inventory *v, const char *volid, struct storaged_error *err)
{
        if (inventory_has_guest_with(v, volid))
                return 0;
        INVENTORY_SEARCH_EACH (g, v, guests, UNASKED_DOMAINS, "")
                GUEST_EACH_DISK_REF (n, g)
                        if (g->is_unasked && g->owner == GUEST_LIBVIRT && is_sibling(volid, n->volid))
                                return error_set_about(
                                        err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                                        MSG(VOLUME_MAY_NEW_DISK_GUEST_NODE,
                                            "volume '%s' may be a new disk of guest %s on node %s, which can't be "
                                            "asked: bring that node and its storaged back, or fence it"),
                                        volid, g->id, g->node);
        return 0;
}

int in_use_check(const Inventory *v, const char *volid, enum in_use_intent intent, struct storaged_error *err)
{
        const DiskRef *overlay = intent > IN_USE_CHANGE && intent != IN_USE_MOVE ? overlays_get(v, volid) : NULL;
        bool is_mirrored = false;

        /*
         * Check the guests before other processes. If a guest's swtpm or loop device has the volume open, the error
         * about the guest is the more helpful one.
         */
        INVENTORY_EACH_WITH_VOLUME (g, v, volid) {
                const DiskRef *n = NULL;

                if (g->owner != GUEST_NONE && in_use_judge(g, volid, intent, &n, err) == IN_USE_REFUSE)
                        return -EBUSY;
                is_mirrored |= intent == IN_USE_MOVE && n && n->is_drive && n->is_attached;
        }
        /*
         * Check the users that are not guests. They are ignored if a running guest's disk is mirrored, because
         * libvirt's lock manager holds such a disk open for writing.
         */
        INVENTORY_EACH_WITH_VOLUME (g, v, volid)
                if (g->owner == GUEST_NONE && !is_mirrored &&
                    in_use_judge(g, volid, intent, NULL, err) == IN_USE_REFUSE)
                        return -EBUSY;
        if (intent != IN_USE_RELEASE && check_unpublished(v, volid, err) < 0)
                return -EBUSY;
        return overlay ? refuse_overlay(overlay, volid, err) : ha_volumes_check(v, volid, intent, err);
}

/*
 * Returns whether `n` is a file of the volume's snapshot chain that directly backs an overlay outside that chain. When
 * the chain changes, the storage updates the backing file names in its own files, but not in that overlay.
 */
static bool enters_chain(const Guest *g, const DiskRef *n, const char *volid)
{
        for (const DiskRef *above = g->disk_refs.items; above < n; above++)
                if (str_eq(above->slot, n->slot) &&
                    (disk_ref_is_on(above, volid) || disk_ref_is_on_snapshot_of(above, volid)))
                        return false;
        return n->role == DISK_REF_BACKING && !n->is_attached;
}

int in_use_check_chain(const Inventory *v, const char *volid, const char *deleted, struct storaged_error *err)
{
        const DiskRef *overlay = deleted ? overlays_get(v, deleted) : NULL;

        INVENTORY_EACH (g, v)
                GUEST_EACH_DISK_REF (n, g) {
                        const char *why = NULL;

                        if (n->has_fixed_chain && disk_ref_is_on(n, volid))
                                why = PUBLIC_MSG(DO_REMOVE_BACKING_STORE,
                                                 "its definition would still list the old layers: remove the disk's "
                                                 "<backingStore> with `virsh edit` first");
                        else if (deleted && disk_ref_is_on(n, deleted) && n->is_drive)
                                why = "that snapshot is its disk: detach it first";
                        else if (deleted && disk_ref_is_on(n, deleted) && enters_chain(g, n, volid))
                                why = why_it_must_stay(n);
                        if (why) {
                                (void) refuse(g, n, volid, why, err);
                                return -EBUSY;
                        }
                }
        return overlay ? refuse_overlay(overlay, volid, err) : 0;
}

int in_use_check_snapshot(const Inventory *v, const char *volid, const char *name, struct storaged_error *err)
{
        INVENTORY_EACH (g, v)
                GUEST_EACH_DISK_REF (n, g) {
                        bool is_in_that_snapshot =
                                g->owner == GUEST_LIBVIRT && n->is_in_snapshot && str_eq(n->section, name);

                        if (!is_in_that_snapshot || !disk_ref_is_on(n, volid))
                                continue;
                        (void) refuse(g, n, volid, "that snapshot is libvirt's; remove it with `virsh snapshot-delete`",
                                      err);
                        return -EBUSY;
                }
        return 0;
}

int in_use_check_paths(const Inventory *v, const char *volid, const char *path, struct storaged_error *err)
{
        INVENTORY_EACH (g, v)
                GUEST_EACH_DISK_REF (n, g) {
                        bool has_other_path = n->path && !str_eq(n->path, path);

                        if (disk_ref_is_drive(n) && disk_ref_is_on(n, volid) && has_other_path)
                                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                                                       MSG(GUEST_NOT_FIND_SNAPSHOT_BESIDE,
                                                           "guest %s would not find a snapshot beside "
                                                           "%s: change its disk to %s first"),
                                                       g->id, n->path, path);
                }
        return 0;
}

/*
 * Adds to `v` the images that use the volume as a backing file. Only a move searches all storages for them, because
 * that would be too slow for a script that frees thousands of volumes.
 */
static int add_overlays(Job *j, const char *volid, enum in_use_intent intent, Inventory *v, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        if (intent <= IN_USE_CHANGE || volid_split(volid, storage, &volname, NULL) < 0)
                return 0;
        return intent < IN_USE_MOVE ? job_find_overlays_beside(j, volid, v, err)
                                    : job_find_overlays(j, storage, v, err);
}

/*
 * Disregards the guests on nodes that are fenced from the volume's storage. Such a node can't use the volume, whatever
 * runs there.
 */
static int trust_fences(Job *j, const char *volid, Inventory *v, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        AUTO_JSON *fenced = NULL;

        INVENTORY_EACH (g, v) {
                if (storage && g->is_unasked && !fenced)
                        TRY(job_fenced_read(j, &fenced, err));
                if (fenced && json_get_bool(fenced_get_row(fenced, g->node, storage), "fenced", false))
                        g->is_unasked = false;
        }
        return 0;
}

InventoryQuery in_use_get_query(const char *volid, enum in_use_intent intent)
{
        static const enum inventory_depth depths[] = {
                [IN_USE_RELEASE] = INVENTORY_PROCESSES, [IN_USE_CHANGE] = INVENTORY_VISIBLE,
                [IN_USE_REWRITE] = INVENTORY_VISIBLE,   [IN_USE_FREE] = INVENTORY_VISIBLE,
                [IN_USE_RENAME] = INVENTORY_ALL,        [IN_USE_MOVE] = INVENTORY_ALL,
                [IN_USE_DISCARD] = INVENTORY_ALL,
        };

        return (InventoryQuery) { depths[intent], .with_layers = intent > IN_USE_CHANGE, .volid = volid,
                                  .with_others = intent == IN_USE_FREE || intent >= IN_USE_MOVE };
}

int job_check_in_use(Job *j, const char *volid, const char *node, enum in_use_intent intent, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory v = { 0 };
        InventoryQuery q = in_use_get_query(volid, intent);

        q.node = intent == IN_USE_RELEASE ? job_get_core(j)->node : node;
        TRY(job_inventory(j, &q, &v, err));
        TRY(trust_fences(j, volid, &v, err));
        TRY(add_overlays(j, volid, intent, &v, err));
        return in_use_check(&v, volid, intent, err);
}

/*
 * Whether libvirt has described the guest of this process. If so, the command line does not count: it is outdated after
 * a disk was unplugged or moved.
 */
static bool is_described(const Inventory *v, const Guest *process)
{
        INVENTORY_EACH (g, v) {
                if (g->owner != GUEST_LIBVIRT || !g->is_running)
                        continue;
                if (str_eq(g->node, process->node) && str_eq(g->uuid, process->uuid))
                        return true;
        }
        return false;
}

int job_check_in_use_locked(Job *j, const InventoryQuery *query, enum in_use_intent intent, Inventory *v,
                            struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory rest = { 0 };
        InventoryQuery q = *query;
        const char *volid = q.volid;

        q.part = INVENTORY_UNDER_LOCK;
        TRY(job_inventory(j, &q, &rest, err));
        INVENTORY_EACH (g, &rest) {
                const DiskRef *n = guest_find_disk_ref(g, volid);

                if (n && !(n->role == DISK_REF_ARGUMENT && is_described(v, g)))
                        alloc_check(inventory_add(v, g) >= 0);
        }
        TRY(trust_fences(j, volid, v, err));
        TRY(add_overlays(j, volid, intent, v, err));
        return in_use_check(v, volid, intent, err);
}
