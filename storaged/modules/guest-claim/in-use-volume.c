/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the in-use check before the operations of core/volume, under their lock. For a rename, the configurations of the
 * stopped guests are locked beforehand and changed afterwards, so that Proxmox VE starts no guest in between. The size
 * in a <vmid>.conf is updated in the same way, if the argument "follow-size" is "try" or "must".
 */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-claim/in-use-volume.h"

#include "access/access.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/job/task.h"
#include "core/nodes/running.h"
#include "core/storage/managed.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/state.h"
#include "core/volume/volume-job.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/overlays.h"
#include "modules/guest-domain/renamed.h"
#include "modules/guest-claim/split-cluster.h"
#include "modules/guest-domain/switch.h"
#include "modules/guest/unlisted.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TURN_WAIT_USEC (120 * USEC_PER_SEC)

typedef struct Checked {
        GuestCheck base; /* first, so that checked_of() can cast */
        VolumeJob *request;
        char *volid;
        InventoryQuery query;
        Inventory guests;
        VEC(size_t) followers; /* the indexes of the guests whose configurations must be updated */
        VEC(int) locks;
        bool is_harmless; /* guests can't be harmed, so only the size in their configurations matters */
        bool is_noted;    /* the rename has been recorded on disk; see renamed.h */
} Checked;

static Checked *checked_of(GuestCheck *check)
{
        return (Checked *) check;
}

static void checked_free(GuestCheck *check)
{
        Checked *g = checked_of(check);

        if (g->is_noted)
                rename_reconcile_later(g->request->core, g->volid);
        inventory_deinit(&g->guests);
        for (size_t i = 0; i < g->locks.n; i++)
                closep(&g->locks.items[i]);
        VEC_DEINIT(&g->locks);
        VEC_DEINIT(&g->followers);
        free(g->volid);
        free(g);
}

static bool is_upload(const VolumeJob *request)
{
        return volume_job_is(request, VOLUME_UPLOAD) || volume_job_is(request, VOLUME_PARTIAL_FINISH);
}

static void report(const VolumeJob *request, const char *line)
{
        if (request->task)
                task_log(request->task, "%s", line);
        log_info("%s", line);
}

/* --- checking operations that change, replace or read a volume */

static int prepare_follower(Job *j, Checked *g, const Guest *guest, const DiskRef *n, struct storaged_error *err)
{
        int fd = -EBADF, r;

        if (access_require_guest(job_get_core(j), g->request->user, guest, err) < 0)
                return -EACCES;
        if (!str_eq(guest->node, job_get_core(j)->node))
                return error_set_about(
                        err, -EBUSY, ABOUT(.volume = g->volid, .guest = guest->id, .node = guest->node),
                        MSG(VOLUME_NEEDED_GUEST_RUN,
                            "volume '%s' is needed by guest %s (%s) on node %s: run the command there, so "
                            "that its configuration changes with the volume"),
                        g->volid, guest->id, n->slot, guest->node);
        if (guest->lock)
                return error_set_about(err, -EBUSY, ABOUT(.volume = g->volid, .guest = guest->id, .node = guest->node),
                                       MSG(VOLUME_NEEDED_GUEST,
                                           "volume '%s' is needed by guest %s (%s) on node %s: the "
                                           "guest is locked (%s); try again when that has ended"),
                                       g->volid, guest->id, n->slot, guest->node, guest->lock);
        r = guest->vmid > 0 ? job_guest_lock(j, guest, &fd, err) : 0;
        if (fd >= 0)
                VEC_APPEND(&g->locks, fd);
        if (r >= 0)
                VEC_APPEND(&g->followers, (size_t) (guest - g->guests.guests.items));
        return r;
}

static const char *get_size_rule(const VolumeJob *request)
{
        return json_get_string(request->args, "follow-size");
}

static void warn_of_stale_size(const Checked *g, const struct storaged_error *why)
{
        AUTO(freep) char *line = xasprintf("WARN: the size in the guest's configuration is not updated: %s", why->text);

        report(g->request, line);
}

/*
 * Handles a resize whose new size can't be written into a guest's configuration, by failing or warning. Scripts get
 * only a warning, because they resize from any node, and may have privileges only on the storage.
 */
static int judge_stale_size(const Checked *g, const struct storaged_error *why, struct storaged_error *err)
{
        if (why->code == -ECANCELED || str_eq(get_size_rule(g->request), "must")) {
                *err = *why;
                return why->code;
        }
        warn_of_stale_size(g, why);
        return 0;
}

static int prepare_size_followers(Job *j, Checked *g, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (g->is_harmless && job_inventory_of_configs(j, g->volid, &g->guests, &why) < 0)
                return judge_stale_size(g, &why, err);
        INVENTORY_EACH (guest, &g->guests) {
                const DiskRef *n = guest_find_drive(guest, g->volid);
                const StorageConfig *s = config_find(job_get_core(j)->config, g->request->storage);
                bool is_ours = s && (s->is_shared || str_eq(guest->node, job_get_core(j)->node));

                bool has_size = n && n->is_configured && !n->pinned && guest->vmid > 0;

                if (has_size && is_ours && prepare_follower(j, g, guest, n, &why) < 0)
                        TRY(judge_stale_size(g, &why, err));
        }
        return 0;
}

static bool may_have_chain(const VolumeJob *request)
{
        const StorageConfig *s = config_find(request->core->config, request->storage);

        /* A volume may still have a snapshot chain after the storage's property for chains was switched off. */
        return s && (storage_has_chains(s) || storage_has_trait(s, STORAGED_TRAIT_CHAIN_ONLY)) &&
               str_ends_with(request->volname, ".qcow2");
}

static bool changes_chain(const VolumeJob *request)
{
        return may_have_chain(request) &&
               (volume_job_is(request, VOLUME_SNAPSHOT) || volume_job_is(request, VOLUME_DELETE_SNAPSHOT) ||
                volume_job_is(request, VOLUME_ROLLBACK) || volume_op_has(request->op, OP_DRY_RUN));
}

static int check_device_paths(const Checked *g, const StorageConfig *s, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL, *path = NULL;

        if (storage_expand(s, storage_get_traits(s)->location, &dir) < 0)
                return error_oom(err);
        path = xasprintf("%s/%s", dir, volid_get_file_name(g->volid));
        return in_use_check_paths(&g->guests, g->volid, path, err);
}

static int check_chain(Job *j, Checked *g, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, g->request->storage);

        const bool is_device = s->type->naming == STORAGED_NAMING_LVM;
        AUTO(freep) char *deleted = NULL;
        int r = is_device && volume_job_is(g->request, VOLUME_SNAPSHOT) ? check_device_paths(g, s, err) : 0;

        if (!volume_job_is(g->request, VOLUME_DELETE_SNAPSHOT)) {
                if (r < 0)
                        return r;
                return in_use_check_chain(&g->guests, g->volid, NULL, err);
        }
        deleted = volid_of_snapshot(g->volid, json_get_string(g->request->args, "snapshot") ?: "");
        if (!deleted)
                return error_oom(err);
        TRY(job_find_overlays_beside(j, g->volid, &g->guests, err));
        return in_use_check_chain(&g->guests, g->volid, deleted, err);
}

/* Refuses a snapshot or resize of a volume that may lie under an overlay of libvirt. */
static int check_overlay(Job *j, const Checked *g, struct storaged_error *err)
{
        /* A change that is repeated after a crash has to finish, because the guest's start waits for it. */
        if (g->request->is_repeated)
                return 0;
        /* For the guests of Proxmox VE and plain QEMU, storaged never searches for newer images. */
        INVENTORY_EACH (guest, &g->guests)
                if (guest->owner != GUEST_LIBVIRT && guest_find_drive(guest, g->volid))
                        return 0;
        return job_check_unmerged_overlay(j, g->volid, err);
}

static int note_rename(Job *j, Checked *g, struct storaged_error *err)
{
        AUTO_JSON *guests = json_array();

        VEC_EACH (i, &g->followers) {
                Guest bare = g->guests.guests.items[*i];

                bare.disk_refs.n = 0;
                json_array_append(guests, guest_to_json(&bare));
        }
        g->is_noted = true;
        return job_rename_note(j, g->volid, json_get_uint(g->request->args, "vmid", 0), guests, err);
}

/* Proxmox VE, which asks with "reclaim", frees a disk before it removes that disk from the guest's configuration. */
static bool may_free_named_disk(const VolumeJob *request)
{
        return json_get_bool(request->args, "force", false) || json_get_bool(request->args, "reclaim", false) ||
               !json_get_bool(request->args, "if-unused", true);
}

static int check_change(Job *j, Checked *g, enum in_use_intent intent, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory again = { 0 };
        bool follows = json_get_bool(g->request->args, "update-guest", true);
        int r = job_check_in_use_locked(j, &g->query, intent, &g->guests, err);

        if (r >= 0 && volume_op_has(g->request->op, OP_ENDS_VOLUME))
                r = job_check_unlisted_clones(j, g->volid, err);
        if (r >= 0 && changes_chain(g->request))
                r = check_chain(j, g, err);
        if (r >= 0 && intent == IN_USE_CHANGE)
                r = check_overlay(j, g, err);
        if (r >= 0 && (volume_job_is(g->request, VOLUME_DELETE_SNAPSHOT) ||
                       volume_job_is(g->request, VOLUME_CHECK_DELETE_SNAPSHOT)))
                r = in_use_check_snapshot(&g->guests, g->volid, json_get_string(g->request->args, "snapshot"), err);
        INVENTORY_EACH (guest, &g->guests) {
                const DiskRef *n = NULL;
                enum in_use_verdict verdict = r < 0 ? IN_USE_PASS : in_use_judge(guest, g->volid, intent, &n, err);
                AUTO(freep) char *line = NULL;

                if (verdict == IN_USE_SWITCH && follows)
                        r = prepare_follower(j, g, guest, n, err);
                if (verdict != IN_USE_PASS && json_get_bool(g->request->args, "if-unused", false))
                        return in_use_refuse_configured(guest, n, g->volid, err);
                if (verdict == IN_USE_WARN && intent == IN_USE_FREE && !may_free_named_disk(g->request))
                        return in_use_refuse_unforced(guest, n, g->volid, err);
                const bool is_removal_by_pve =
                        intent == IN_USE_FREE && json_get_bool(g->request->args, "reclaim", false);
                if (verdict == IN_USE_WARN && !is_removal_by_pve) {
                        line = xasprintf("WARN: guest %s on node %s still has volume '%s' as %s: remove that from its "
                                         "configuration",
                                         guest->id, guest->node, g->volid, n->slot);
                        report(g->request, line);
                }
        }
        if (r >= 0 && get_size_rule(g->request))
                r = TRY(prepare_size_followers(j, g, err));
        /* Check again, because the task that held the configuration's lock before may have started the guest. */
        if (r >= 0 && g->locks.n > 0)
                r = TRY(job_check_in_use_locked(j, &g->query, intent, &again, err));
        if (r < 0 || intent != IN_USE_RENAME || g->followers.n == 0)
                return r;
        TRY(split_cluster_check_switch(job_get_core(j), err));
        return note_rename(j, g, err);
}

static enum in_use_intent intent_of(const VolumeJob *request)
{
        if (volume_job_is(request, VOLUME_FREE))
                return IN_USE_FREE;
        if (volume_op_has(request->op, OP_ENDS_VOLUME))
                return IN_USE_RENAME;
        const bool keeps_content = volume_job_is(request, VOLUME_SNAPSHOT) ||
                                   volume_job_is(request, VOLUME_DELETE_SNAPSHOT) ||
                                   volume_job_is(request, VOLUME_RESIZE) || volume_job_is(request, VOLUME_RECLAIM);
        return keeps_content ? IN_USE_CHANGE : IN_USE_REWRITE;
}

/* Checks the file that an upload would replace, which may be in a guest's drive. An upload takes no lock. */
static int check_upload(Job *j, const Checked *g, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        VolumeCall call = { .op = VOLUME_STAT, .storage = g->request->storage, .volname = strchr(g->volid, ':') + 1 };

        return job_volume(j, &call, NULL, &ignored) < 0 ? job_check_stop(j, err)
                                                        : job_check_in_use(j, g->volid, NULL, IN_USE_REWRITE, err);
}

/*
 * Reads the part of the list of guests that is gathered before the volume's lock is taken. Only one request per storage
 * does so at a time. Otherwise a script that frees hundreds of volumes would start a helper process for each.
 */
static int preview(Job *j, Checked *g, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *turn = NULL;
        AUTO(freep) char *name = xasprintf("guests-%s", g->request->storage);
        int r = job_lock(j, name, true, TURN_WAIT_USEC, &turn, err);

        /*
         * For a request from Proxmox VE, rely on the guest configurations of nodes that don't answer, because Proxmox
         * VE could not undo its earlier steps after a refusal. That is safe on a managed storage, where each of its
         * guests has a lease.
         */
        if (r >= 0 && json_get_bool(g->request->args, "reclaim", false))
                r = job_managed_get(j, g->request->storage, err);
        g->query.trusts_configs = r > 0;
        if (r < 0)
                return r;
        return job_inventory(j, &g->query, &g->guests, err);
}

/* Tells the core about a guest that may write to the volume while it is copied. */
static void note_writers(Job *j, Checked *g)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        VolumeJob *request = g->request;

        INVENTORY_EACH (guest, &g->guests)
                GUEST_EACH_DISK_REF (n, guest) {
                        if (!disk_ref_is_on(n, g->volid) || !n->is_drive || n->is_readonly)
                                continue;
                        if (!guest->is_unasked && disk_ref_is_in_use(guest, n))
                                (void) in_use_refuse_written(guest, n, g->volid, &request->writer);
                        /* The lease tells whether a guest on a silent node runs, unless that guest takes none. */
                        if (guest->is_unasked && guest->owner != GUEST_LIBVIRT && disk_ref_is_drive(n))
                                request->has_unasked_guest |= job_managed_get(j, request->storage, &ignored) <= 0;
                }
}

/* Returns a backing file that the definition lists for the disk, and that is no part of its volume; or NULL. */
static const DiskRef *find_listed_base(const Guest *guest, const DiskRef *disk)
{
        GUEST_EACH_DISK_REF (n, guest) {
                const bool is_layer = n->role == DISK_REF_BACKING && n->path && str_eq(n->slot, disk->slot);

                if (!is_layer || disk_ref_is_on_snapshot_of(n, disk->volid))
                        continue;
                if (!file_is_template(volid_get_file_name(n->volid ?: n->path)))
                        return n;
        }
        return NULL;
}

/*
 * Finds the guests that write to the source of a copy. Refuses while one writes to a snapshot file of the volume, which
 * then has newer data. A node that does not answer is no reason to refuse here, since it must not prevent a backup.
 */
static int check_source(Job *j, Checked *g, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const VolumeCall list = { VOLUME_LIST_SNAPSHOTS, g->request->storage, g->request->volname };
        const InventoryQuery q = { INVENTORY_VISIBLE, .volid = g->volid, .trusts_configs = true };
        AUTO_JSON *snapshots = NULL;

        if (!g->request->has_stopped_writers ||
            (job_volume(j, &list, &snapshots, &ignored) >= 0 && json_count_rows(snapshots) > 0))
                (void) job_inventory(j, &q, &g->guests, &ignored);
        note_writers(j, g);
        INVENTORY_EACH (guest, &g->guests)
                GUEST_EACH_DISK_REF (n, guest) {
                        bool writes_to_snapshot =
                                n->is_drive && !n->is_readonly && disk_ref_is_on_snapshot_of(n, g->volid);

                        if (writes_to_snapshot &&
                            in_use_judge(guest, g->volid, IN_USE_CHANGE, NULL, err) == IN_USE_REFUSE)
                                return -EBUSY;
                        if (n->has_fixed_chain && disk_ref_has_id(n, g->volid) && find_listed_base(guest, n))
                                return error_set(err, -EINVAL,
                                                 MSG(COPY_WOULD_LACK_BASE,
                                                     "a guest's definition gives volume '%s' a backing file, whose "
                                                     "data a copy would lack: use `pvesm guest backup`"),
                                                 g->volid);
                }
        return job_check_stop(j, err);
}

/* Checks that no guest depends on activation at boot, which the repair of a volume group switches off. */
static int check_repair(Job *j, const VolumeJob *request, struct storaged_error *err)
{
        const StorageConfig *s = config_find(request->core->config, request->storage);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("code", json_get_string(request->args, "code")),
                                      J_STRING("unchecked", "1")),
                  *repairs = NULL;
        const bool is_shared_group = s && s->is_shared && storage_get_volume_group(s);

        if (!is_shared_group || json_get(request->args, "unchecked"))
                return 0;
        JSON_SET(args, J_BOOL01("dry_run", true));
        TRY(job_volume(j, &(VolumeCall) { VOLUME_REPAIR, request->storage, .args = args, .is_part = true }, &repairs,
                       err));
        if (json_count_rows(repairs) == 0)
                return 0;
        return job_check_boot_in_use(j, request->storage, err);
}

/* --- checking operations that take or release a volume's lease */

/*
 * Refuses to activate a volume as a disk, and so for writing, while a guest runs on an overlay of it. Only the
 * definition of a libvirt guest says whether an open file is a backing file.
 */
static int check_backing(Job *j, const Checked *g, const Inventory *there, const StrList *nodes,
                         struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory defined = { 0 };
        int r = there->guests.n > 0 ? job_add_published_guests(j, nodes, &defined, err) : 0;

        INVENTORY_EACH (guest, there) {
                const Guest *definition = guest->uuid ? inventory_find_named(&defined, guest->uuid) : NULL;
                const DiskRef *open = guest_find_disk_ref(guest, g->volid),
                              *n = definition ? guest_find_disk_ref(definition, g->volid) : open;

                bool is_open_backing = open && open->is_attached && n && n->role == DISK_REF_BACKING;

                if (r >= 0 && g->request->is_disk && is_open_backing)
                        return error_set_about(
                                err, -EBUSY, ABOUT(.guest = guest->id, .node = guest->node, .volume = g->volid),
                                MSG(GUEST_NODE_RUNS_OVERLAY_VOLUME,
                                    "guest %s on node '%s' runs on an overlay of volume '%s': stop that guest first"),
                                guest->id, guest->node, g->volid);
        }
        return r;
}

/*
 * Adds the other online nodes that hold a volume of the same name on a storage that may be an alias of this volume's
 * storage. Such storages don't share their leases yet, so only the holder can tell whether its guest has the same file.
 */
static int add_holders_of_namesakes(Job *j, const VolumeJob *request, StrList *nodes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        storage_aliases_list_undecided(job_get_core(j), request->storage, &storages);
        VEC_EACH (storage, &storages) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO(freep) char *namesake = xasprintf("%s:%s", *storage, request->volname);
                AUTO(freep) VolumeRecords *records = NULL;
                const Member *holder;

                /* A damaged lease on another storage must not keep this guest from starting. */
                if (job_recall_lease(j, namesake, &records, &ignored) < 0 || !volume_get_holder(records))
                        continue;
                holder = membership_find(job_get_core(j)->members, volume_get_holder(records));
                if (!holder || !holder->is_online)
                        continue;
                if (!holder->is_local && !strlist_has(nodes, holder->name))
                        strlist_append(nodes, holder->name);
        }
        return job_check_stop(j, err);
}

/*
 * Refuses an activation if a guest uses the volume although the volume has no lease, as when the guest was started
 * without storaged. The <vmid>.conf files and the nodes' records say which nodes to ask.
 */
static int check_activation(Job *j, const Checked *g, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory confs = { 0 }, there = { 0 };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const VolumeRecords *records = g->request->records;
        InventoryQuery q = { INVENTORY_PROCESSES, .volid = g->volid };
        const Core *c = job_get_core(j);

        if (!volume_is_free(records) || records->is_shared_disk)
                return 0;
        /*
         * Read the <vmid>.conf files only if the storage is not managed. On a managed storage, each such guest that
         * runs has leases, which protect it already.
         */
        if (TRY(job_managed_get(j, g->request->storage, err)) == 0)
                TRY(job_inventory_of_configs(j, g->volid, &confs, err));
        TRY(job_running_find_nodes(j, g->volid, &nodes, err));
        TRY(add_holders_of_namesakes(j, g->request, &nodes, err));
        INVENTORY_EACH (guest, &confs) {
                const DiskRef *n = guest_find_disk_ref(guest, g->volid);
                bool may_write = n && disk_ref_is_current(n) && disk_ref_is_exclusive(n);

                if (may_write && !str_eq(guest->node, c->node) && !strlist_has(&nodes, guest->node))
                        strlist_append(&nodes, guest->node);
        }
        VEC_EACH (node, &nodes) {
                q.node = *node;
                TRY(job_inventory(j, &q, &there, err));
        }
        TRY(in_use_check(&there, g->volid, IN_USE_RELEASE, err));
        TRY(job_check_split_activation(j, g->request->storage, g->volid, g->request->is_disk, err));
        return check_backing(j, g, &there, &nodes, err);
}

/*
 * Returns whether the guest's QEMU is only left over from a migration. After a successful migration the source's QEMU
 * is paused for good, and after a failed one the target's QEMU has never run.
 */
static bool is_idle(const Guest *guest)
{
        return str_eq(guest->state, "postmigrate") || str_eq(guest->state, "inmigrate");
}

static int check_handover(Job *j, const Checked *g, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory v = { 0 };
        const char *step = json_get_string(g->request->args, "step");
        enum ticket_state decision = TICKET_NONE;

        if (str_eq(step, "commit"))
                decision = TICKET_COMMITTING;
        else if (str_eq(step, "abort"))
                decision = TICKET_ABORTING;
        if (!str_eq(volume_get_leaver(g->request->records, decision), job_get_core(j)->node))
                return 0;
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = g->volid }, &v, err));
        INVENTORY_EACH (guest, &v)
                if (!is_idle(guest) && in_use_judge(guest, g->volid, IN_USE_RELEASE, NULL, err) == IN_USE_REFUSE)
                        return -EBUSY;
        return 0;
}

static int check_under_lock(Job *j, Checked *g, struct storaged_error *err)
{
        if (is_upload(g->request))
                return check_upload(j, g, err);
        if (volume_job_is(g->request, VOLUME_ACTIVATE))
                return check_activation(j, g, err);
        if (volume_job_is(g->request, VOLUME_HANDOVER))
                return check_handover(j, g, err);
        if (volume_job_is(g->request, VOLUME_DEACTIVATE))
                return job_check_in_use(j, g->volid, NULL, IN_USE_RELEASE, err);
        if (g->is_harmless)
                return prepare_size_followers(j, g, err);
        return check_change(j, g, intent_of(g->request), err);
}

/* --- updating the guests' configurations after a volume was renamed or resized */

static int update_sizes(Job *j, GuestCheck *check, json_object *result, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Checked *g = checked_of(check);
        const VolumeCall call = { .op = VOLUME_STAT, .storage = g->request->storage, .volname = g->request->volname };
        AUTO_JSON *stat = NULL;
        int r;

        (void) result, (void) err;
        r = job_volume(j, &call, &stat, &why);
        for (size_t i = 0; r >= 0 && i < g->followers.n; i++) {
                const Guest *guest = &g->guests.guests.items[g->followers.items[i]];
                const char *volid = guest_find_drive(guest, g->volid)->volid;
                const GuestSwitch pair = { volid, volid, .size = json_get_uint(stat, "size", 0) };

                r = job_guest_switch_locked(j, guest, &pair, 1, &why);
        }
        /*
         * Only warn, because the resize has succeeded, and an error would make the caller grow the volume a second
         * time.
         */
        if (r < 0)
                warn_of_stale_size(g, &why);
        return 0;
}

static int update_names(Job *j, GuestCheck *check, json_object *result, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Checked *g = checked_of(check);
        AUTO_JSON *path = NULL;

        if (!result) /* the worker has not named the new volume */
                return 0;
        GuestSwitch pair = { .from = g->volid, .to = json_object_get_string(result), .with_snapshots = true };
        VolumeCall call = { .op = VOLUME_PATH, .storage = g->request->storage, .volname = strchr(pair.to, ':') + 1 };
        int r = fault_point("rename.following");
        if (r == 0)
                r = job_volume(j, &call, &path, &why);
        pair.to_path = json_get_string(path, "path");
        for (size_t i = 0; i < g->followers.n; i++) {
                const Guest *guest = &g->guests.guests.items[g->followers.items[i]];
                AUTO(freep) char *line = NULL;

                if (r >= 0)
                        r = job_guest_switch_locked(j, guest, &pair, 1, &why);
                if (r < 0)
                        return error_set_about(err, r, ABOUT(.guest = guest->id),
                                               MSG(NOW_BUT_GUEST_STILL_OLD_NAME,
                                                   "volume '%s' is now '%s', but guest %s still has the "
                                                   "old name: change its configuration by hand (%s)"),
                                               pair.from, pair.to, guest->id, why.text);
                line = xasprintf(
                        volume_job_is(g->request, VOLUME_TEMPLATE)
                                ? "WARN: guest %s now has '%s', which can't be written: start clones of it instead"
                                : "guest %s now has '%s'",
                        guest->id, pair.to);
                report(g->request, line);
        }
        g->is_noted = job_rename_forget(j, g->volid, &why) < 0;
        return 0;
}

/* --- deciding which volume operations need the in-use check */

/*
 * Whether the operation can't harm a running guest. The storage grows a raw device, and takes its snapshots, without
 * writing to the image.
 */
static bool is_harmless(const VolumeJob *request, const StorageConfig *s)
{
        struct storaged_volname name;

        if (volname_parse(s->type->naming, request->volname, &name, NULL) < 0)
                return false;
        /* Skip the check for backups: no guest runs on one, and thousands may be pruned at once. */
        if (name.content == STORAGED_CONTENT_BACKUP)
                return true;
        return intent_of(request) == IN_USE_CHANGE && s->type->naming != STORAGED_NAMING_FILE &&
               str_eq(name.format, "raw");
}

static bool is_concerned(const VolumeJob *request, enum guest_check_time time)
{
        const StorageConfig *s = config_find(request->core->config, request->storage);
        json_object *args = request->args;

        if (!s || !s->type)
                return false;
        /* A move has already checked its source, and nobody else uses its target. */
        if (request->access.is_move || volume_op_has(request->op, OP_LIVE))
                return false;
        /*
         * Skip the check: libvirt does not answer while its hook waits for this operation. The kernel still refuses if
         * a logical volume is open.
         */
        if (request->is_repeated && storage_get_volume_group(s))
                return false;
        if (volume_op_has(request->op, OP_READS))
                return !json_get(args, "snapshot") &&
                       (may_have_chain(request) || (request->is_disk && !request->has_stopped_writers));
        if (is_upload(request))
                return json_get_string(args, "filename") && !str_eq(json_get_string(args, "content"), "backup");
        if (volume_job_is(request, VOLUME_ACTIVATE))
                return s->is_shared && !json_get(args, "snapshot") && !json_get_bool(args, "force", false) &&
                       !str_eq(json_get_string(args, "mode"), "read-only");
        if (volume_job_is(request, VOLUME_HANDOVER))
                return s->is_shared && !str_eq(json_get_string(args, "step"), "prepare");
        if (volume_job_is(request, VOLUME_DEACTIVATE))
                return !json_get(args, "snapshot") && !json_get(args, "only_lease") && !json_get(args, "follow");
        return volume_op_has(request->op, OP_WRITES) &&
               (!is_harmless(request, s) || (get_size_rule(request) && time == CHECK_UNDER_LOCK));
}

static GuestCheck *checked_new(VolumeJob *request)
{
        Checked *g = xcalloc(1, sizeof(*g));

        g->base.free = checked_free;
        if (is_upload(request))
                g->volid = xasprintf("%s:%s/%s", request->storage, json_get_string(request->args, "content") ?: "",
                                     json_get_string(request->args, "filename"));
        else
                g->volid = xstrdup(request->volid);
        g->request = request;
        g->is_harmless =
                get_size_rule(request) && is_harmless(request, config_find(request->core->config, request->storage));
        g->query = in_use_get_query(g->volid, intent_of(request));
        g->query.with_layers |= volume_job_is(request, VOLUME_DELETE_SNAPSHOT) && changes_chain(request);
        g->query.part = INVENTORY_BEFORE_LOCK;
        return &g->base;
}

int check_in_use(Job *j, VolumeJob *request, enum guest_check_time time, GuestCheck **check, struct storaged_error *err)
{
        if (volume_job_is(request, VOLUME_REPAIR) && time == CHECK_BEFORE_LOCK)
                return check_repair(j, request, err);
        if (!is_concerned(request, time))
                return 0;
        if (!*check)
                *check = checked_new(request);
        Checked *g = checked_of(*check);

        if (volume_op_has(request->op, OP_READS))
                return check_source(j, g, err);
        if (time == CHECK_BEFORE_LOCK)
                return preview(j, g, err);
        TRY(check_under_lock(j, g, err));
        if (g->followers.n > 0)
                g->base.update_guests = get_size_rule(request) ? update_sizes : update_names;
        return 0;
}
