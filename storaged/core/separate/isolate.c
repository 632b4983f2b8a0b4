/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of core/isolate as rows of the journal. */
#include "core/separate/isolate.h"

#include "core/isolate/isolate.h"

/* clang-format off */
#define STEP(name) \
        static int name(Job *j, Separation *s, struct storaged_error *err) { return job_isolate_##name(j, s->node, err); }
STEP(check)
STEP(remove_device)
STEP(restore_device)
STEP(take_vote)
STEP(return_vote)
STEP(leave)
STEP(clean_node)
STEP(remove_node)
STEP(renew_keys)
STEP(clean_cluster)
/* clang-format on */

const SeparateStep isolate_before_steps[] = {
        { "members", "Check quorum and members", .run = check },
        { "qdevice", "Remove the quorum device, if there is one", .run = remove_device, .undo = restore_device },
        { "vote", "Take the node's vote", .run = take_vote, .undo = return_vote },
        { 0 },
};

const SeparateStep isolate_node_steps[] = {
        { "local", "Stop Corosync, and run clusterfs alone", .run = leave },
        { "node-tree", "Drop the cluster's files, identity and keys", .run = clean_node },
        { 0 },
};

const SeparateStep isolate_cluster_steps[] = {
        { "delnode", "Remove the node from corosync.conf", .run = remove_node },
        { "keys", "Replace the cluster's keys", .run = renew_keys },
        { "tree", "Drop the node's files", .run = clean_cluster },
        { 0 },
};
