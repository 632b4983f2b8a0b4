/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Hooks by which lower layers call into a module whose headers they must not include. The callers are the core, the
 * API, and lower-level modules. A module sets the hooks that it needs in its descriptor. core/module.h has the macros
 * that call them.
 *
 * This is the only way to call upward. A lower part of the core reaches a higher one in the same way, through the hooks
 * in core/core-module.c, which run before those of the modules.
 */
#include "core/core.h"
#include "core/volume/guest-check.h"

struct BackupMove;
struct Evidence;
struct ProofQuestion;
struct Request;
struct Ticket;
struct UserConfig;
struct VolumeCall;
struct VolumeRecords;
enum ticket_guest;

/* What is about to happen to a guest that may be in a backup. */
enum guest_change {
        GUEST_WILL_START,
        GUEST_WILL_MIGRATE,
        GUEST_WILL_SHUT_DOWN,
        GUEST_WILL_END, /* it is switched off or undefined, which must not wait for anything */
};

typedef struct ModuleHooks {
        /* --- events of the core; they also come while the daemon starts */

        /* Runs after each wait of a job, during which anything may have changed. */
        void (*job_waited)(Core *c);
        /* Runs when a new storage.cfg is in force. */
        void (*config_changed)(Core *c);
        /* Runs when a cluster file system that did not answer at the daemon's start answers for the first time. */
        void (*cluster_answered)(Core *c);
        /* Runs when the records of a volume with a migration ticket have been read or written. */
        void (*ticket_seen)(Core *c, const struct VolumeRecords *v);

        /* --- hooks for the daemon's request handling and shutdown */

        /* Rereads the module's shared files if they have changed. Runs before each request, so it must be cheap. */
        void (*refresh_files)(Core *c);
        /* Counts the operations, apart from tasks and requests, for which a stop of the daemon should wait. */
        unsigned (*count_operations)(const Core *c);
        /* Runs when a stop was requested, before the daemon waits for its tasks. */
        void (*stop_requested)(Core *c);
        /* Runs after a requested stop has waited for the tasks. The event loop still works. */
        void (*before_stop)(Core *c);
        /* Runs when all jobs have ended, unless a write to the cluster directory still hangs. */
        void (*after_clean_stop)(Core *c);

        /* --- adding, changing and removing a storage; the hooks run in this order */

        /* Checks a storage's new definition or its removal, and may refuse it. The hook must change nothing. */
        int (*check_definition)(Job *j, const Defining *d, struct storaged_error *err);
        /* May refuse a new storage, unless the change is forced. */
        int (*check_new_storage)(Job *j, const StorageConfig *s, struct storaged_error *err);
        /* May refuse a change of an existing storage, unless the change is forced. */
        int (*check_storage_change)(Job *j, const StorageConfig *next, struct storaged_error *err);
        /* Prepares for the write of storage.cfg, and may still refuse it. */
        int (*before_definition)(Job *j, Defining *d, struct storaged_error *err);
        /*
         * Completes what before_definition has prepared if storage.cfg was written, and otherwise undoes it. Always
         * runs.
         */
        void (*after_definition)(Job *j, Defining *d, bool is_written);
        /*
         * Removes the module's records of a storage that has been removed. The hook runs in the I/O thread, while
         * storage.cfg is locked, and `fence` proves that lock.
         */
        void (*remove_storage_records)(const Paths *p, const char *storage, const Fence *fence);
        /* Runs last, and only if storage.cfg was written. The storage's aliases have been updated by then. */
        void (*definition_written)(Job *j, Defining *d);

        /* --- hooks for operations on storages and volumes */

        /*
         * Called when a storage's status reports problems that its plugin can repair. `codes` lists the codes of these
         * problems.
         */
        void (*repair_offered)(Core *c, const StorageConfig *s, const char *codes);
        /* May refuse a new volume on the storage. The hook must not block. */
        int (*check_new_volume)(const Core *c, const char *storage, struct storaged_error *err);
        /*
         * Refuses an operation on a volume that a guest uses. *check is NULL, or what the hook has set before the lock
         * was taken.
         */
        int (*check_in_use)(Job *j, VolumeJob *v, enum guest_check_time time, GuestCheck **check,
                            struct storaged_error *err);
        /*
         * May refuse a volume's activation. It runs after this node has taken the volume's lease, which records that
         * the node uses the volume.
         */
        int (*check_activation)(Job *j, const char *storage, struct storaged_error *err);
        /* Finds out where the guest of an expiring migration ticket is. Without this hook, no ticket expires. */
        int (*locate_migrating_guest)(Job *j, const struct Ticket *t, enum ticket_guest *ret,
                                      struct storaged_error *err);
        /* Runs at each check of the migration tickets, for every ticket to this node that is not committed. */
        void (*watch_arrival)(Core *c, const struct Ticket *t);
        /*
         * Tells whether the volume exists only for one backup or suspension, so that no guest has it as a disk. Without
         * this hook, every volume counts as a disk.
         */
        bool (*is_temporary_volume)(const Core *c, const char *volname);
        /*
         * Tells whether it is certain that a node whose storaged does not answer has no guest with the volume. Without
         * this hook, the node may have one.
         */
        bool (*is_volume_unused_on)(Job *j, const char *node, const char *volname);
        /* Adds what the module knows about a lost node (core/nodes/proof.h). It only sets members of `e`. */
        void (*add_evidence)(Job *j, const struct ProofQuestion *q, struct Evidence *e);
        /* Reads the fenced nodes for fenced_load() in core/nodes/fenced.h. The hook blocks. */
        int (*load_fenced_nodes)(const Paths *p, json_object **ret, struct storaged_error *err);

        /* --- hooks by which modules extend the core's API routes */

        /* Runs a request's operation on a volume in place of volume_call(). */
        void (*call_volume)(struct Request *r, const struct VolumeCall *call, reply_fn fn);
        /*
         * Handles a request for a snapshot or a resize. If a running guest uses the volume, the change has to be made
         * through that guest's QEMU.
         */
        void (*handle_live_change)(struct Request *r);
        /*
         * Adds extra information to each volume in a storage's listing. `details` is the list of words by which the
         * client has asked for it.
         */
        int (*add_volume_details)(Job *j, const char *storage, const char *details, json_object *rows,
                                  struct storaged_error *err);
        /* Adds the affected guests to each problem in `answer`, and replies with the result. */
        void (*add_affected_guests)(Core *c, json_object *answer, reply_fn fn, void *userdata);
        /* Replies with the volumes and guests that the removal of a storage would affect. */
        void (*preview_removal)(Core *c, const char *storage, reply_fn fn, void *userdata);

        /* --- hooks that supply facts about guests to permission checks */

        /* Sets Request.disk_rights if the owners of disks matter to the request. Then calls `fn` with the request. */
        void (*find_disk_owners)(struct Request *r, reply_fn fn);
        /* Returns the second id under which a guest is known, or NULL. The result is borrowed. */
        const char *(*find_guest_alias)(const Core *c, const char *guest);
        /* Ties the rights that `caller` is about to give on /vms/`name` to the guest that has this name now. */
        int (*bind_rights)(Job *j, struct UserConfig *u, const char *caller, const char *name,
                           struct storaged_error *err);

        /* --- hooks that modules call in other modules */

        /*
         * Fences an offline node on these storages, because Proxmox VE's HA has recovered a guest from it. Fails, and
         * fences nothing, if one of them is known not to be able to.
         */
        int (*fence_for_recovery)(Job *j, const char *node, const StrList *storages, struct storaged_error *err);
        /*
         * Fences an offline node on the storage, if that fence can be made and lifted again, because the node's volume
         * is being taken over on the administrator's word. A failure raises an alarm.
         */
        void (*fence_before_takeover)(Job *j, const char *node, const char *storage);
        /* Appends what the cluster loses with the removal of a node or, if `node` is NULL, of its quorum device. */
        void (*warn_of_fewer_votes)(Job *j, const char *node, StrList *ret);
        /* Tells whether the storage's server would keep QEMU's lock on a disk after this node has died. */
        bool (*has_lasting_locks)(const Core *c, const char *storage);
        /* Appends the ids of the storage's volumes that no other node can activate now, because pvmove moves them. */
        int (*list_pinned_volumes)(Job *j, const char *storage, StrList *ret, struct storaged_error *err);
        /* Refuses if `vgchange -aly` on this node could take disks of the storage's volume group from other nodes. */
        int (*check_group_activation)(Job *j, const char *storage, struct storaged_error *err);
        /* Refuses to fence on a storage whose array has failed `pvesm lun test`. `node` is one that sees its LUNs. */
        int (*check_array_fences)(Job *j, const char *node, const char *storage, struct storaged_error *err);
        /* Refuses to put a volume group on a LUN whose array is known to damage data. `lun` is a row of job_luns(). */
        int (*check_array_is_safe)(Job *j, json_object *lun, struct storaged_error *err);
        /* Returns 0 if the LUN's array has passed a test with its present firmware, 1 if not, or an error. */
        int (*needs_array_test)(Job *j, json_object *lun, struct storaged_error *err);
        /* Tests the array of an empty LUN, and logs the verdict. `nodes` is a list with commas, or NULL for all. */
        int (*test_array)(Job *j, const char *wwid, const char *nodes, struct storaged_error *err);
        /* Refuses to use or remove a LUN that is being tested. */
        int (*check_lun_not_tested)(Job *j, const char *wwid, struct storaged_error *err);
        /* Appends the WWIDs of the LUNs that are being tested. */
        int (*list_tested_luns)(Job *j, StrList *ret, struct storaged_error *err);
        /* May refuse a new fencing mode. */
        int (*check_fencing_mode)(Job *j, const char *mode, struct storaged_error *err);
        /*
         * Runs after a storage has become managed, which means that Proxmox VE asks storaged before it uses a volume.
         * `s` is NULL if the storage was removed meanwhile.
         */
        void (*after_manage)(Job *j, const StorageConfig *s);
        /*
         * Runs before storaged stops managing a storage and hands it back to Proxmox VE's own code. The hook prepares
         * the storage, and may refuse.
         */
        int (*before_unmanage)(Job *j, const char *storage, bool is_forced, struct storaged_error *err);
        /* Returns 1 if the storage has an unfinished drain, 0 if not, or a negative errno. The hook blocks. */
        int (*has_drain)(const Paths *p, const char *storage);
        /* Returns 1 if the node's separation from the cluster is unfinished, 0 if not, or an error. */
        int (*is_being_separated)(Job *j, const char *node, struct storaged_error *err);
        /*
         * Appends the nodes whose separation is unfinished to `unfinished`, and those that have left after the Unix
         * time `since` to `left`.
         */
        int (*find_separations)(Job *j, uint64_t since, StrList *unfinished, StrList *left, struct storaged_error *err);
        /*
         * Cancels the backup of a libvirt guest if it must give way to the change, and waits some seconds for it to let
         * go of the guest. `guest` is a name or a UUID.
         */
        void (*yield_backup)(Job *j, const char *guest, enum guest_change change);
        /* May refuse the start of this node's libvirt guest. The hook must not block. */
        int (*check_guest_start)(const Core *c, const char *uuid, struct storaged_error *err);
        /*
         * Finds the files that a move of a libvirt guest's backup has to copy, and returns their lengths by their
         * names. `from` and `to` are volume ids. Returns -EBADMSG if the backup is too damaged to move.
         */
        int (*measure_guest_backup)(Job *j, const char *from, const char *to, json_object **ret,
                                    struct storaged_error *err);
        /* Copies and verifies those files. After a failure, only a target that the move has adopted may remain. */
        int (*copy_guest_backup)(Job *j, const struct BackupMove *move, struct storaged_error *err);
        /* Frees such a backup after it has moved, with the layers that no other backup needs. */
        int (*free_guest_backup)(Job *j, const char *volid, struct storaged_error *err);
        /* This node's libvirt definitions have changed. `undefined` has the UUIDs of the guests that it has lost. */
        int (*follow_definitions)(Job *j, const StrList *undefined, bool has_guests, struct storaged_error *err);
        /* Tells whether this node's libvirt guest is in a backup that would give way to its migration. */
        bool (*has_yielding_backup)(const Core *c, const char *uuid);
        /* Tells whether this node watches thin disks, and so will extend one that is full. */
        bool (*grows_thin_disks)(const Core *c);
        /* Tells whether this node's HA agent has started. */
        bool (*has_ha_agent)(const Core *c);
} ModuleHooks;
