/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Whether a storage must have `shared`. A plugin that can tell declares the action `sharing`, whose parameters are
 * properties of the storage (docs/dev/plugin-guide.md).
 */
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"

typedef struct Sharing {
        bool is_known; /* at least one node has reached the storage */
        /* Two nodes report the same id for the storage's data, and are not known to use different LUNs. */
        bool is_reached_twice;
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
        /* A warning for a storage that has neither the property `shared` nor a lock manager. Otherwise "". */
        char warning[640];
} Sharing;

bool sharing_can_be_asked(const StorageConfig *s);
/* Appends the storage's online nodes to `ret`, even if the storage is disabled. Returns 0 or -ENOMEM. */
int sharing_list_nodes(const Core *c, const StorageConfig *s, StrList *ret);
/*
 * Runs a plugin action, with the storage's properties as its parameters. The action runs on `node` or, if that is NULL,
 * on all of the storage's online nodes. Even after a success, each answer in *ret may be an error. `s` need only stay
 * valid until the job first waits.
 */
int job_act_on_nodes_of(Job *j, const StorageConfig *s, const char *node, const char *action, Answers *ret,
                        struct storaged_error *err);
/*
 * Asks the nodes whether the storage must be shared. *ret is zeroed if the plugin can't tell. `s` need only stay valid
 * until the job first waits.
 */
int job_ask_sharing(Job *j, const StorageConfig *s, Sharing *ret, struct storaged_error *err);
/* Returns the error for a request to turn off `shared` on a storage that has a lock manager. */
int sharing_refuse(const Sharing *sharing, const char *storage, struct storaged_error *err);

/*
 * Decides from the nodes' answers to the action `sharing` whether the storage must be shared. `is_for_one_node` says
 * that its property `nodes` names exactly one node. Does no I/O.
 */
void sharing_judge(const char *storage, bool is_for_one_node, const Answers *answers, Sharing *ret);
