/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gives each node of the cluster one state. */
#include "core/job/job.h"

typedef struct NodeFacts {
        bool is_online;     /* Corosync sees the node */
        bool is_answering;  /* its storaged has just answered */
        bool is_fenced;     /* a fence has begun, and has not been lifted */
        bool is_separating; /* its separation from the cluster is unfinished */
        bool is_detached;   /* that separation has cut it off the shared storages */
} NodeFacts;

/* Returns the `state` of a NodeState (docs/reference/api.md). */
const char *node_state_judge(const NodeFacts *facts);
/* *ret is a new array of NodeState, without the nodes' problems. No node can delay it by more than a second. */
int job_list_node_states(Job *j, json_object **ret, struct storaged_error *err);
