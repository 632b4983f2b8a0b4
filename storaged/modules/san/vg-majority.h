/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether this side of the cluster may change the metadata of a shared volume group. See decision 0090. */
#include "core/job/background-task.h"

/* What one side of a split cluster knows about a node that it can't reach. The side has quorum, but no majority. */
typedef struct MissingNode {
        bool uses_group;
        bool is_fenced; /* a LUN of the volume group has confirmed that it rejects the node's writes */
        /* The administrator has declared the node off, with `pvecm expected` or `ha-manager confirm-off`. */
        bool is_declared_off;
        bool has_stopped; /* its storaged has recorded a clean stop */
} MissingNode;

/* What one side of a split cluster knows about itself. The side has quorum, but no majority. */
typedef struct LoneSide {
        bool has_own_stop_record; /* this node has recorded a clean stop, on which the other side may rely */
        /*
         * The missing nodes have a majority of the votes, so they can start again and work without this side noticing.
         */
        bool may_be_outvoted;
} LoneSide;

/* Returns true if the missing node certainly can't change the volume group. Does no I/O. */
bool vg_majority_excludes(const MissingNode *node, const LoneSide *side);

/* Answers a worker that is about to change the group: 0, or -EROFS with the remedy. `core` is the Core. */
int vg_majority_check(void *core, const char *group, struct storaged_error *err);

/*
 * Records that storaged has stopped cleanly on this node. Call this only once storaged no longer answers its workers.
 * Blocks.
 */
void vg_majority_record_stop(Core *c);
/* Removes the record of a clean stop once this node is part of a majority again. */
extern const BackgroundTask vg_majority_background_task;
