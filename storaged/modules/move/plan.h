/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether and how a volume can move to a storage. A move and its dry run use the same plan. */
#include "core/config/config.h"
#include "modules/move/move.h"
#include "modules/move/source.h"
#include "wire/json-struct.h"

#define MIRROR_GENTLE_BUFFER_BYTES (2u << 20)

enum move_obstacle {
        OBSTACLE_NONE,
        OBSTACLE_CHANGED, /* it has moved before, and was written since */
        OBSTACLE_MOVED,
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
        METHOD_COPY,   /* nobody writes to it */
        METHOD_MIRROR, /* its guest runs */
};

enum snapshot_fate { SNAPSHOTS_NONE, SNAPSHOTS_MOVED, SNAPSHOTS_LOST };
enum clone_fate { CLONE_NONE, CLONE_KEPT, CLONE_FLATTENED };

typedef struct SnapshotPlan {
        enum snapshot_fate fate;
        char *loss;         /* why they can't go along, or NULL */
        bool is_referenced; /* they are lost, and the guest's configuration has them */
        StrList names;
} SnapshotPlan;

/* Zeroed is empty. */
typedef struct MovePlan {
        char *storage, *type; /* of the target */
        bool is_possible;     /* there is no obstacle */
        enum move_obstacle obstacle;
        char *reason, *remedy;
        char *node; /* where it can be moved instead, or NULL */
        enum move_method method;
        char *format;
        char *stream; /* the format of a stream that carries it as it is; NULL: it is copied by blocks */
        enum clone_fate clone;
        SnapshotPlan snapshots;
        bool loses_backups; /* the tools that back its guest up may skip it there */
        bool ends_bitmaps;
        uint64_t size, needed, avail;

        /* in memory */
        uint64_t thin_step; /* 0: the copy is not a thin disk */
        uint64_t thin_data; /* what its image is known to get */
} MovePlan;

/* A storage that it might move to. The texts are borrowed. */
typedef struct PlanTarget {
        const char *id, *type;
        const StorageConfig *config;
        const char *unusable;  /* why it can't be used now, or NULL. Then there may be no config */
        const char *forbidden; /* the privilege that the user lacks, or NULL */
        const char *inactive;  /* why it is not active; NULL if it is, or was never tried */
        bool is_active;
        uint64_t avail;
} PlanTarget;

/* All that a plan depends on. */
typedef struct PlanFacts {
        const MoveSpec *spec;
        const char *here; /* this node */
        const Source *source;
        const StorageConfig *from;
        PlanTarget to;
} PlanFacts;

/* Their names in the API and in journals. */
extern const char *const move_methods[];
/* A row of job_move_plan(). */
extern const JsonField plan_fields[];

/* Frees its texts. */
void plan_deinit(MovePlan *p);
/* Pure. 0, also if there is an obstacle, or -ENOMEM. Deinit *ret in both cases. */
int plan_decide(const PlanFacts *facts, MovePlan *ret);
/* Collects the facts about spec->storage, and decides. Deinit *ret also after an error. */
int plan_make(Job *j, const MoveSpec *spec, const Source *source, MovePlan *ret, struct storaged_error *err);
/* For a storage that this node does not have yet, so its state and its free space are not checked. It does not wait. */
int plan_preview(Job *j, const Source *source, const StorageConfig *to, MovePlan *ret, struct storaged_error *err);
