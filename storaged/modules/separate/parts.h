/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Declares the internal functions of the module `separate`, grouped by file.
 *
 * A step (step_fn) gets the Separation as its argument; steps.c says what each step is for. A step must be idempotent,
 * because it is called again after a crash. Its undo function must cope with a step that ran only in part.
 *
 * A work function (work_fn) runs a part of a step at the request of another node, and gets the JSON of that request.
 */
#include "core/config/traits.h"
#include "core/nodes/node-call.h"
#include "modules/guest/inventory.h"
#include "modules/separate/state.h"
#include "wire/guest.h"

typedef int step_fn(Job *j, void *separation, struct storaged_error *err);
typedef int work_fn(Job *j, void *args, json_object **ret, struct storaged_error *err);

/* --- separate.c: running commands, and asking other nodes for their part of a step */

enum separate_work {
        WORK_READY, /* fails unless the node can control its services */
        /*
         * Replies with the node's part of the plan. Takes the target storage's {"storage", "definition"}, or nothing.
         */
        WORK_SCAN,
        WORK_KEEP, /* Stores the given journal as the node's copy. Without a journal, removes that copy. */
        /* Tests the node's access to a storage. Takes {"storage", "mark", "name"}, and replies with a SeparateProbe. */
        WORK_PROBE,
        WORK_MEDIA,      /* {"from", "to"}: makes the guests use the copy of a file */
        WORK_ATTRIBUTES, /* {"from", "to"}: gives the copy the mode of the original */
        WORK_DELETE,     /* {"from"}: deletes a volume that has moved */
        WORK_DEACTIVATE, /* takes a SeparateStorage, and deactivates that storage */
        WORK_LEAVE,      /* takes the committed journal, and makes the node leave */
        WORK_REJOINED,   /* fails unless the node has rejoined */
        WORK_RETURN,     /* {"from", "storage"}: answers with {"reason"} if that volume could not move there */
};

/* Asks `node`, which may be any node, to run `work`. `args` and `ret` may be NULL. */
int ask_work(Job *j, const char *node, enum separate_work work, json_object *args, json_object **ret,
             struct storaged_error *err);
void separate_request_deinit(SeparateRequest *request);

/*
 * --- journal.c. The journal is in the cluster directory. The leaving node has a copy, because it loses that directory.
 */

typedef VEC(Separation) Separations;

/* Frees a list. */
void separations_deinit(Separations *list);
/* Loads the journal of the node's separation. Fails with -ENOENT if there is none. */
int journal_load(Job *j, const char *node, Separation *ret, struct storaged_error *err);
/* Appends all journals. One that is damaged is an error. */
int journal_list(Job *j, Separations *ret, struct storaged_error *err);
/* Loads this node's own copy of the journal, without waiting. Fails with -ENOENT if there is none. */
int journal_load_copy(const Core *c, Separation *ret, struct storaged_error *err);
/* Writes only this node's copy. */
int journal_store_copy(Job *j, const Separation *s, struct storaged_error *err);
/* Sends the journal to the node: WORK_KEEP or WORK_LEAVE. */
int journal_send(Job *j, const Separation *s, enum separate_work work, struct storaged_error *err);
/* Removes the journal in the cluster directory. */
int journal_remove(Job *j, const char *node, struct storaged_error *err);
/*
 * Saves the separation's journal now. A step calls this after it has noted what its undo needs, and before it makes its
 * change.
 */
int separation_save(Job *j, Separation *s, struct storaged_error *err);
/* Appends a line to the task's log and to the log in the journal. */
void separation_log(const Job *j, Separation *s, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Says in one sentence what the running step has found. Returns 0. */
int separation_found(Separation *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
work_fn keep_work;

/* --- steps.c: running the steps of a command */

/*
 * Runs those steps of the command `phase` that belong to this side (the cluster or the leaving node), and records the
 * command's result in the separation's journal.
 */
int separation_run(Job *j, Separation *s, enum separate_phase phase, struct storaged_error *err);

/* --- plan.c: planning a separation. The caller frees *ret, also after a failure. */

/* Makes the complete plan of a separation, which includes probing the target storage. */
int plan_separation(Job *j, const SeparateRequest *request, SeparatePlan *ret, struct storaged_error *err);
/*
 * Makes the plan without probing the target storage. `target` is NULL once the disks have moved; the plan then checks
 * that their copies can be opened.
 */
int plan_scan(Job *j, const char *node, const StorageConfig *target, SeparatePlan *ret, struct storaged_error *err);
work_fn ready_work;

/* --- scan.c: the node's guests, and what they need from shared storages */

/*
 * Returns true if the volume leaves the cluster with the guest, because it is one of the guest's own volumes or
 * snippets.
 */
bool scan_guest_has(const Guest *g, const char *volid);
work_fn scan_work;

/* --- reach.c: finding the files that the node's guests would lose */

/*
 * Adds a blocker for each file that a guest would lose when the node is cut off from the cluster's storages, unless the
 * plan moves or copies that file.
 */
int reach_check(Job *j, const Inventory *guests, SeparatePlan *plan, struct storaged_error *err);

/* --- target.c: checking and defining the leaving node's dedicated storage */

/* Parses storage.cfg as it would be with the target. The caller frees *ret, also after a failure. */
int target_preview(const Core *c, const SeparateRequest *request, Config **ret, struct storaged_error *err);
/* Adds the target's type, its free space and what is wrong with it to the plan. */
int target_plan(Job *j, const SeparateRequest *request, SeparatePlan *plan, struct storaged_error *err);
step_fn target_define, target_undefine;

/* --- volumes.c: moving volumes to the dedicated storage, and back */

step_fn volumes_move, volumes_return, volumes_check_moved, volumes_delete_old;
/* Finds a volume's path on this node. The caller frees *ret. */
int volumes_find_path(Job *j, const char *volid, char **ret, struct storaged_error *err);
/* Adds a blocker for each of this node's guests that needs a moved volume and could not open it. */
int volumes_check_copies(Job *j, const Inventory *guests, SeparatePlan *plan, struct storaged_error *err);
/* Refuses an abort that could not bring the disks back. */
int volumes_check_return(Job *j, const Separation *s, struct storaged_error *err);
work_fn attributes_work, media_work, delete_work, return_work;

/* --- sides.c: deciding whether a storage belongs to the leaving node or to the cluster */

/* Whether the storage is restricted to the node, and leaves with it. */
bool side_is_node(const StorageConfig *s, const char *node);
/* Whether the storage is shared, and stays with the cluster. */
bool side_is_cluster(const StorageConfig *s, const char *node);
/* Whether the storage's `nodes` allow the node. */
bool side_lists(const StorageConfig *s, const char *node);
/* Returns true if a probe can test whether a node has access to the storage. Returns false for NULL. */
bool side_is_provable(const StorageConfig *s);
bool side_has_sessions(const Job *j, const SeparateStorage *row);
int side_set_listed(Job *j, const Separation *s, const char *id, bool is_listed, struct storaged_error *err);
/* Waits until the node knows that it may use the storage: it reads our change of storage.cfg a moment later. */
int side_wait_listed(Job *j, const char *node, const char *id, struct storaged_error *err);
/* Lists the members, except `node`, that may use the storage. If `s` is NULL, lists all members except `node`. */
int side_get_others(const Core *c, const StorageConfig *s, const char *node, StrList *ret, struct storaged_error *err);
/* Rereads storage.cfg, and appends each wanted storage (is_wanted NULL: all) that `rows` lacks. */
int side_collect(Job *j, bool (*is_wanted)(const StorageConfig *s, const char *node), const char *node,
                 SeparateStorages *rows, struct storaged_error *err);
/* Removes the storage's definition from storage.cfg. */
int side_remove_storage(Job *j, const char *id, struct storaged_error *err);
step_fn sides_split, sides_join, sides_clean;

/* --- luns.c: the LUNs of a storage's volume group, on one node */

/*
 * Sets row->wwids to the LUNs of the storage's volume group, if it has one. `is_own` says that the group belongs to
 * `node`, and not to the other nodes.
 */
int luns_note(Job *j, const char *node, bool is_own, SeparateStorage *row, struct storaged_error *err);
/* Removes the multipath maps and devices of the storage's LUNs from the node. */
int luns_release(Job *j, const char *node, const SeparateStorage *row, struct storaged_error *err);
/* Scans the SAN, and returns how many of the storage's LUNs the node sees. */
int luns_rescan(Job *j, const char *node, const SeparateStorage *row, struct storaged_error *err);
/* Assembles the maps of the storage's LUNs after a scan, and waits for them. */
int luns_restore(Job *j, const char *node, const SeparateStorage *row, struct storaged_error *err);
/* Starts or stops the group's locks, if it has any. Returns whether the node sees the group. */
int luns_switch_locks(Job *j, const char *node, const SeparateStorage *row, bool is_on, struct storaged_error *err);
/*
 * Creates the volume group on the LUN if `is_wanted` is set, and otherwise destroys it. Does nothing if that is already
 * done.
 */
int luns_set_group(Job *j, const char *node, const char *wwid, const char *vg, bool is_wanted,
                   struct storaged_error *err);

/* --- detach.c: ending and restoring the node's access to shared storages */

step_fn detach_release, detach_attach, detach_cut_off, detach_let_in;
work_fn deactivate_work;

/* --- verify.c: testing which nodes can access each storage */

/*
 * Has a node try a storage. `mark` is what to do with the probe file `name` (may be NULL): "none", "write", "look" or
 * "remove". A failure of the storage is reported in *ret.
 */
int probe_storage(Job *j, const char *node, const char *storage, const char *mark, const char *name, SeparateProbe *ret,
                  struct storaged_error *err);
step_fn verify_own, verify_all;
work_fn probe_work;

/* --- reservations.c: releasing the LUN reservations against the node that has left */

/*
 * Releases the reservations of the LUNs that, according to the last verification, the array no longer maps to the
 * departed node. A failure is only logged.
 */
void reservations_release_unmapped(Job *j, Separation *s);
/* Appends the storages whose LUNs are still reserved against the node. */
int reservations_list(Job *j, const char *node, StrList *ret, struct storaged_error *err);

/* --- leave.c: leaving and rejoining the cluster */

/* Withdraws the order to leave if the node has rejoined. Runs on a node that stays in the cluster. */
void rejoin_notice(Job *j, Separation *s);
step_fn leave_order;
work_fn leave_work, rejoin_work;
