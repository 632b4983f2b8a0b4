/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Computes the HA manager's decision from the cluster's state. A decision consists of new records, actions such as
 * fencing, and the reasons why resources wait. This does no I/O.
 *
 * The manager makes a decision after every event, after its own writes, and at `wake_usec`. It then takes HA_LOCK, and
 * discards the decision unless ha_cluster_is_unchanged() holds. Next, it writes the records whose version number has
 * changed, the nodes' records first. It may crash between any two writes. It carries out the actions only after the
 * writes.
 *
 * The manager also cleans up the records of resources that are no longer configured: see ha_judge_orphan().
 */
#include "modules/ha-state/rules/cluster.h"

#define HA_PROOF_MARGIN_S 2u /* the extra wait after the watchdog's timeout */
#define HA_COLD_START_S 60u  /* the wait for the other nodes to boot */
#define HA_START_ORDER_S 30u /* how long a start may delay the guests that come later in the start order */
/*
 * How long a guest may lack its disks before HA acts. This exceeds both multipath's queueing time and the age of a
 * storage's status.
 */
#define HA_CUT_OFF_S 90u
#define HA_REBOOT_S 600u /* the wait for a node to return from a reboot */
#define HA_STABLE_S 60u  /* a guest that ends within this time of its start counts as a failed start */

enum ha_action_kind {
        /* Every decision repeats these actions until they have had their effect. Each runs once at a time per node. */
        HA_ACTION_FENCE,       /* fence the node on all storages, only while it is down and has not rebooted */
        HA_ACTION_POWER_OFF,   /* switch the node off, verify and record that, and switch it on */
        HA_ACTION_BREAK_LOCKS, /* break the node's cluster locks */
        HA_ACTION_UNFENCE,
        /* These actions are reported only once, for task logs and alarms. */
        HA_ACTION_NODE_DOWN,
        HA_ACTION_NODE_UP,
        HA_ACTION_NODE_SIDELINED, /* the node was fenced so often that it stays in maintenance */
        HA_ACTION_PROVEN,         /* the resource's copy on `node` is proven to neither run nor write */
        HA_ACTION_RECOVERED,      /* `node` is the resource's new owner */
        HA_ACTION_MOVED,          /* the resource has moved to `node` */
        HA_ACTION_MOVE_FAILED,    /* the move to `node` has failed */
        HA_ACTION_ERROR,
};

typedef struct HaAction {
        enum ha_action_kind kind;
        int node, resource;
        enum ha_proof does_not_run, cannot_write;
} HaAction;

typedef struct HaDecision {
        HaNodeRecord *nodes; /* the records of all nodes, indexed like HaCluster.nodes */
        HaRecord *records;
        HaStatus *statuses; /* one status for each resource */
        VEC(HaAction) actions;
        uint64_t wake_usec; /* when to decide again, or 0 to wait for an event */
} HaDecision;

/* Makes a decision, and returns 0 or -ENOMEM. `ret` needs ha_decision_deinit() even after a failure. */
int ha_decide(const HaCluster *c, HaDecision *ret);
/* Frees the decision's members. A zeroed decision is allowed. */
void ha_decision_deinit(HaDecision *d);
/*
 * Returns whether the mode and the records are the same in `read` and `now`, so that a decision based on `read` may
 * still be written. Both must have the same policy.
 */
bool ha_cluster_is_unchanged(const HaCluster *read, const HaCluster *now);

/* Initializes a decision that changes nothing, for a command to fill in. Returns 0 or -ENOMEM. */
int ha_decision_init(HaDecision *d, const HaCluster *c);
/* Raises the version number of each record that the decision has changed. */
void ha_decision_finish(HaDecision *d, const HaCluster *c);
