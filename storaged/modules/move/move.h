/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Moving volumes to another storage, whether their guest runs or not. All of it runs on this node. */
#include "core/job/background-task.h"
#include "modules/guest/inventory.h"

/* One look at the guests and overlays for the plans of all volumes of a storage. Zeroed: not taken yet. */
typedef struct MoveScan {
        Inventory guests;
        bool is_taken;
        struct storaged_error failure;
} MoveScan;

typedef struct MoveSpec {
        const char *const *volumes; /* ids or paths (file.h), NULL ends. Disks of one running guest switch together. */
        const char *storage;        /* the target */
        const char *format;         /* NULL: the source's if the target has it, else one that keeps its snapshots */
        const char *user;           /* NULL: root@pam */
        bool has_bwlimit;
        uint64_t bwlimit;    /* KiB/s, 0: unlimited; without has_bwlimit the configured limits apply */
        bool delete_source;  /* else the old volume is kept, and marked */
        uint32_t vmid;       /* for the new name, if neither the volume nor its guest has one; or 0 */
        bool drop_snapshots; /* move even if snapshots can't go along */
        bool skip_verify;    /* do not read the copy of a stopped volume back */
        /* For the plans of many volumes: from job_move_scan(). NULL: the guests are asked now. */
        const Inventory *guests;
        const char *round; /* of move_plan(): requests with the same text share a survey; or NULL */
        const char
                *guest; /* of move_begin() and move_plan() without volumes: all its disks; NULL: those of all guests */
} MoveSpec;

/* Takes it unless that was done or has failed before. Deinit its inventory also after an error. */
int job_move_scan(Job *j, const char *storage, MoveScan *s, struct storaged_error *err);
/*
 * Whether and how volumes[0] could move; changes nothing. An array with a row for spec->storage, or for each storage if
 * that is NULL: {"storage", "type", "possible", "code"?, "reason"?, "remedy"?, "node"?, "format"?, "method"?, "size",
 * "needed"?, "avail"?, "snapshots": {"names", "fate", "reason"?, "referenced"?: the guest's configuration has them, so
 * the old volume can't be deleted}, "linked"?}. Fails only if the source can't be read.
 */
int job_move_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
/*
 * Moves them within the job's task: [{"from", "to", "method", "source": "kept" or "deleted", "path", "todo"?}]. A
 * volume that has moved to that storage before, and was kept, is only reported. An interrupted move of it is settled
 * first.
 */
int job_move(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
/* Unfinished moves and kept old volumes, as this node sees them: [{"from", "to"?, "state", "node", "since"}]. */
int job_move_list(Job *j, json_object **ret, struct storaged_error *err);
/* Whether a task of this node is moving the volume, rather than a recovery. */
bool move_is_running(const char *volid);
/* Whether a move is about to give a stopped guest the copy of that file. */
bool move_is_switching(const char *path);
/* Deletes an old volume that a move has kept. 0 also if it is gone; -EINVAL: it exists, and is not marked. */
int job_move_delete_old(Job *j, const char *volid, struct storaged_error *err);

/* -EACCES unless the user may put that volume on the storage. `name`: from volume_info(). */
int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err);

/* The same as jobs of their own; move_begin() replies with a UPID. */
void move_begin(Core *c, const MoveSpec *spec, reply_fn fn, void *userdata);
void move_plan(Core *c, const MoveSpec *spec, reply_fn fn, void *userdata);
void move_list(Core *c, reply_fn fn, void *userdata);
/* Makes a marked volume usable again; refused while a node that is online still works on its move. */
void move_unmark(Core *c, const char *volid, reply_fn fn, void *userdata);
/* Settles the moves that a crash of this node has interrupted, and those that could not be settled at once. */
extern const BackgroundTask move_reconcile_background_task, move_lost_background_task;
