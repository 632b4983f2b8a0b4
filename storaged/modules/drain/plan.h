/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The plan of a drain as data (plan.c), and the decisions that are made from it (rules.c). All of this is pure. */
#include "wire/json-struct.h"

typedef struct DrainVolume {
        char *volid;
        char *node; /* that has to move it */
        uint64_t size, vmid;
        bool has_size, has_vmid;
        char *template; /* its name, if it is a template */
        char *base;     /* the name of its template, if it is a linked clone */
} DrainVolume;

typedef VEC(DrainVolume) DrainVolumes;

/* Why something can't move. */
enum drain_cause {
        CAUSE_OTHER, /* a move's reason that the drain only passes on */
        CAUSE_BACKING,
        CAUSE_CONTENT,
        CAUSE_ELSEWHERE,
        CAUSE_LINK,
        CAUSE_MOVED,
        CAUSE_MOVING,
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
        char *code; /* as a move has named the cause; NULL: the drain has found it */
        char *reason, *remedy;
} DrainRefusal;

/* What one target can do for one volume. */
typedef struct DrainOffer {
        char *target;
        bool is_possible;
        DrainRefusal refusal;
        char *used_on; /* for CAUSE_ELSEWHERE: the node that uses the volume */
        char *format, *method;
        uint64_t needed, avail;
        bool has_avail;
        struct DrainSnapshots {
                enum { SNAPSHOTS_NONE, SNAPSHOTS_MOVED, SNAPSHOTS_LOST } fate;
                bool are_referenced; /* the guest's configuration has them, and they can't go along */
        } snapshots;
        enum { LINK_NONE, LINK_KEPT, LINK_FLATTENED } link;
        /* These are not in a node's answer. */
        char *mover;    /* the node that has answered */
        bool is_shared; /* all nodes draw on the same space */
        bool loses_backups;
        bool loses_nodes; /* fewer nodes can use the volume there */
} DrainOffer;

typedef VEC(DrainOffer) DrainOffers;

typedef struct DrainMove {
        DrainVolume volume;
        char *target, *format, *method;
        bool loses_snapshots, loses_nodes, loses_backups;
        /* These are not in the API's answer. */
        uint64_t needed; /* on the target */
        enum { DRAIN_MOVE_WAITING, DRAIN_MOVE_RUNNING, DRAIN_MOVE_DONE, DRAIN_MOVE_FAILED } state;
        char *upid;
        uint64_t kib;  /* its bandwidth limit */
        uint64_t done; /* bytes, while it runs */
} DrainMove;

typedef struct DrainObstacle {
        DrainVolume volume; /* without a volid: something else that `guest` needs, or all volumes of the node */
        char *guest;
        DrainRefusal refusal;
} DrainObstacle;

typedef struct DrainPlan {
        bool is_complete; /* all nodes and volumes were looked at; only then does an empty plan mean an empty storage */
        VEC(DrainObstacle) blocked;
        VEC(DrainMove) moves; /* in their order */
        DrainVolumes old;     /* have moved, and are to be deleted */
} DrainPlan;

/* --- plan.c. Each deinit leaves zeroes; the others return 0 or -ENOMEM unless they say more. */

void drain_plan_deinit(DrainPlan *plan);
void drain_volumes_deinit(DrainVolumes *volumes);
void drain_offers_deinit(DrainOffers *offers);
void drain_offer_deinit(DrainOffer *offer);

/* Replaces the text in *field with a copy of `text`, which may be NULL. */
int drain_set_text(char **field, const char *text);
/* Replaces the refusal with one of the drain's own. */
int drain_refusal_set(DrainRefusal *refusal, enum drain_cause cause, const char *reason, const char *remedy);
/* Takes `volume`. `guest` may be NULL. */
int drain_plan_block(DrainPlan *plan, DrainVolume *volume, const char *guest, enum drain_cause cause,
                     const char *reason, const char *remedy);
/* The same for something that is no volume. */
int drain_plan_block_node(DrainPlan *plan, const char *node, const char *guest, enum drain_cause cause,
                          const char *reason, const char *remedy);

/* From a row of job_move_plan(), which may be another node's; -EBADMSG. */
int drain_offer_from_json(json_object *row, DrainOffer *ret);
/* Adds "blocked", "moves" and "old" to the API's answer. */
int drain_plan_write(const DrainPlan *plan, json_object *answer);

/* --- rules.c */

/* Templates come before their clones. Then the largest come first, while there is most room. */
void drain_sort(DrainVolumes *volumes);
/*
 * Adds the volume to the plan: as a move to the best offer, as old, or as blocked; a symbolic link is left out. Takes
 * what it needs from the volume and the offers. is_begun: kept old volumes are the drain's own. 0 or -ENOMEM.
 */
int drain_place(DrainPlan *plan, DrainVolume *volume, DrainOffers *offers, bool is_begun);

/* Whether the storage was found empty. */
bool drain_plan_is_empty(const DrainPlan *plan);
/* The first obstacle with that cause, or NULL. */
const DrainObstacle *drain_find_obstacle(const DrainPlan *plan, enum drain_cause cause);
/* An obstacle that ends without a decision of the administrator, or NULL. */
const DrainObstacle *drain_find_passing_obstacle(const DrainPlan *plan);
/* An old template stays while a clone of it is on the storage. */
bool drain_may_delete(const DrainPlan *plan, const DrainVolume *old);
/* A clone follows its template, or it would become a full copy. A guest has one move at a time. */
bool drain_may_start(const DrainPlan *plan, const DrainMove *move);
/* One move's part of `rate` (bytes per second), in KiB/s; 0: no limit. n_left: the moves that have not ended. */
uint64_t drain_share_rate(uint64_t rate, size_t n_left, size_t parallel);

enum drain_round {
        ROUND_ADVANCED, /* a volume has moved or was deleted */
        ROUND_HELD_UP,  /* by something that ends by itself */
        ROUND_IN_VAIN,
};

/* Rounds in a row; starts with zeroes. */
typedef struct DrainPatience {
        unsigned n_in_vain, n_held_up;
} DrainPatience;

/* Counts a round. Returns the seconds until the next one, or -1: the drain gives up. */
int drain_next_pause(DrainPatience *p, enum drain_round round);
