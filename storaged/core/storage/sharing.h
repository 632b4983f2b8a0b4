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
        /*
         * The storage is meant to be shared: it has a lock manager, was created for several nodes, or is on LUNs that
         * nodes can share.
         */
        bool is_meant;
        char locking[32]; /* the storage's lock manager, or "" */
        /*
         * If the storage counts as shared only because of its LUNs: a node that could not see the storage. Otherwise
         * "".
         */
        char unreached[256];
        char warning[512]; /* the warning for a storage that has neither `shared` nor locks; else "" */
} Sharing;

bool sharing_can_be_asked(const StorageConfig *s);
/* Appends the storage's nodes that are online, even if it is disabled. 0 or -ENOMEM. */
int sharing_list_nodes(const Core *c, const StorageConfig *s, StrList *ret);
/*
 * Runs an action whose parameters are properties of the storage, on `node` or else on all of the storage's online
 * nodes. Uses `s` only before it waits. After a success, each answer in *ret may still be an error.
 */
int job_act_on_nodes_of(Job *j, const StorageConfig *s, const char *node, const char *action, Answers *ret,
                        struct storaged_error *err);
/*
 * Asks the nodes whether the storage must be shared. Uses `s` only before it waits. *ret is zeroed if the plugin can't
 * tell.
 */
int job_ask_sharing(Job *j, const StorageConfig *s, Sharing *ret, struct storaged_error *err);
/* The error for a storage that has locks and is asked not to be shared. */
int sharing_refuse(const Sharing *sharing, const char *storage, struct storaged_error *err);

/*
 * Decides from the nodes' answers to the action `sharing` whether the storage must be shared. `is_for_one_node` says
 * that its property `nodes` names exactly one node. Does no I/O.
 */
void sharing_judge(const char *storage, bool is_for_one_node, const Answers *answers, Sharing *ret);
