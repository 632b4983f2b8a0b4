/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by the files of this room. */
#include "core/nodes/node-call.h"
#include "core/storage/limit.h"
#include "modules/drain/drain.h"
#include "modules/drain/plan.h"
#include "modules/move/move.h"

enum drain_state {
        DRAIN_UNRECORDED, /* only a request so far; or a state of a newer release, which stays in `rest` */
        DRAIN_RUNNING,    /* resumed after a restart */
        DRAIN_STOPPED,    /* failed, or was stopped; not resumed */
};

/* A request, and once the drain has begun its record. The has_* flags say which options were given. */
typedef struct DrainRecord {
        char *storage, *user;
        StrList targets;
        uint64_t parallel; /* 0: one move at a time */
        int64_t bwlimit;
        bool is_partial, drops_snapshots;
        bool has_targets, has_bwlimit, has_partial, has_drop_snapshots;
        enum drain_state state;
        char *node, *upid; /* of the task that owns it; NULL: there is no record */
        char *error;       /* why it has stopped */
        bool is_emptied;   /* a disabled storage can't be listed, so only this says that it was found empty */
        json_object *rest;
} DrainRecord;

typedef struct Drain {
        DrainRecord record;
        const char *storage; /* borrowed from the record */
        bool is_begun;       /* the record exists, so kept old volumes are the drain's own */
        Limit *limit;
        unsigned n_moved, n_deleted;
        uint64_t moved_bytes, total_bytes;
        struct storaged_error failure; /* of the last move that failed */
} Drain;

/* One look at the guests, for all volumes of a plan. Each move looks again. */
typedef struct DrainScan {
        MoveScan here;
        uint64_t round; /* other nodes keep theirs under this number */
} DrainScan;

/* --- record.c: all changes are made under a lock */

/* From a request or a stored record; -EBADMSG. */
int drain_record_from_json(json_object *o, DrainRecord *ret);
/* New reference; NULL: out of memory. */
json_object *drain_record_to_json(const DrainRecord *record);
/* Frees the members, and leaves zeroes. */
void drain_record_deinit(DrainRecord *record);
/* *ret stays zero if there is none. */
int drain_read(Job *j, const char *storage, DrainRecord *ret, struct storaged_error *err);
/* Makes this task the owner. -ESRCH: the record no longer belongs to the task `previous` (NULL: now there is one). */
int drain_claim(Job *j, Drain *d, const char *previous, struct storaged_error *err);
/* -ESRCH if the drain was undone or taken over. */
int drain_check_owner(Job *j, const Drain *d, struct storaged_error *err);
/* Writes the record, or fails like drain_check_owner(). */
int drain_save(Job *j, const Drain *d, struct storaged_error *err);
/* Disables the storage and removes the record, or fails like drain_check_owner(). */
int drain_finish(Job *j, Drain *d, struct storaged_error *err);
/* Enables the storage and removes the record, whoever owns it. */
int drain_reopen(Job *j, const Drain *d, struct storaged_error *err);

/* --- planner.c: plans for what is on the storage now. *ret is zero before, and stays so after a failure. */
int drain_plan(Job *j, const Drain *d, DrainPlan *ret, struct storaged_error *err);

/* --- stranded.c: blocks the plan with what guests need from the storage on that node, and no move would take */
int drain_find_stranded(Job *j, const Drain *d, DrainScan *survey, const char *node, const DrainVolumes *listed,
                        DrainPlan *plan, struct storaged_error *err);

/* --- moves.c: tries each move once. One that fails only sets d->failure. */
int drain_run_moves(Job *j, Drain *d, DrainPlan *plan, struct storaged_error *err);

/* --- node.c: calls to the node of a volume or a task, which may be this one */

/* Whether the error means that a node did not answer. */
bool drain_is_unreachable(const Core *c, const char *node, int code);
/* Appends the storage's volumes on that node. */
int drain_list(Job *j, const Drain *d, const char *node, DrainVolumes *ret, struct storaged_error *err);
/* Asks the volume's node whether it could move it to the target. */
int drain_try_move(Job *j, const Drain *d, DrainScan *survey, const DrainVolume *v, const char *target, DrainOffer *ret,
                   struct storaged_error *err);
/* Starts it with the limit m->kib, and sets m->upid. */
int drain_start_move(Job *j, const Drain *d, DrainMove *m, struct storaged_error *err);
/* Deletes a volume that a move has kept. */
int drain_delete_old(Job *j, const Drain *d, const DrainVolume *v, struct storaged_error *err);
/* As job_task_status(). */
int drain_task_status(Job *j, const NodeTask *task, TaskStatus *status, struct storaged_error *err);
/* Stops it, and waits until it has ended or can't be reached. */
void drain_task_stop(Job *j, const NodeTask *task);
