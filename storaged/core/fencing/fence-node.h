/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* `pvesm fence` and `pvesm unfence`: one node and all shared storages. */
#include "core/core.h"

enum fence_node_work {
        FENCE_NODE,
        FENCE_NODE_LOST,  /* automatically: only if it is still offline */
        FENCE_NODE_AGAIN, /* automatically: only the storages that have failed */
        FENCE_NODE_UNDO,
        FENCE_NODE_UNDO_FORCED, /* although it has not rebooted */
};

typedef struct FenceRequest {
        enum fence_node_work work;
        const char *node;
        const char *dead_nodes; /* for a node that unfences itself: those that are powered off; or NULL */
        const char *user;       /* NULL: root@pam */
} FenceRequest;

/* The reply is a UPID; for automatic work it comes when the task has ended. */
void fence_node_begin(Core *c, const FenceRequest *request, reply_fn fn, void *userdata);
