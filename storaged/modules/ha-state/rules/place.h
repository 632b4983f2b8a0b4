/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where a resource belongs. Pure. */
#include "modules/ha-state/rules/cluster.h"

#define HA_MOVE_REPEATS 3u /* of a failed move that no command has asked for */

typedef struct HaPlacer {
        const HaCluster *cluster;
        const HaRecord *records; /* as decided so far */
        HaNodeSet online;        /* up, and answering */
        HaNodeSet draining;      /* in maintenance, or shutting down */
        int n_moving;
        int guests[HA_NODES_MAX];
        uint64_t used[HA_NODES_MAX]; /* memory */
} HaPlacer;

typedef struct HaChoice {
        int node; /* HA_NONE: there is no lawful one */
        /* Why there is none. With a node: HA_REASON_APART until another has left it, or HA_REASON_TOGETHER. */
        HaStatus status;
} HaChoice;

/* Borrows the records, and counts what the nodes carry. */
void ha_placer_init(HaPlacer *p, const HaCluster *c, const HaNodeRecord *nodes, const HaRecord *records);
/* Counts a resource anew, whose record was `before`. */
void ha_placer_update(HaPlacer *p, int resource, const HaRecord *before);
/* The best node, which is its owner unless there is a reason to move. */
HaChoice ha_place(const HaPlacer *p, int resource);
/* Why the resource must not run on that node now; HA_REASON_NONE if it may. */
HaStatus ha_place_check(const HaPlacer *p, int resource, int node);
/* The same for a command, which is also refused if failback would undo it. */
HaStatus ha_place_check_command(const HaPlacer *p, int resource, int node);
