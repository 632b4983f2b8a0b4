/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Fences one node from all shared storages, and undoes that. This implements `pvesm fence` and `pvesm unfence`. */
#include "modules/fencing/fencing-state.h"

enum fence_node_work {
        FENCE_NODE,
        FENCE_NODE_LOST,  /* an automatic fence, made only if the node is still offline */
        FENCE_NODE_AGAIN, /* an automatic retry, only of the storages that have failed */
        FENCE_NODE_DUE,   /* an automatic fence of the storages that have lost it, or were added after it */
        FENCE_NODE_UNDO,
        FENCE_NODE_UNDO_FORCED, /* unfences the node although it has not rebooted */
};

typedef struct FenceRequest {
        enum fence_node_work work;
        const char *node;
        const char *dead_nodes; /* for a node that unfences itself: the nodes that are powered off; or NULL */
        const char *user;       /* the user who made the request; NULL for an automatic one */
} FenceRequest;

/* Makes the job a task, and fences or unfences a node at a user's request. */
int job_fence_node_request(Job *j, const FenceRequest *request, struct storaged_error *err);

/* Runs an automatic fence (LOST, AGAIN or DUE) as a task of its own, and waits for the result. */
int job_fence_node_task(Job *j, enum fence_node_work work, const char *node, struct storaged_error *err);
/* Lists the storages that a fence of the node has to cover. `fenced` is the record of fences, which may limit them. */
int job_fence_node_list_storages(Job *j, json_object *fenced, const char *node, StrList *ret,
                                 struct storaged_error *err);

/* --- fencing for the HA manager; this runs in the caller's job, whose task log shows the proofs of the fence */

typedef struct FenceOrder {
        const char *node;
        /*
         * Called under the cluster's fencing lock, before anything is changed. Returns 1 to go on, or 0 if the node
         * should no longer be fenced or unfenced.
         */
        int (*is_wanted)(Job *j, const char *node, void *data, struct storaged_error *err);
        void *data;
        /* Optional: fences only these storages. A node that is fenced already stays fenced on its other storages. */
        const StrList *only;
        bool needs_no_majority; /* the administrator has named the node as dead */
        /*
         * Optional, for unfencing a node that has not rebooted. Called when no takeover can rely on the fence any more.
         * If it fails, the node is fenced again.
         */
        int (*confirm_return)(Job *j, const char *node, struct storaged_error *err);
} FenceOrder;

enum {
        FENCE_E_UNWANTED = 1, /* nothing was changed */
};

/*
 * Fences the node, or completes its fence. A new fence counts as automatic (fenced_is_automatic()). Fails with -EBUSY
 * if the fence could not be verified on some storage. fenced_is_proven() returns true for each storage as soon as the
 * fence is verified there.
 */
int job_fence_node(Job *j, const FenceOrder *order, struct storaged_error *err);
/*
 * Unfences a node, but only if its fence was automatic. The callback `is_wanted` must verify that the node has rebooted
 * since the fence, unless there is `confirm_return`.
 */
int job_unfence_node(Job *j, const FenceOrder *order, struct storaged_error *err);
