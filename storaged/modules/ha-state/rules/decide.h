/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The manager's decision: a cluster in; new records, actions and reasons out. Pure.
 *
 * The manager decides after every event, after its own writes, and at `wake_usec`. Then it takes the lock, and drops
 * the decision unless ha_cluster_is_unchanged(). It writes the records whose number has changed, those of the nodes
 * first, and may die between any two. Only then it carries out the actions. It also settles the records of resources
 * that are no longer configured: see ha_judge_orphan().
 */
#include "modules/ha-state/rules/cluster.h"

#define HA_PROOF_MARGIN_S 2u /* after the watchdog's timeout */
#define HA_COLD_START_S 60u  /* for the other nodes to boot */
#define HA_START_ORDER_S 30u /* so long may a start hold up the guests after it */
#define HA_CUT_OFF_S 90u     /* for lost disks to return: longer than multipath queues, or a status is old */
#define HA_REBOOT_S 600u     /* for a node to return from a reboot */
#define HA_STABLE_S 60u      /* an earlier end is a failed start */

enum ha_action_kind {
        /* These come with every decision until they have had their effect. Each runs once at a time for a node. */
        HA_ACTION_FENCE,       /* at all storages; only while the record is down, and the node has not rebooted */
        HA_ACTION_POWER_OFF,   /* off, status, ha_node_note_off(), on */
        HA_ACTION_BREAK_LOCKS, /* its cluster locks */
        HA_ACTION_UNFENCE,
        /* These come once, for tasks and alarms. */
        HA_ACTION_NODE_DOWN,
        HA_ACTION_NODE_UP,
        HA_ACTION_NODE_SIDELINED, /* fenced so often that it stays in maintenance */
        HA_ACTION_PROVEN,         /* the resource's copy on `node` is harmless, by the two proofs */
        HA_ACTION_RECOVERED,      /* `node` is its new owner */
        HA_ACTION_MOVED,          /* to `node` */
        HA_ACTION_MOVE_FAILED,    /* to `node` */
        HA_ACTION_ERROR,
};

typedef struct HaAction {
        enum ha_action_kind kind;
        int node, resource;
        enum ha_proof does_not_run, cannot_write;
} HaAction;

typedef struct HaDecision {
        HaNodeRecord *nodes; /* all of them, like those of the cluster */
        HaRecord *records;
        HaStatus *statuses; /* of the resources */
        VEC(HaAction) actions;
        uint64_t wake_usec; /* 0: only an event changes anything */
} HaDecision;

/* `ret` needs ha_decision_deinit() even after a failure. 0 or -ENOMEM. */
int ha_decide(const HaCluster *c, HaDecision *ret);
/* Frees what it owns; a zeroed one is fine. */
void ha_decision_deinit(HaDecision *d);
/* Whether a decision about `read` may still be written. Both have the same policy; only mode and records count. */
bool ha_cluster_is_unchanged(const HaCluster *read, const HaCluster *now);

/* For commands, which are written like decisions: begins one that changes nothing. 0 or -ENOMEM. */
int ha_decision_init(HaDecision *d, const HaCluster *c);
/* Raises the numbers of the records that differ from the cluster's. */
void ha_decision_finish(HaDecision *d, const HaCluster *c);
