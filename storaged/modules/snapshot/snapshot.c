/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The snapshot commands find the guest and its disks, and decide whether the guest or the storage makes the change. */
#include <assert.h>

#include "base/shell.h"
#include "base/try.h"
#include "modules/guest-domain/go-back.h"
#include "modules/snapshot/change.h"
#include "modules/snapshot/firmware.h"

#include "base/alloc.h"
#include "core/volume/removal.h"
#include "host/guest-process.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/stranded.h"
#include "modules/guest/guest.h"
#include "modules/guest/inventory.h"
#include "modules/guest/name-conflict.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/traits.h"
#include "wire/volname.h"

typedef struct Command {
        SnapshotRequest request;
        Inventory inventory;
        const Guest *found;
        VEC(const DiskRef *) disk_refs;
        Change *change;    /* has a disk for each item of `disk_refs` */
        json_object *rows; /* the snapshots of all disks, with one row for each name */
} Command;

static void command_deinit(Command *c)
{
        json_object_put(c->rows);
        (void) change_free(c->change);
        VEC_DEINIT(&c->disk_refs);
        inventory_deinit(&c->inventory);
}

/* --- finding and checking the guest, and choosing its disks */

static int find_guest(Job *j, Command *c, struct storaged_error *err)
{
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE, .volid = c->request.volid }, &c->inventory,
                               err));
        c->found = c->request.volid ? inventory_find_user(&c->inventory, c->request.volid, NULL)
                                    : inventory_find_named(&c->inventory, c->request.guest);
        return 0;
}

/*
 * Returns true if this command is blocked by the guest's `pinned`, the reason why its disks can't be moved. If the
 * reason is that the guest has libvirt's own snapshots, only new paths and layers are forbidden, so a disk without an
 * image chain can still be resized.
 */
static bool is_pinned(const Job *j, const Command *c)
{
        if (!c->found->pinned)
                return false;
        return c->request.action != SNAPSHOT_RESIZE || str_eq(c->found->pinned, GUEST_IN_BACKUP) ||
               change_can_be_live(job_get_core(j), c->request.volid);
}

static int check_guest(const Job *j, const Command *c, struct storaged_error *err)
{
        static const char *const verbs[] = { "snapshot", "delsnapshot", "rollback", "listsnapshot", "resize" };
        enum snapshot_action action = c->request.action;
        const Guest *g = c->found;

        if (!g && c->request.volid)
                return error_set(err, -EBUSY,
                                 MSG(GUEST_VOLUME_JUST_STOPPED, "the guest of volume '%s' has just stopped: try again"),
                                 c->request.volid);
        if (!g)
                return error_set_about(err, -ENOENT, ABOUT(.guest = c->request.guest),
                                       MSG(NODE_HAS_NO_GUEST_SEE, "node %s has no guest '%s': see `pvesm guest list`"),
                                       job_get_core(j)->node, c->request.guest);
        if (g->owner == GUEST_PVE)
                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                                       MSG(GUEST_BELONGS_PVE, "guest %s belongs to Proxmox VE: use `%s %s %s`"), g->id,
                                       g->is_container ? "pct" : "qm", verbs[action], g->id);
        if (g->is_running && action == SNAPSHOT_ROLLBACK)
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = g->id),
                        MSG(GUEST_RUNNING_STOP_BEFORE_ROLLBACK, "guest %s is running: stop it before a rollback"),
                        g->id);
        if (g->problem)
                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id), MSG(ON_GUEST, "guest %s: %s"), g->id,
                                       g->problem);
        if (!g->is_running || action == SNAPSHOT_LIST)
                return 0;
        if (is_pinned(j, c) || g->pid == 0)
                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id), MSG(ON_GUEST, "guest %s: %s"), g->id,
                                       g->pinned ?: MSG(PROCESS_NOT_FOUND, "its process was not found: try again"));
        return 0;
}

static bool is_live(const Job *j, const DiskRef *n)
{
        return n->is_attached && change_can_be_live(job_get_core(j), n->volid);
}

/* Returns why the disk can't take part in the command, or NULL if it can. */
static const char *find_disk_problem(const Job *j, const Command *c, const DiskRef *n)
{
        bool is_new = c->request.action == SNAPSHOT_ADD;
        bool is_new_while_running = is_new && c->found->is_running;

        if (!n->volid && c->request.action == SNAPSHOT_ROLLBACK)
                return MSG(NONE_STORAGES_KEEP_NEWER_DATA,
                           "is on none of the storages, and would keep its newer data: detach it first");
        if (!n->volid)
                return is_new ? MSG(NONE_STORAGES_TAKE_SNAPSHOTS,
                                    "is on none of the storages: take snapshots of the other volumes one by one")
                              : NULL;
        if (volid_is_overlay(n->volid) && !strstr(n->volid, ":" VOLNAME_LOOSE))
                return MSG(OVERLAY_WAIT_END_BACKUP_MERGE, "is an overlay: wait for the end of the backup, or merge it");
        if (is_new_while_running && !n->is_attached)
                return MSG(ATTACHED_ONLY_NEXT_START,
                           "is attached only at the next start: plug it in, or stop the guest");
        if (is_new_while_running && !is_live(j, n) && !in_place_is_possible(job_get_core(j), c->found, n))
                return str_eq(n->format, "raw")
                               ? MSG(RAW_NO_SNAPSHOTS_STORAGE,
                                     "is raw, which has no snapshots on its storage: move the disk")
                               : MSG(CANNOT_SNAPSHOT_WHILE_GUEST_RUNS,
                                     "can't have a snapshot while the guest runs: stop the guest, or move the disk");
        if (is_new && c->disk_refs.n > 0 && is_live(j, n) != is_live(j, c->disk_refs.items[0]))
                return MSG(OTHER_DISKS_CANNOT_SNAPSHOT_ONE, "and its other disks can't have a snapshot at one instant: "
                                                            "stop the guest, or move all to one storage");
        if (c->request.action == SNAPSHOT_LIST || !is_live(j, n))
                return NULL;
        INVENTORY_EACH (other, &c->inventory)
                if (other != c->found && other->is_running && guest_find_disk_ref(other, n->volid))
                        return MSG(ALSO_USED_ANOTHER_GUEST, "is also used by another guest: stop that first");
        return n->pinned ? MSG(ENCRYPTED_SLICED_ATTACHED_TWICE,
                               "is encrypted, sliced, attached twice or configured by its path: stop the guest first")
                         : NULL;
}

/*
 * Returns true if the command would affect another guest that has the same disk. Rights on one guest don't extend to
 * the other guest, and the error must not reveal its name.
 */
static bool concerns_another_guest(const Command *c, const Inventory *all, const DiskRef *n)
{
        INVENTORY_EACH (other, all) {
                const DiskRef *theirs = guest_find_disk_ref(other, n->volid);
                bool is_same = c->found->uuid ? str_eq(other->uuid, c->found->uuid) : str_eq(other->id, c->found->id);

                if (is_same || !theirs || !disk_ref_is_current(theirs))
                        continue;
                if (other->is_running || c->request.action != SNAPSHOT_ADD)
                        return true;
        }
        return false;
}

static int check_other_guests(Job *j, const Command *c, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory recorded = { 0 };

        if (c->request.action == SNAPSHOT_LIST || str_eq(c->request.user ?: "root@pam", "root@pam") || c->request.volid)
                return 0;
        TRY(job_guests_recorded(j, &recorded, err));
        VEC_EACH (n, &c->disk_refs)
                if (concerns_another_guest(c, &recorded, *n) || concerns_another_guest(c, &c->inventory, *n))
                        return error_set_about(
                                err, -EBUSY, ABOUT(.guest = c->found->id),
                                MSG(GUEST_DISK, "guest %s: its disk %s (%s) %s"), c->found->id, (*n)->slot, (*n)->volid,
                                MSG(ALSO_DISK_ANOTHER_GUEST,
                                    "is also a disk of another guest: use the snapshots of its volumes instead"));
        return 0;
}

static int add_disk(Job *j, Command *c, const DiskRef *n, struct storaged_error *err)
{
        const char *why = find_disk_problem(j, c, n), *name = n->volid ?: n->path;

        if (why)
                return error_set_about(err, -EBUSY, ABOUT(.guest = c->found->id),
                                       MSG(GUEST_DISK, "guest %s: its disk %s (%s) %s"), c->found->id, n->slot,
                                       name ?: "?", why);
        if (!n->volid)
                return 0;
        VEC_APPEND(&c->disk_refs, n);
        return change_add_disk(c->change, n, err);
}

static int choose_disks(Job *j, Command *c, struct storaged_error *err)
{
        TRY(change_new(&c->request, c->found, &c->change, err));
        GUEST_EACH_DISK_REF (n, c->found) {
                if (!disk_ref_is_drive(n) || !disk_ref_is_unshared(n))
                        continue;
                if (!c->request.volid || disk_ref_is_on(n, c->request.volid))
                        TRY(add_disk(j, c, n, err));
        }
        assert(c->change->disks.n == c->disk_refs.n);
        if (c->disk_refs.n == 0 && c->request.volid)
                return error_set_about(
                        err, -EBUSY, ABOUT(.guest = c->found->id, .volume = c->request.volid),
                        MSG(GUEST_USES_VOLUME,
                            "guest %s uses volume '%s', but not as a writable disk of its own: stop the guest first"),
                        c->found->id, c->request.volid);
        if (c->disk_refs.n == 0 && c->request.action != SNAPSHOT_LIST)
                return error_set_about(
                        err, -ENOENT, ABOUT(.guest = c->found->id),
                        MSG(GUEST_NO_WRITABLE_DISK_STORAGE, "guest %s has no writable disk on any storage"),
                        c->found->id);
        return check_other_guests(j, c, err);
}

/* --- reading the guest's existing snapshots */

static void add_row(Command *c, const char *volid, json_object *snapshot)
{
        json_object *row = json_find_row(c->rows, "name", json_get_string(snapshot, "name")), *volumes;

        if (!row) {
                row = JSON_OBJECT(J_COPY("name", snapshot), J_COPY("parent", snapshot), J_COPY("ctime", snapshot),
                                  J_COPY("current", snapshot), J_VALUE("volumes", json_array()));
                json_array_append(c->rows, row);
        }
        volumes = json_get(row, "volumes");
        alloc_check(json_push_unique(volumes, volid) >= 0);
        JSON_SET(row, J_COPY("deleting", snapshot));
        JSON_SET(row, J_BOOL01("complete", json_count_rows(volumes) == c->disk_refs.n && !json_get(row, "deleting")));
}

static int read_snapshots(Job *j, Command *c, struct storaged_error *err)
{
        for (size_t i = 0; i < c->disk_refs.n; i++) {
                AUTO_JSON *snapshots = NULL;
                int r = change_call_volume(j, c->change, &c->change->disks.items[i], VOLUME_LIST_SNAPSHOTS,
                                           json_empty_object(), &snapshots, err);

                if (r < 0 && r != -EOPNOTSUPP)
                        return r;
                JSON_EACH (snapshot, snapshots)
                        add_row(c, c->disk_refs.items[i]->volid, snapshot);
        }
        return 0;
}

static bool is_on_disk(const Command *c, const DiskRef *n)
{
        JSON_EACH (volid, json_get(json_find_row(c->rows, "name", c->request.name), "volumes"))
                if (str_eq(json_object_get_string(volid), n->volid))
                        return true;
        return false;
}

static int check_name(const Command *c, struct storaged_error *err)
{
        json_object *row = json_find_row(c->rows, "name", c->request.name);
        const char *kind = c->request.volid ? "volume" : "guest", *id = c->request.volid ?: c->found->id;

        if (c->request.action == SNAPSHOT_ADD && row)
                return error_set_param(err, -EEXIST, "snapname", "%s %s already has a snapshot '%s'", kind, id,
                                       c->request.name);
        if (c->request.action != SNAPSHOT_ADD && !row)
                return error_set_param(err, -ENOENT, "snapname", "%s %s has no snapshot '%s'", kind, id,
                                       c->request.name);
        if (c->request.action == SNAPSHOT_ROLLBACK && !json_get_bool(row, "complete", false))
                return error_set_about(err, -EBUSY, ABOUT(.guest = id),
                                       "guest %s: " MSG(NOT_ALL_DISKS_SNAPSHOT,
                                                        "not all its disks have the snapshot '%s': roll "
                                                        "single volumes back with `pvesm snapshot rollback`"),
                                       id, c->request.name);
        return 0;
}

/* --- taking, removing and rolling back to snapshots */

static int call_disk(Job *j, Command *c, size_t i, enum volume_op op, struct storaged_error *err)
{
        return change_call_volume(j, c->change, &c->change->disks.items[i], op,
                                  JSON_OBJECT(J_STRING("snapshot", c->request.name)), NULL, err);
}

/* Returns true if the snapshots of disk `i` are inside a qcow2 file that QEMU has open. */
static bool has_internal_snapshots(const Job *j, const Command *c, size_t i)
{
        return in_place_is_possible(job_get_core(j), c->found, c->disk_refs.items[i]) &&
               in_place_is_file(job_get_core(j), &c->change->disks.items[i]);
}

/* Checks that every disk accepts a rollback or removal before any disk changes, because neither can be undone. */
static int check_disks(Job *j, Command *c, enum volume_op op, struct storaged_error *err)
{
        for (size_t i = 0; i < c->disk_refs.n; i++) {
                const DiskRef *n = c->disk_refs.items[i];
                int r = 0;

                if (is_on_disk(c, n) && !has_internal_snapshots(j, c, i))
                        r = is_live(j, n) ? live_check_removal(j, c->change, &c->change->disks.items[i], err)
                                          : call_disk(j, c, i, op, err);
                if (r < 0) {
                        job_log(j, "'%s' has refused, so no disk was changed", n->volid);
                        return r;
                }
        }
        return job_check_stop(j, err);
}

static int roll_back(Job *j, Command *c, struct storaged_error *err)
{
        AUTO_JSON *firmware = NULL;

        TRY(change_lock_volumes(job_get_core(j), c->change, err));
        TRY(check_disks(j, c, VOLUME_CHECK_ROLLBACK, err));
        if (c->request.guest)
                TRY(job_snapshot_firmware_load(j, c->found, json_find_row(c->rows, "name", c->request.name), &firmware,
                                               err));
        job_undo(j);
        /* The guest must not start with the snapshot's firmware state on its present disks. */
        if (firmware)
                TRY(rollback_bar_start(j, c->change, err));
        const int r = job_guest_go_back(j, c->found, firmware, err);
        if (r < 0 && firmware)
                job_log(j, "WARN: not all disks are rolled back: repeat the rollback before you start the guest");
        TRY(r);
        if (firmware || c->disk_refs.n > 1)
                return rollback_run(j, c->change, err);
        return call_disk(j, c, 0, VOLUME_ROLLBACK, err);
}

/* Takes the snapshot of one disk after another. *n_taken counts the disks that have got the snapshot. */
static int take_snapshots(Job *j, Command *c, size_t *n_taken, struct storaged_error *err)
{
        for (size_t i = 0; i < c->disk_refs.n; i++) {
                TRY(change_announce_disk(j, c->change, err));
                TRY(call_disk(j, c, i, VOLUME_SNAPSHOT, err));
                ++*n_taken;
        }
        return 0;
}

/* Takes a snapshot of a stopped guest. The operation locks keep the guest from starting between two disks. */
static int add_to_stopped(Job *j, Command *c, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool may_be_partial;
        size_t n_taken = 0;
        int r;

        TRY(change_check_no_journal(j, c->change, err));
        TRY(change_lock_volumes(job_get_core(j), c->change, err));

        job_undo(j);
        c->change->is_in_place = true;
        r = take_snapshots(j, c, &n_taken, err);
        may_be_partial = r == -ECONNRESET || r == -ETIMEDOUT;
        if (r < 0)
                for (size_t i = 0; i < n_taken; i++)
                        may_be_partial |= call_disk(j, c, i, VOLUME_DELETE_SNAPSHOT, &why) < 0;
        if (!may_be_partial)
                c->change->partial_until = 0;
        /* If reconcile_later() fails too, the next start of storaged finishes the change. */
        if (reconcile_finish(j, c->change, &why) < 0)
                (void) reconcile_later(job_get_core(j), TAKE(c->change));
        return r;
}

static int remove_from_disk(Job *j, Command *c, size_t i, struct storaged_error *err)
{
        const ChangeDisk *d = &c->change->disks.items[i];
        const DiskRef *n = c->disk_refs.items[i];
        AUTO(change_freep) Change *one = NULL;
        AUTO(limit_freep) Limit *limit = NULL;

        TRY(job_limit(j, &(LimitSpec) { "move", { d->storage }, c->request.user, c->request.bwlimit }, &limit, err));
        if (c->request.guest)
                job_log(j, "removing it from '%s'", n->volid);
        if (has_internal_snapshots(j, c, i))
                return in_place_remove(j, c->change, d, err);
        if (!is_live(j, n))
                return change_call_volume(j, c->change, d, VOLUME_DELETE_SNAPSHOT,
                                          JSON_OBJECT(J_STRING("snapshot", c->request.name),
                                                      J_UINT("bwlimit", limit_get_rate(limit) / 1024)),
                                          NULL, err);
        TRY(change_new(&c->request, c->found, &one, err));
        TRY(change_add_disk(one, n, err));
        return live_run(j, TAKE(one), limit, err);
}

/* The guest may start between two disks, for example. The repeated command then removes the snapshot under it. */
static int explain_partial_removal(const Command *c, int r, struct storaged_error *err)
{
        const struct storaged_error why = *err;

        return error_quote(
                err, r, &why,
                MSG(SNAPSHOT_PARTLY_REMOVED,
                    "snapshot '%s' was removed from only some of the disks, so repeat the command. It stopped at: %s"),
                c->request.name, why.text);
}

/*
 * Removes the snapshot from all disks. A concurrent command is refused first, because it would overwrite the removal
 * records of the running command.
 */
static int remove_from_all(Job *j, Command *c, struct storaged_error *err)
{
        bool has_removed_any = false;
        int r = 0;

        TRY(change_check_no_journal(j, c->change, err));
        TRY(change_lock_volumes(job_get_core(j), c->change, err));
        if (c->disk_refs.n > 1)
                TRY(check_disks(j, c, VOLUME_CHECK_DELETE_SNAPSHOT, err));
        VEC_EACH (n, &c->disk_refs)
                if (is_on_disk(c, *n))
                        job_removal_note(j, &(Removal) { (*n)->volid, c->change->name, c->change->user,
                                                         c->request.bwlimit, .is_live = is_live(j, *n) });
        CHANGE_EACH_DISK (d, c->change)
                d->op_lock = op_lock_free(d->op_lock);

        /* After a failure, the remaining disks keep the snapshot, but their recorded removals must still be ended. */
        for (size_t i = 0; i < c->disk_refs.n; i++) {
                bool has_guest_ended = false;

                if (!is_on_disk(c, c->disk_refs.items[i]))
                        continue;
                if (r >= 0)
                        r = remove_from_disk(j, c, i, err);
                has_removed_any |= r >= 0;
                if (r < 0) {
                        job_undo(j);
                        has_guest_ended = c->found->is_running && guest_process_has_ended(c->change->process, 0);
                }
                job_removal_end(j, c->disk_refs.items[i]->volid, has_guest_ended ? -ESRCH : r);
        }
        return r < 0 && has_removed_any ? explain_partial_removal(c, r, err) : r;
}

/*
 * Takes the lock that a removal from several disks keeps until its end. That removal has an operation lock only on the
 * disk that it is working on, so that the guest can start. Another command could therefore lock the next disk, and stop
 * the removal half-way.
 */
static int lock_against_removal(Job *j, const Command *c, ClusterLock **ret, struct storaged_error *err)
{
        AUTO(freep) char *name = xasprintf("snapshot-removal-%s", c->change->id);
        int r;

        cluster_lock_fit_name(name);
        r = job_lock(j, name, true, USEC_PER_SEC / 10, ret, err);
        if (r != -ETIMEDOUT)
                return r;
        return error_set(err, -EBUSY,
                         MSG(VOLUME_SNAPSHOTS_CHANGED,
                             "volume '%s': its snapshots are being changed: wait for that, see `pvesm work list`"),
                         c->disk_refs.items[0]->volid);
}

static int run_change(Job *j, Command *c, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(lock_against_removal(j, c, &lock, err));
        if (c->request.action != SNAPSHOT_REMOVE || c->disk_refs.n == 1)
                lock = cluster_lock_release(lock);
        if (c->request.guest && c->request.action == SNAPSHOT_ADD)
                TRY(job_snapshot_firmware_save(j, c->found, c->request.name, c->rows, err));
        if (c->request.action == SNAPSHOT_ROLLBACK)
                return roll_back(j, c, err);
        if (c->request.action == SNAPSHOT_ADD && c->found->is_running && !is_live(j, c->disk_refs.items[0]))
                return in_place_add(j, TAKE(c->change), err);
        if (c->request.action == SNAPSHOT_ADD)
                return c->found->is_running ? live_run(j, TAKE(c->change), NULL, err) : add_to_stopped(j, c, err);
        TRY(remove_from_all(j, c, err));
        if (c->request.guest)
                job_snapshot_firmware_remove(j, c->found, c->request.name);
        return 0;
}

static int run(Job *j, Command *c, json_object **ret, struct storaged_error *err)
{
        TRY(find_guest(j, c, err));
        TRY(check_guest(j, c, err));
        TRY(choose_disks(j, c, err));
        if (c->request.action == SNAPSHOT_RESIZE)
                return resize_run(j, c->change, &c->request, err);
        TRY(read_snapshots(j, c, err));
        if (c->request.action == SNAPSHOT_LIST) {
                *ret = TAKE(c->rows);
                return 0;
        }
        TRY(check_name(c, err));
        return run_change(j, c, err);
}

int job_snapshot_run(Job *j, const SnapshotRequest *request, json_object **ret, struct storaged_error *err)
{
        static const char *const names[][2] = {
                { "qmsnapshot", "snapshot" },
                { "qmdelsnapshot", "delsnapshot" },
                { "qmrollback" },
                { "list-snapshots" },
                { NULL, "resize" },
        };
        AUTO(command_deinit) Command c = { .request = *request, .rows = json_array() };
        TaskSpec task = { .user = request->user ?: "root@pam", .is_sync = request->is_sync };
        const char *subject = request->volid ?: request->guest;
        char storage[STORAGE_ID_MAX];

        if (request->volid && volid_split(request->volid, storage, &task.volname, NULL) >= 0)
                task.storage = storage;
        if (request->action == SNAPSHOT_ADD)
                TRY(volume_check_snapshot_name(request->name, err));
        job_rename(j, names[request->action][request->volid != NULL], task.volname ?: subject);
        if (request->action != SNAPSHOT_LIST)
                TRY(job_become_task(j, &task, err));
        return run(j, &c, ret, err);
}

/* --- finding a guest's node, and whether a guest runs on a volume */

/* Returns true if libvirt can give the running guest a new size of the volume. */
static bool can_resize_in_libvirt(const Guest *g, const char *volid)
{
        const DiskRef *n = guest_find_drive(g, volid);
        const bool is_running_domain = g->owner == GUEST_LIBVIRT && !g->problem && g->pid > 0;

        if (!is_running_domain || !n)
                return false;
        /*
         * During a backup, leave the resize to the storage unless the volume is a file. The storage can enlarge other
         * volumes without the guest, so only a file has to wait for the backup's end.
         */
        if (str_eq(g->pinned, GUEST_IN_BACKUP) && (!path_is_local(n->path) || path_is_device(n->path)))
                return false;
        if (!n->is_attached || !disk_ref_is_unshared(n) || n->pinned)
                return false;
        return str_eq(n->format, str_ends_with(volid, ".qcow2") ? "qcow2" : "raw");
}

static int run_if_live(Job *j, void *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(command_deinit) Command c = { .request.volid = volid };
        bool needs_guest;

        TRY(find_guest(j, &c, err));
        needs_guest = c.found && (change_can_be_live(job_get_core(j), volid) || can_resize_in_libvirt(c.found, volid));
        *ret = json_checked(json_object_new_boolean(needs_guest));
        return 0;
}

/* A qcow2 file has its snapshots inside, where only the QEMU that has it open can remove them. */
static int run_if_removal_is_live(Job *j, void *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(command_deinit) Command c = { .request.volid = volid };

        TRY(find_guest(j, &c, err));
        const DiskRef *n = c.found && c.found->owner == GUEST_LIBVIRT ? guest_find_drive(c.found, volid) : NULL;
        *ret = json_checked(json_object_new_boolean(n && in_place_is_possible(job_get_core(j), c.found, n)));
        return 0;
}

void snapshot_ask_if_live(Core *c, const char *volid, enum volume_op op, reply_fn fn, void *userdata)
{
        char file[DEFINITION_PATH_SIZE];
        JobSpec spec = { "find-guest", volid, .free_data = free };

        if (change_can_be_live(c, volid) || (op == VOLUME_RESIZE && definitions_find(c, file)))
                spec.run = run_if_live;
        else if (op == VOLUME_DELETE_SNAPSHOT && str_ends_with(volid, ".qcow2") && definitions_find(c, file))
                spec.run = run_if_removal_is_live;
        spec.data = spec.run ? xstrdup(volid) : NULL;
        if (spec.run)
                job_begin(c, &spec, fn, userdata);
        else
                fn(userdata, &(Reply) { 0 }, NULL);
}

static int refuse_unseen(Job *j, const char *name, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory stranded = { 0 };
        AUTO(freep) char *word = shell_quote(name);
        const Guest *g =
                job_stranded_collect(j, &stranded, &ignored) < 0 ? NULL : inventory_find_named(&stranded, name);

        if (!g)
                return error_set_about(err, -ENOENT, ABOUT(.guest = name),
                                       MSG(NO_NODE_ANSWERS_GUEST,
                                           "no node that answers has a guest '%s': see `pvesm guest list --all`"),
                                       name);
        return error_set_about(err, -ENOENT, ABOUT(.guest = name, .node = g->node),
                               MSG(GUEST_OFFLINE_NODE,
                                   "guest '%s' is on the offline node '%s': to start it on another node, "
                                   "run `pvesm guest recover %s`"),
                               name, g->node, word ?: "GUEST");
}

int job_snapshot_locate_guest(Job *j, const char *guest, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Guest *g;

        TRY(job_inventory_of_online_nodes(j, guest, &guests, err));
        g = inventory_find_named(&guests, guest);
        if (!g)
                return refuse_unseen(j, guest, err);
        TRY(name_conflict_check(&guests, g, guest, err));
        *ret = JSON_OBJECT(J_STRING("node", g->node));
        return 0;
}
