/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Chooses the node for a resource. This does no I/O. */
#include "modules/ha-state/rules/cluster.h"

#define HA_MOVE_REPEATS 3u /* how often a failed automatic move is repeated */

typedef struct HaPlacer {
        const HaCluster *cluster;
        const HaRecord *records; /* the resources' records, with the current decision's changes so far */
        HaNodeSet online;        /* the nodes that are up and answer */
        HaNodeSet draining;      /* the nodes that are in maintenance or shut down */
        int n_moving;
        int guests[HA_NODES_MAX];
        uint64_t used[HA_NODES_MAX]; /* the memory in use on each node */
} HaPlacer;

typedef struct HaChoice {
        int node; /* HA_NONE if no node is allowed */
        /*
         * Why no node is allowed. If a node was chosen, the reason may be HA_REASON_TOGETHER, or HA_REASON_APART until
         * a conflicting resource has left that node.
         */
        HaStatus status;
} HaChoice;

/* Counts the guests and their memory on each node. The placer borrows the records. */
void ha_placer_init(HaPlacer *p, const HaCluster *c, const HaNodeRecord *nodes, const HaRecord *records);
/* Updates the counts after a resource's record has changed from `before`. */
void ha_placer_update(HaPlacer *p, int resource, const HaRecord *before);
/* Returns the best node for the resource, which is its owner unless there is a reason to move. */
HaChoice ha_place(const HaPlacer *p, int resource);
/* Returns why the resource must not run on the node now, or HA_REASON_NONE if it may. */
HaStatus ha_place_check(const HaPlacer *p, int resource, int node);
/* Like ha_place_check(), but also refuses a commanded move that failback would undo. */
HaStatus ha_place_check_command(const HaPlacer *p, int resource, int node);
