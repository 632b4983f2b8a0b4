/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether and how a volume can move to a storage. A move and its dry run use the same plan. */
#include "core/config/config.h"
#include "modules/move/move.h"
#include "modules/move/source.h"
#include "wire/json-struct.h"

#define MIRROR_GENTLE_BUFFER_BYTES (2u << 20)

enum move_obstacle {
        OBSTACLE_NONE,
        OBSTACLE_CHANGED, /* an earlier move has left the volume behind, and it was written to since */
        OBSTACLE_MOVED,
        OBSTACLE_ONLY_COPY, /* an earlier move has left the volume behind, and its copy is not known to exist */
        OBSTACLE_MOVING,
        OBSTACLE_LINK,
        OBSTACLE_BACKING,
        OBSTACLE_SAME_STORAGE,
        OBSTACLE_SAME_PLACE,
        OBSTACLE_UNUSABLE,
        OBSTACLE_CONTENT,
        OBSTACLE_UNSUPPORTED,
        OBSTACLE_FORBIDDEN,
        OBSTACLE_FORMAT,
        OBSTACLE_ELSEWHERE,
        OBSTACLE_IN_USE,
        OBSTACLE_SPACE,
        OBSTACLE_SNAPSHOTS,
        OBSTACLE_EXISTS,
};

enum move_method {
        METHOD_COPY,   /* nobody writes to the volume */
        METHOD_MIRROR, /* the volume's guest is running */
};

enum snapshot_fate { SNAPSHOTS_NONE, SNAPSHOTS_MOVED, SNAPSHOTS_LOST };
enum failover_fate { FAILOVER_KEPT, FAILOVER_RESTRICTED, FAILOVER_LOST };
enum clone_fate { CLONE_NONE, CLONE_KEPT, CLONE_FLATTENED };

typedef struct SnapshotPlan {
        enum snapshot_fate fate;
        char *loss;         /* why the snapshots can't move with the volume, or NULL */
        bool is_referenced; /* the snapshots would be lost, but the guest's configuration refers to them */
        StrList names;
} SnapshotPlan;

/* The plan for moving one volume to one storage. A zeroed plan is empty. */
typedef struct MovePlan {
        char *storage, *type; /* the id and type of the target storage */
        bool is_possible;     /* there is no obstacle */
        enum move_obstacle obstacle;
        char *reason, *remedy;
        char *node; /* the node that can move the volume instead of this node, or NULL */
        enum move_method method;
        char *format;
        char *stream; /* the format of a stream that carries the whole volume; NULL to copy block by block */
        enum clone_fate clone;
        SnapshotPlan snapshots;
        bool loses_backups; /* backup tools may skip the disk on the target */
        bool ends_bitmaps;
        bool is_local;                     /* the target is not shared */
        bool loses_nodes;                  /* fewer nodes can use the volume on the target */
        enum failover_fate loses_failover; /* what the move means for an HA guest */
        bool has_lasting_lock;             /* the failover ends because the target keeps a dead node's lock */
        uint64_t size, needed, avail;
        json_object *layers; /* of a guest's backup: the bytes in `needed` that other backups may need, too, by file */

        /* The following members exist only in memory. */
        uint64_t thin_step; /* the bytes by which a thin target grows; 0 if the target is not a thin disk */
        uint64_t thin_data; /* the bytes that the image of a thin target is known to need */
} MovePlan;

/* A storage that a volume might move to. The strings are borrowed. */
typedef struct PlanTarget {
        const char *id, *type;
        const StorageConfig *config;
        const char *unusable;  /* why the storage can't be used now, or NULL; if set, `config` may be NULL */
        const char *forbidden; /* the privilege that the user lacks, or NULL */
        const char *inactive;  /* why the storage is not active; NULL if it is active or was never tried */
        bool is_active;
        uint64_t avail, total;
} PlanTarget;

/* All that a plan depends on. */
typedef struct PlanFacts {
        const MoveSpec *spec;
        const char *here; /* this node */
        const Source *source;
        const StorageConfig *from;
        PlanTarget to;
} PlanFacts;

/* The names of enum move_method in the API and in journals. */
extern const char *const move_methods[];
/* The JSON fields of a MovePlan, as in a row of job_move_plan(). */
extern const JsonField plan_fields[];

/* Frees the strings of the plan. */
void plan_deinit(MovePlan *p);
/* Makes a plan from the facts, without I/O. Returns 0, even if the plan has an obstacle. The caller deinits *ret. */
int plan_decide(const PlanFacts *facts, MovePlan *ret);
/* Collects the facts about spec->storage, and makes the plan. Deinit *ret even after an error. */
int plan_make(Job *j, const MoveSpec *spec, const Source *source, MovePlan *ret, struct storaged_error *err);
/*
 * Plans a move to a storage that this node does not have yet, so the storage's state and free space are not checked.
 * Does not wait.
 */
int plan_preview(Job *j, const Source *source, const StorageConfig *to, MovePlan *ret, struct storaged_error *err);
