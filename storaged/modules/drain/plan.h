/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The plan of a drain as data (plan.c), and the decisions that are made from a plan (rules.c). Neither does I/O. */
#include "wire/json-struct.h"

typedef struct DrainVolume {
        char *volid;
        char *node; /* the node that has to move the volume */
        uint64_t size, vmid;
        bool has_size, has_vmid;
        char *template; /* the volume's name if it is a template, otherwise NULL */
        char *base;     /* the template's name if the volume is a linked clone, otherwise NULL */
} DrainVolume;

typedef VEC(DrainVolume) DrainVolumes;

/* The reasons why a volume, or something else that a guest needs, can't move. */
enum drain_cause {
        CAUSE_OTHER, /* any other reason that a move reports; the drain only passes it on */
        CAUSE_BACKING,
        CAUSE_CONTENT,
        CAUSE_ELSEWHERE,
        CAUSE_LINK,
        CAUSE_MOVED,
        CAUSE_MOVING,
        CAUSE_ONLY_COPY,
        CAUSE_REFERENCED,
        CAUSE_SNAPSHOTS,
        CAUSE_SPACE,
        CAUSE_UNLISTED,
        CAUSE_UNREACHABLE,
        CAUSE_UNREADABLE,
        CAUSE_UNSUPPORTED,
        CAUSE_UNUSABLE,
};

typedef struct DrainRefusal {
        enum drain_cause cause;
        char *code; /* the move's name for the cause; NULL if the drain itself has found the cause */
        char *reason, *remedy;
} DrainRefusal;

/* Whether and how one volume could move to one target storage. */
typedef struct DrainOffer {
        char *target;
        bool is_possible;
        DrainRefusal refusal;
        char *used_on; /* for CAUSE_ELSEWHERE: the node that uses the volume */
        char *format, *method;
        uint64_t needed, avail;
        bool has_avail;
        json_object *layers; /* as in a MovePlan */
        struct DrainSnapshots {
                enum { SNAPSHOTS_NONE, SNAPSHOTS_MOVED, SNAPSHOTS_LOST } fate;
                bool are_referenced; /* the guest's configuration refers to snapshots that can't move */
        } snapshots;
        enum { LINK_NONE, LINK_KEPT, LINK_FLATTENED } link;
        /* The planner adds the following members to a node's answer. */
        char *mover;    /* the node that has answered */
        bool is_shared; /* the target is shared, so all nodes use the same free space */
        bool loses_backups;
        char *loses_failover; /* as in a MovePlan; NULL if no HA guest loses a node */
        bool loses_nodes;     /* fewer nodes can use the volume on the target */
} DrainOffer;

typedef VEC(DrainOffer) DrainOffers;

typedef struct DrainMove {
        DrainVolume volume;
        char *target, *format, *method;
        bool loses_snapshots, loses_nodes, loses_failover, loses_backups;
        /* The following members are not in the API's answer. */
        uint64_t needed; /* bytes needed on the target */
        enum { DRAIN_MOVE_WAITING, DRAIN_MOVE_RUNNING, DRAIN_MOVE_DONE, DRAIN_MOVE_FAILED } state;
        char *upid;
        uint64_t kib;  /* the move's bandwidth limit in KiB/s */
        uint64_t done; /* bytes copied so far, while the move runs */
} DrainMove;

typedef struct DrainObstacle {
        /*
         * The volume that can't move. If it has no volid, the obstacle concerns something else that `guest` needs, or
         * all volumes of the node.
         */
        DrainVolume volume;
        char *guest;
        DrainRefusal refusal;
} DrainObstacle;

typedef struct DrainPlan {
        /* All nodes and volumes were checked. Only then does an empty plan mean an empty storage. */
        bool is_complete;
        VEC(DrainObstacle) blocked;
        VEC(DrainMove) moves; /* in the order in which the moves start */
        DrainVolumes old;     /* volumes that have moved, and are to be deleted */
        /*
         * These objects summarize the lists above while the plan is made, so that a new entry need not be compared with
         * all others. Each is NULL while it is empty.
         */
        json_object *needed; /* the bytes that the moves need, under "TARGET" and under "TARGET/NODE" */
        json_object
                *layers; /* the keys are "PLACE/FILE" for each layer of a backup that moves, with a PLACE of `needed` */
        json_object *template_targets; /* the target storage of each template that moves */
        json_object *reasons;          /* the keys are the reasons of the obstacles */
} DrainPlan;

/* --- building, converting and freeing plans (plan.c); each deinit function leaves its argument zeroed */

void drain_plan_deinit(DrainPlan *plan);
void drain_volumes_deinit(DrainVolumes *volumes);
void drain_offers_deinit(DrainOffers *offers);
void drain_offer_deinit(DrainOffer *offer);

/* Overwrites the refusal with a cause that the drain itself has found. */
void drain_refusal_set(DrainRefusal *refusal, enum drain_cause cause, const char *reason, const char *remedy);
/* Adds a blocked volume to the plan, which takes ownership of the members of `volume`. `guest` may be NULL. */
void drain_plan_block(DrainPlan *plan, DrainVolume *volume, const char *guest, enum drain_cause cause,
                      const char *reason, const char *remedy);
/* Adds an obstacle to the plan that concerns a node or a guest, and no particular volume. */
void drain_plan_block_node(DrainPlan *plan, const char *node, const char *guest, enum drain_cause cause,
                           const char *reason, const char *remedy);

/* Reads a row of job_move_plan(), which may come from another node. Returns -EBADMSG if the row is invalid. */
int drain_offer_from_json(json_object *row, DrainOffer *ret);
/* Adds "blocked", "moves" and "old" to the API's answer. Returns 0 or -ENOMEM. */
int drain_plan_write(const DrainPlan *plan, json_object *answer);

/* --- deciding the targets and the order of moves, and when to give up (rules.c) */

/* Sorts templates before their clones, and then large volumes first, so that they find the most free space. */
void drain_sort(DrainVolumes *volumes);
/*
 * Adds the volume to the plan: as a move to the best of the targets in `offers`, as an old copy of a moved volume, or
 * as blocked. A symbolic link is left out. If `is_begun` is set, old copies come from this drain's own moves, and may
 * be deleted. The plan takes ownership of strings in `volume` and `offers`. Returns 0.
 */
int drain_place(DrainPlan *plan, DrainVolume *volume, DrainOffers *offers, bool is_begun);

/* Returns true if the storage was found empty. */
bool drain_plan_is_empty(const DrainPlan *plan);
/* Returns the first obstacle with the given cause, or NULL. */
const DrainObstacle *drain_find_obstacle(const DrainPlan *plan, enum drain_cause cause);
/* Returns an obstacle that ends without a decision of the administrator, or NULL. */
const DrainObstacle *drain_find_transient_obstacle(const DrainPlan *plan);
/* Returns true unless the old volume is a template that still has a clone on the storage. */
bool drain_may_delete(const DrainPlan *plan, const DrainVolume *old);
/*
 * Returns true if the move may start now. A linked clone waits for its template, because it would otherwise become a
 * full copy. A guest has only one move at a time, and so have its backups, which may share layers.
 */
bool drain_may_start(const DrainPlan *plan, const DrainMove *move);
/*
 * Returns one move's share of `rate` (bytes per second) in KiB/s, or 0 for no limit. `n_left` counts the moves that
 * have not ended.
 */
uint64_t drain_share_rate(uint64_t rate, size_t n_left, size_t parallel);

enum drain_round {
        ROUND_ADVANCED, /* a volume has moved or was deleted */
        ROUND_HELD_UP,  /* the moves were blocked by a problem that ends by itself */
        ROUND_NO_PROGRESS,
};

/* Counts how often in a row the drain has planned and tried its moves without progress. Initialize it with zeroes. */
typedef struct DrainBackoff {
        unsigned n_without_progress, n_held_up;
} DrainBackoff;

/*
 * Records the outcome of one round of planning and moving. Returns the seconds until the next round, or -1 if the drain
 * should give up.
 */
int drain_next_pause(DrainBackoff *p, enum drain_round round);
