/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The evidence with which a side of the cluster that has quorum, but no majority, asks proof_judge() whether a missing
 * node can change the same thing: a volume group, the cluster directory, or a volume that no guest has. See decision
 * 0079.
 */
#include "cluster/membership.h"
#include "core/job/background-task.h"

/* What a side without a majority knows about a node that it can't reach. */
typedef struct MissingNode {
        bool has_access; /* the node is configured to use what this side is about to change */
        /* A storage has confirmed that it rejects the node's writes to that. No fence covers the cluster directory. */
        bool is_fenced;
        /* The administrator has declared the node off, with `pvecm expected` or `ha-manager confirm-off`. */
        bool is_declared_off;
        bool has_stopped; /* its storaged has recorded a clean stop */
} MissingNode;

/* What a side without a majority knows about itself. */
typedef struct LoneSide {
        bool has_own_stop_record; /* this node has recorded a clean stop, on which the other side may rely */
        /*
         * The missing nodes have a majority of the votes, so they can start again and work without this side noticing.
         */
        bool may_be_outvoted;
} LoneSide;

/* Returns true if the missing node certainly can't make a change. Does no I/O. */
bool lone_side_excludes(const MissingNode *node, const LoneSide *side);

/*
 * These two functions run on the event loop. So they wait only briefly for a file, and a file that was not read proves
 * nothing. The node counts as having access and as not fenced, until the caller sets those members.
 */
MissingNode lone_side_describe_node(const Core *c, const Member *m);
LoneSide lone_side_describe(const Core *c);

/*
 * Records that storaged has stopped cleanly on this node. Call this only once storaged no longer answers its workers.
 * Blocks.
 */
void lone_side_record_stop(Core *c);
/* Removes the record of a clean stop once this node is part of a majority again. */
extern const BackgroundTask lone_side_background_task;
