/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides the state of each node. A lost node is marked down and fenced, and is marked up again after a reboot.
 *
 * A node's absence is counted only up to the manager's last quorum check, because the node may have returned unnoticed
 * since then. That quorum check must have happened after the node's record was read, because the node may thaw its
 * guests for as long as its record does not say `down`.
 */
#include "modules/ha-state/rules/round.h"

static uint64_t later(uint64_t a, uint64_t b)
{
        return a > b ? a : b;
}

static void act(HaRound *round, enum ha_action_kind kind, int node)
{
        ha_round_act(round, (HaAction) { kind, node, HA_NONE });
}

uint64_t ha_node_get_grace(const HaCluster *c, int node)
{
        if (c->cold_start_usec == 0 || c->node_facts[node].lost_usec > c->cold_start_usec)
                return 0;
        return c->cold_start_usec + HA_COLD_START_S * USEC_PER_SEC;
}

uint64_t ha_node_get_return(const HaCluster *c, int node)
{
        return c->nodes[node].is_freeze_brief ? c->node_facts[node].record_usec + HA_REBOOT_S * USEC_PER_SEC : 0;
}

uint64_t ha_node_get_deadline(const HaCluster *c, const HaNodeRecord *n, int node)
{
        uint64_t since = later(later(c->node_facts[node].lost_usec, c->manager_usec), ha_node_get_grace(c, node));

        return since + (n->state == HA_NODE_DOWN ? n->watchdog_s + HA_PROOF_MARGIN_S : c->fence_delay_s) * USEC_PER_SEC;
}

static bool is_out_long_enough(HaRound *round, int node)
{
        const HaCluster *c = round->c;
        uint64_t due = later(ha_node_get_deadline(c, &c->nodes[node], node), c->node_facts[node].record_usec);

        if (c->node_facts[node].is_member)
                return false;
        if (c->quorum_check_usec >= due)
                return true;
        (void) ha_round_is_due(round, later(due, c->now_usec) + HA_QUORUM_CHECK_INTERVAL_USEC);
        return false;
}

static void mark_down(HaRound *round, int node)
{
        HaNodeRecord *n = &round->d->nodes[node];
        uint64_t now_s = round->c->wall_usec / USEC_PER_SEC, *oldest = &n->fenced_s[HA_FENCES_PER_HOUR - 1];

        ha_node_set_down(n);
        act(round, HA_ACTION_NODE_DOWN, node);
        memmove(n->fenced_s + 1, n->fenced_s, sizeof(n->fenced_s) - sizeof(*n->fenced_s));
        n->fenced_s[0] = now_s;
        if (*oldest > 0 && *oldest + 3600 > now_s && !n->is_in_maintenance) {
                n->is_in_maintenance = true;
                act(round, HA_ACTION_NODE_SIDELINED, node);
        }
}

static void readmit(HaRound *round, int node)
{
        const HaNodeFacts *f = &round->c->node_facts[node];
        HaNodeRecord *n = &round->d->nodes[node];

        if (!f->is_member || f->is_fenced_by_hand || f->has_locks)
                return;
        if (f->is_fenced) {
                act(round, HA_ACTION_UNFENCE, node);
                return;
        }
        n->state = HA_NODE_UP;
        n->proof = HA_PROOF_NONE;
        act(round, HA_ACTION_NODE_UP, node);
}

bool ha_node_is_out_on_standby(HaRound *round, int node)
{
        const HaNodeRecord *n = &round->d->nodes[node];

        return n->state == HA_NODE_UP && n->is_on_standby && round->c->mode == HA_ARMED &&
               is_out_long_enough(round, node);
}

/* Whether anything waits for the lost node. If not, a fence would only cost the node a reboot. */
static bool is_waited_for(const HaCluster *c, int node)
{
        if (!c->node_facts[node].is_idle || c->node_facts[node].has_locks)
                return true;
        for (const HaRecord *r = c->records; r < c->records + c->policy->n_resources; r++)
                if (ha_waits_for_node(r, &c->nodes[node], node))
                        return true;
        return false;
}

bool ha_node_can_be_spared(const HaRound *round, int node)
{
        const HaCluster *c = round->c;
        unsigned votes = c->device_votes;

        for (int i = 0; i < c->policy->n_nodes; i++) {
                const HaNodeRecord *n = &round->d->nodes[i];
                const bool stays_up = n->state == HA_NODE_UP && n->shutdown == HA_SHUTDOWN_NONE;

                if (i != node && c->node_facts[i].is_member && stays_up)
                        votes += c->node_facts[i].votes;
        }
        return votes >= c->quorum && !c->node_facts[node].has_other_guests;
}

void ha_give_up_node(HaRound *round, int node)
{
        for (int i = 0; i < round->c->policy->n_resources; i++) {
                const HaRecord *r = &round->d->records[i];
                bool is_active =
                        r->state == HA_STATE_STARTED || r->state == HA_STATE_MIGRATE || r->state == HA_STATE_RELOCATE;
                bool still_works = is_active && round->c->facts[i].reach == HA_REACH_OK;

                if (r->target == node || (r->owner == node && still_works))
                        return;
        }
        if (ha_node_can_be_spared(round, node))
                mark_down(round, node);
}

void ha_judge_node(HaRound *round, int node)
{
        const HaNodeFacts *f = &round->c->node_facts[node];
        HaNodeRecord *n = &round->d->nodes[node];

        if (n->state == HA_NODE_UP) {
                if (round->c->mode != HA_ARMED)
                        return;
                if (f->is_fenced_by_hand || (is_waited_for(round->c, node) && is_out_long_enough(round, node)))
                        mark_down(round, node);
        } else if (n->state == HA_NODE_DOWN && n->proof == HA_PROOF_NONE && ha_node_is_guarded(n)) {
                if (is_out_long_enough(round, node))
                        n->proof = HA_PROOF_WATCHDOG;
        }
        if (n->state != HA_NODE_DOWN)
                return;
        /*
         * Break the node's cluster locks. If the node may be merely paused, wait until it is fenced, because it could
         * still finish a storage command.
         */
        if (f->has_locks && (n->proof == HA_PROOF_WATCHDOG ? f->is_fence_complete : n->proof != HA_PROOF_NONE))
                act(round, HA_ACTION_BREAK_LOCKS, node);
        if (n->proof == HA_PROOF_REBOOT) {
                readmit(round, node);
                return;
        }
        if (!f->is_fence_complete)
                act(round, HA_ACTION_FENCE, node);
        if (f->has_power_agent && (n->proof == HA_PROOF_NONE || n->proof == HA_PROOF_WATCHDOG))
                act(round, HA_ACTION_POWER_OFF, node);
}
