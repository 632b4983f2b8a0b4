/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Moves volumes to another storage, whether their guest runs or not. The whole move runs on this node. */
#include "core/job/background-task.h"
#include "core/volume/settle.h"
#include "modules/guest/inventory.h"
#include "modules/move/image.h"

/* One scan of the guests and overlays, shared by the plans of all volumes of a storage. Initialize it with zeroes. */
typedef struct MoveScan {
        Inventory guests;
        bool is_taken;
        struct storaged_error failure;
} MoveScan;

typedef struct MoveSpec {
        /* A NULL-terminated list of volume ids or paths (file.h). The disks of one running guest switch together. */
        const char *const *volumes;
        MoveImages *images;  /* if set, `volumes` has the paths of these images */
        const char *storage; /* the target storage */
        /* The target format. NULL keeps the source's format if possible, or picks one that keeps the snapshots. */
        const char *format;
        const char *user; /* NULL means root@pam */
        bool has_bwlimit;
        uint64_t bwlimit;    /* KiB/s, 0: unlimited; without has_bwlimit the configured limits apply */
        bool delete_source;  /* if false, the old volume is kept, with the move state "moved" */
        uint32_t vmid;       /* the VMID for the new name if neither the volume nor its guest has one, or 0 */
        bool drop_snapshots; /* move even if snapshots can't go along */
        bool skip_verify;    /* do not read the copy of a stopped volume back */
        /* The result of job_move_scan(), for planning many volumes. If NULL, the guests are scanned now. */
        const Inventory *guests;
        /* A cache key for job_move_dry_run(), or NULL. Requests with the same key share one scan of the guests. */
        const char *round;
        /* For a request without `volumes`: the guest whose disks move, or NULL for all guests. */
        const char *guest;
} MoveSpec;

/* Scans the guests on the first call, and repeats that result on later calls. Deinit s->guests even after an error. */
int job_move_scan(Job *j, const char *storage, MoveScan *s, struct storaged_error *err);
/*
 * Plans whether and how spec->volumes[0] could move, and changes nothing. Fails only if the source can't be read.
 * *ret is an array with a row for spec->storage, or for each storage if spec->storage is NULL:
 *
 *      {"storage", "type", "possible", "code"?, "reason"?, "remedy"?, "node"?, "format"?, "method"?, "size", "needed"?,
 *       "avail"?, "snapshots": {"names", "fate", "reason"?, "referenced"?}, "linked"?}
 *
 * "referenced" means that the guest's configuration has the snapshots, so the old volume can't be deleted.
 */
int job_move_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
/*
 * Moves the volumes within the job's task. *ret is [{"from", "to", "method", "source": "kept" or "deleted", "path",
 * "todo"?}]. A volume that has moved to the target before, and was kept, is only reported. An interrupted move of a
 * volume is recovered first.
 */
int job_move(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
/* Lists the unfinished moves and kept old volumes that this node sees: [{"from", "to"?, "state", "node", "since"}]. */
int job_move_list(Job *j, json_object **ret, struct storaged_error *err);
/* Returns true if a task of this node is moving the volume. A move that is being recovered does not count. */
bool move_is_running(const char *volid);
/* Returns true if a move is about to switch a stopped guest from the file `path` to its copy. */
bool move_is_switching(const char *path);
/*
 * Deletes an old volume that a move has kept. Succeeds if the volume is already gone. Returns -EINVAL if the volume
 * does not have the move state "moved".
 */
int job_move_delete_old(Job *j, const char *volid, struct storaged_error *err);

/* Returns -EACCES unless the user may put a volume on the storage. `name` is the volume's answer from volume_info(). */
int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err);

/*
 * These two serve a request. They call job_move() or job_move_plan(), and also accept a spec without `volumes`. The
 * first one turns the job into a task.
 */
int job_move_as_task(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
int job_move_dry_run(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
/* Removes a volume's move state, so that the volume can be used again. Fails while an online node works on the move. */
int job_move_unmark(Job *j, const char *volid, struct storaged_error *err);
/*
 * The first task recovers this node's moves after a crash or a failed cleanup. The second task recovers the moves of
 * removed nodes.
 */
extern const BackgroundTask move_reconcile_background_task;
/* They settle the moves of lost nodes. */
extern const Settler move_settlers[];
