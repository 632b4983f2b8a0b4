/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The working state of one call of ha_decide(), and the functions that its stages share. */
#include "modules/ha-state/rules/decide.h"
#include "modules/ha-state/rules/place.h"

typedef struct HaRound {
        const HaCluster *c;
        HaDecision *d;
        HaPlacer placer; /* valid only after ha_take_evidence() has run for all resources */
        int error;
} HaRound;

/* Adds an action to the decision. A failure is stored in round->error. */
void ha_round_act(HaRound *round, HaAction action);
/* Whether the time `usec` has come. If not, the manager is woken at that time. */
bool ha_round_is_due(HaRound *round, uint64_t usec);
/* Sets the resource's state, and issues a new order to its owner node. This ends any move of the resource. */
void ha_round_enter(HaRound *round, int resource, enum ha_state state, int owner);
/*
 * Returns whether the owner node is about to start the resource. Disarming HA waits for such a start, so that no move
 * is left half done.
 */
bool ha_round_is_start_pending(const HaRound *round, int resource);
/* Resets the record's counts of failed starts and moves. */
void ha_record_forget_failures(HaRecord *r);

/* Stage 1: marks a node as down or up, and records any evidence that a down node's guests no longer run. */
void ha_judge_node(HaRound *round, int node);
/*
 * Returns whether the node was lost while on standby (watchdog off), and is not marked down. Such a node runs no HA
 * guest until it joins HA again.
 */
bool ha_node_is_out_on_standby(HaRound *round, int node);
/* Whether the node could reboot without harm to the quorum, or to guests outside HA. */
bool ha_node_can_be_spared(const HaRound *round, int node);
/* Marks a node with stuck disk I/O as down, once the guests that can still access their disks have left it. */
void ha_give_up_node(HaRound *round, int node);
/* Returns the time until which a node that was not seen since a cold start may still be booting, or 0. */
uint64_t ha_node_get_grace(const HaCluster *c, int node);
/* Returns the time until which the guests of a rebooting node wait for it, or 0 if they wait forever. */
uint64_t ha_node_get_return(const HaCluster *c, int node);
/* Returns when a lost node will be marked down, or, if it is down, when its watchdog has certainly expired. */
uint64_t ha_node_get_deadline(const HaCluster *c, const HaNodeRecord *n, int node);
/*
 * Stage 2: updates a resource's state from its owner's report, from administrators' requests, and from evidence that
 * the guest has stopped on a lost node.
 */
void ha_take_evidence(HaRound *round, int resource);
/* Stage 3: makes the changes of a resource's state for which a node has to be chosen. */
void ha_steer(HaRound *round, int resource);
