/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the stages of ha_decide() share. */
#include "modules/ha-state/rules/decide.h"
#include "modules/ha-state/rules/place.h"

typedef struct HaRound {
        const HaCluster *c;
        HaDecision *d;
        HaPlacer placer; /* only after the evidence was taken */
        int error;
} HaRound;

/* Adds an action. A failure is kept in the round. */
void ha_round_act(HaRound *round, HaAction action);
/* Whether that time has come. If not, the manager is woken then. */
bool ha_round_is_due(HaRound *round, uint64_t usec);
/* Puts the resource into a state, with a new order for its owner. Ends a move. */
void ha_round_enter(HaRound *round, int resource, enum ha_state state, int owner);
/* Whether its owner is about to start it. Disarming waits for that, or it would leave a move half done. */
bool ha_round_is_start_pending(const HaRound *round, int resource);
/* Its next failed start or move is the first again. */
void ha_record_forget_failures(HaRecord *r);

/* Stage 1: marks a node down or up, and proves that its guests don't run. */
void ha_judge_node(HaRound *round, int node);
/* Whether it is lost without having been marked down. It runs no HA guest, and starts none before it has joined. */
bool ha_node_is_out_on_standby(HaRound *round, int node);
/* Whether the node could reboot without harm to the quorum, or to guests outside HA. */
bool ha_node_can_be_spared(const HaRound *round, int node);
/* Marks a member down on which disks are stuck, once the guests that still work have left it. */
void ha_give_up_node(HaRound *round, int node);
/* Until when a node that has not been seen since a cold start may still be booting; or 0. */
uint64_t ha_node_get_grace(const HaCluster *c, int node);
/* Until when the guests of a node that reboots wait for it; 0: there is no end. */
uint64_t ha_node_get_return(const HaCluster *c, int node);
/* When a node that is not a member is marked down; if it is down, when the watchdog's proof is due. */
uint64_t ha_node_get_deadline(const HaCluster *c, const HaNodeRecord *n, int node);
/* Stage 2: the changes of state that follow from reports, requests and proofs. */
void ha_take_evidence(HaRound *round, int resource);
/* Stage 3: those that need a choice of node. */
void ha_steer(HaRound *round, int resource);
