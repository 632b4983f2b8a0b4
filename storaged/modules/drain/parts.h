/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Declarations that only the files of the module `drain` share. */
#include "core/nodes/node-call.h"
#include "core/storage/limit.h"
#include "modules/drain/drain.h"
#include "modules/drain/plan.h"
#include "modules/move/move.h"

enum drain_state {
        /*
         * The drain has not been recorded yet, or a newer release has recorded an unknown state. That state is
         * preserved in DrainRecord.rest.
         */
        DRAIN_UNRECORDED,
        DRAIN_RUNNING, /* the drain is resumed after a restart */
        DRAIN_STOPPED, /* the drain has failed or was stopped, and is not resumed */
};

/* The request for a drain, stored as a record when the drain begins. The has_* flags say which options were given. */
typedef struct DrainRecord {
        char *storage, *user;
        StrList targets;
        uint64_t parallel; /* the number of moves at a time; 0 means 1 */
        int64_t bwlimit;
        bool is_partial, drops_snapshots;
        bool has_targets, has_bwlimit, has_partial, has_drop_snapshots;
        enum drain_state state;
        char *node, *upid; /* the task that owns the drain; NULL if there is no record */
        char *error;       /* why the drain has stopped */
        bool is_emptied;   /* the storage was found empty; recorded because a disabled storage can't be listed */
        json_object *rest;
} DrainRecord;

typedef struct Drain {
        DrainRecord record;
        const char *storage; /* borrowed from the record */
        bool is_begun;       /* the record exists, so old volumes on the storage come from this drain's moves */
        Limit *limit;
        unsigned n_moved, n_deleted;
        uint64_t moved_bytes, total_bytes;
        struct storaged_error failure; /* the error of the last move that failed */
} Drain;

/* One scan of the guests, shared by all volumes of a plan. Each move scans the guests again. */
typedef struct DrainScan {
        MoveScan here;
        uint64_t round; /* the key under which other nodes cache their scans */
} DrainScan;

/* --- reading and writing a drain's record (record.c); all changes are made under a lock */

/* Reads a request or a stored record. Returns -EBADMSG if the JSON is invalid. */
int drain_record_from_json(json_object *o, DrainRecord *ret);
/* Returns a new reference, or NULL if out of memory. */
json_object *drain_record_to_json(const DrainRecord *record);
/* Frees the members of the record, and zeroes them. */
void drain_record_deinit(DrainRecord *record);
/* Reads the storage's drain record. *ret stays zeroed if there is no record. */
int drain_read(Job *j, const char *storage, DrainRecord *ret, struct storaged_error *err);
/*
 * Makes this task the owner of the drain. Returns -ESRCH if the record no longer belongs to the task `previous`, or if
 * `previous` is NULL and a record exists.
 */
int drain_claim(Job *j, Drain *d, const char *previous, struct storaged_error *err);
/* Returns -ESRCH if the drain was undone, or taken over by another task. */
int drain_check_owner(Job *j, const Drain *d, struct storaged_error *err);
/* Writes the record, or fails like drain_check_owner(). */
int drain_save(Job *j, const Drain *d, struct storaged_error *err);
/* Disables the storage and removes the record, or fails like drain_check_owner(). */
int drain_finish(Job *j, Drain *d, struct storaged_error *err);
/* Enables the storage and removes the record, whoever owns it. */
int drain_reopen(Job *j, const Drain *d, struct storaged_error *err);

/* --- planning where each volume moves (planner.c) */
/* Makes a plan for the volumes that are on the storage now. *ret must be zeroed, and stays zeroed after a failure. */
int drain_plan(Job *j, const Drain *d, DrainPlan *ret, struct storaged_error *err);

/* --- finding files that guests need and that no move would take along (stranded.c) */
/*
 * Finds what guests need from the storage on `node` that no move would take along, and adds each such item to the plan
 * as an obstacle.
 */
int drain_find_stranded(Job *j, const Drain *d, DrainScan *scan, const char *node, const DrainVolumes *listed,
                        DrainPlan *plan, struct storaged_error *err);

/* --- running the planned moves (moves.c) */
/* Tries each move of the plan once. A failed move only sets d->failure. */
int drain_run_moves(Job *j, Drain *d, DrainPlan *plan, struct storaged_error *err);

/* --- node.c: calls to the node of a volume or a task, which may be the local node */

/* Returns true if `node` is another node that is offline, or if the errno `code` means that it did not answer. */
bool drain_is_unreachable(const Core *c, const char *node, int code);
/* Appends the volumes that the storage has on `node` to *ret. */
int drain_list(Job *j, const Drain *d, const char *node, DrainVolumes *ret, struct storaged_error *err);
/* Asks the volume's node whether and how the volume could move to the target. */
int drain_try_move(Job *j, const Drain *d, DrainScan *scan, const DrainVolume *v, const char *target, DrainOffer *ret,
                   struct storaged_error *err);
/* Starts the move's task with the bandwidth limit m->kib, and sets m->upid. */
int drain_start_move(Job *j, const Drain *d, DrainMove *m, struct storaged_error *err);
/* Deletes the old copy of a volume that a finished move has left on the storage. */
int drain_delete_old(Job *j, const Drain *d, const DrainVolume *v, struct storaged_error *err);
/* Reads the status of a task like job_task_status(), but fails at once if the task's node is offline. */
int drain_task_status(Job *j, const NodeTask *task, TaskStatus *status, struct storaged_error *err);
/* Stops a task, and waits until the task has ended or can't be reached. */
void drain_task_stop(Job *j, const NodeTask *task);
