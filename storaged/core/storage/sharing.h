/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Whether a storage must have `shared`. A plugin that can tell declares the action `sharing`, whose parameters are
 * properties of the storage (docs/internals/plugin-guide.md).
 */
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"

typedef struct Sharing {
        bool is_known;         /* at least one node has reached the storage */
        bool is_reached_twice; /* two nodes see the same id, and not on different LUNs */
        bool is_meant;         /* it has locks, was made for several nodes, or is on LUNs that nodes can share */
        char locking[32];      /* the lock manager through which nodes share it; "": none */
        char unreached[256];   /* if only its LUNs make it shared: a node that could not see it; or "" */
        char warning[512];     /* for a storage without `shared` and without locks; or "" */
} Sharing;

bool sharing_can_be_asked(const StorageConfig *s);
/* Appends the storage's nodes that are online, even if it is disabled. 0 or -ENOMEM. */
int sharing_list_nodes(const Core *c, const StorageConfig *s, StrList *ret);
/*
 * Runs an action whose parameters are properties of the storage: on `node`, or (NULL) on all of those nodes.
 * Uses `s` only before it waits. 0: *ret has the answers, each of which may be an error.
 */
int job_act_on_nodes_of(Job *j, const StorageConfig *s, const char *node, const char *action, Answers *ret,
                        struct storaged_error *err);
/* Uses `s` only before it waits. *ret is all zero for a type that can't be asked. */
int job_ask_sharing(Job *j, const StorageConfig *s, Sharing *ret, struct storaged_error *err);
/* The error for a storage that has locks and is asked not to be shared. */
int sharing_refuse(const Sharing *sharing, const char *storage, struct storaged_error *err);

/* Pure: what the nodes' answers to the action `sharing` amount to. is_for_one_node: `nodes` names exactly one. */
void sharing_judge(const char *storage, bool is_for_one_node, const Answers *answers, Sharing *ret);
