/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Predicts a failover by running the real decision code on a copy of the cluster in which the waits are over. The
 * prediction assumes that storages that can fence do so. It does not count on power agents, because a node's fence
 * device loses power with the node.
 */
#include "modules/ha-state/rules/plan.h"

#include "base/alloc.h"
#include "base/try.h"
#include "modules/ha-state/rules/place.h"

#define SOME_TIME (3600 * USEC_PER_SEC)

void ha_plan_deinit(HaPlan *plan)
{
        VEC_DEINIT(&plan->fates);
}

static size_t count_storages(const HaCluster *c)
{
        size_t n = 0;

        for (int i = 0; i < c->policy->n_resources; i++)
                for (size_t k = 0; k < c->facts[i].n_storages; k++)
                        if ((size_t) c->facts[i].storages[k] >= n)
                                n = (size_t) c->facts[i].storages[k] + 1;
        return n;
}

static void fail_node(const HaCluster *c, HaNodeRecord *n, HaNodeFacts *f, HaPlan *plan)
{
        unsigned wait_s = n->watchdog_s + HA_PROOF_MARGIN_S;

        f->is_member = f->is_answering = false;
        if (n->state != HA_NODE_UP || c->mode != HA_ARMED)
                return;
        ha_node_set_down(n);
        n->proof = ha_node_is_guarded(n) ? HA_PROOF_WATCHDOG : HA_PROOF_NONE;
        wait_s = wait_s > c->fence_delay_s ? wait_s : c->fence_delay_s;
        plan->wait_s = wait_s > plan->wait_s ? wait_s : plan->wait_s;
}

static int decide_after_failure(const HaCluster *c, HaNodeSet failing, HaPlan *plan, HaDecision *ret)
{
        size_t n_storages = count_storages(c), n_nodes = (size_t) c->policy->n_nodes;
        AUTO(freep) HaNodeRecord *nodes = calloc(n_nodes + 1, sizeof(*nodes));
        AUTO(freep) HaNodeFacts *facts = calloc(n_nodes + 1, sizeof(*facts));
        AUTO(freep) HaStorage *storages = calloc(n_storages + 1, sizeof(*storages));
        unsigned votes = c->device_votes;
        HaCluster after = *c;

        if (!nodes || !facts || !storages)
                return -ENOMEM;
        for (int i = 0; i < c->policy->n_nodes; i++) {
                nodes[i] = c->nodes[i];
                facts[i] = c->node_facts[i];
                if (failing & ha_node_bit(i))
                        fail_node(c, &nodes[i], &facts[i], plan);
                votes += facts[i].is_member ? facts[i].votes : 0;
        }
        for (size_t i = 0; i < n_storages; i++) {
                storages[i] = c->storages[i];
                storages[i].fenced |= failing & storages[i].can_fence;
        }
        plan->has_quorum = votes >= c->quorum;
        after.nodes = nodes;
        after.node_facts = facts;
        after.storages = storages;
        after.now_usec = after.manager_usec = c->now_usec ?: SOME_TIME;
        after.quorum_check_usec = plan->has_quorum ? after.now_usec : 0;
        after.cold_start_usec = 0;
        return ha_decide(&after, ret);
}

/*
 * Returns whether the node's guests keep running after the `failing` nodes are lost. A survivor without quorum stops
 * its guests only if its watchdog is armed.
 */
static bool keeps_its_guests(const HaCluster *c, int node, HaNodeSet failing, bool has_quorum)
{
        if (failing & ha_node_bit(node))
                return false;
        return has_quorum || (c->node_facts[node].is_member && !ha_node_is_guarded(&c->nodes[node]));
}

int ha_plan_failure(const HaCluster *c, HaNodeSet failing, HaPlan *ret)
{
        AUTO(ha_decision_deinit) HaDecision d = { 0 };

        *ret = (HaPlan) { 0 };
        if (decide_after_failure(c, failing, ret, &d) < 0)
                return -ENOMEM;
        for (int i = 0; i < c->policy->n_resources; i++) {
                enum ha_request request = c->policy->resources[i].section->request;
                HaFate fate = { .resource = i, .from = c->records[i].owner, .to = d.records[i].owner };

                if (fate.from == HA_NONE || request == HA_REQUEST_IGNORED ||
                    keeps_its_guests(c, fate.from, failing, ret->has_quorum))
                        continue;
                if (!ret->has_quorum || failing & ha_node_bit(fate.to)) {
                        fate.to = HA_NONE;
                        fate.status = d.statuses[i];
                        fate.is_lost = request == HA_REQUEST_STARTED && c->records[i].state != HA_STATE_ERROR;
                }
                if (request == HA_REQUEST_STARTED && c->facts[i].unfit & ha_node_bit(fate.to))
                        fate = (HaFate) { i, fate.from, HA_NONE, { HA_REASON_UNFIT, fate.to }, .is_lost = true };
                fate.lacks_quorum = !ret->has_quorum;
                ret->n_lost += fate.is_lost;
                VEC_APPEND(&ret->fates, fate);
        }
        return 0;
}

/* Moves each resource to the node that the manager would choose for it. */
static void settle(const HaCluster *c, HaRecord *records)
{
        HaPlacer placer;

        ha_placer_init(&placer, c, c->nodes, records);
        for (int i = 0; i < c->policy->n_resources; i++) {
                const HaRecord before = records[i];
                const int node = before.state == HA_STATE_STARTED ? ha_place(&placer, i).node : HA_NONE;

                if (node == HA_NONE)
                        continue;
                records[i].owner = node;
                ha_placer_update(&placer, i, &before);
        }
}

/* Sets fates[i] for each resource i that would not restart after the failure of its own node. */
static int find_stranded(const HaCluster *c, HaFate *fates)
{
        const size_t n = (size_t) c->policy->n_resources;
        AUTO(freep) HaRecord *records = calloc(n + 1, sizeof(*records));
        HaCluster settled = *c;

        if (!records)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                records[i] = c->records[i];
        settled.records = records;
        settle(&settled, records);
        for (int node = 0; node < c->policy->n_nodes; node++) {
                AUTO(ha_plan_deinit) HaPlan plan = { 0 };

                TRY(ha_plan_failure(&settled, ha_node_bit(node), &plan));
                VEC_EACH (fate, &plan.fates)
                        if (fate->is_lost && fate->from == node)
                                fates[fate->resource] = *fate;
        }
        return 0;
}

int ha_plan_losses(const HaCluster *now, const HaCluster *future, HaPlan *ret)
{
        const size_t n = (size_t) now->policy->n_resources;
        AUTO(freep) HaFate *before = calloc(n + 1, sizeof(*before)), *after = calloc(n + 1, sizeof(*after));

        *ret = (HaPlan) { 0 };
        if (!before || !after)
                return -ENOMEM;
        TRY(find_stranded(now, before));
        TRY(find_stranded(future, after));
        for (size_t i = 0; i < n; i++)
                if (after[i].is_lost && !before[i].is_lost)
                        VEC_APPEND(&ret->fates, after[i]);
        ret->n_lost = ret->fates.n;
        return 0;
}
