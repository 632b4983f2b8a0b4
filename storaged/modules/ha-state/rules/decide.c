/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the HA manager's decision on a copy of the stored records, in four stages. First, nodes are marked down or
 * up (nodes.c). Second, each resource's state is updated from what is known about its guest (evidence.c). Third, nodes
 * are chosen for the resources (steer.c). Last, the starts are put in order.
 *
 * Nothing is remembered between calls, so any node can take over as the manager at any time.
 */
#include "modules/ha-state/rules/decide.h"

#include "modules/ha-state/rules/round.h"

int ha_decision_init(HaDecision *d, const HaCluster *c)
{
        size_t n_nodes = (size_t) c->policy->n_nodes, n = (size_t) c->policy->n_resources;

        *d = (HaDecision) { .nodes = calloc(n_nodes + 1, sizeof(*d->nodes)),
                            .records = calloc(n + 1, sizeof(*d->records)),
                            .statuses = calloc(n + 1, sizeof(*d->statuses)) };
        if (!d->nodes || !d->records || !d->statuses)
                return -ENOMEM;
        for (size_t i = 0; i < n_nodes; i++)
                d->nodes[i] = c->nodes[i];
        for (size_t i = 0; i < n; i++)
                d->records[i] = c->records[i];
        return 0;
}

void ha_decision_deinit(HaDecision *d)
{
        free(d->nodes);
        free(d->records);
        free(d->statuses);
        VEC_DEINIT(&d->actions);
        *d = (HaDecision) { 0 };
}

/* Compares the members that a decision may change. Only the node itself writes the other members. */
static bool is_same_node(const HaNodeRecord *a, const HaNodeRecord *b)
{
        return a->state == b->state && a->proof == b->proof && a->fences == b->fences &&
               a->is_in_maintenance == b->is_in_maintenance && a->is_evacuated == b->is_evacuated;
}

/* Compares two records of a resource. The members that are left out change only together with `order`. */
static bool is_same_resource(const HaRecord *a, const HaRecord *b)
{
        return a->order == b->order && a->wish == b->wish && a->home == b->home && a->origin == b->origin &&
               a->lost_s == b->lost_s && a->tried == b->tried && a->lacking == b->lacking &&
               a->restarts == b->restarts && a->relocations == b->relocations && a->failed_moves == b->failed_moves &&
               a->stop_timeout_s == b->stop_timeout_s && a->is_requested_target_live == b->is_requested_target_live &&
               a->is_evacuating == b->is_evacuating && a->is_queued == b->is_queued && a->is_guarded == b->is_guarded &&
               a->is_unstoppable == b->is_unstoppable;
}

void ha_decision_finish(HaDecision *d, const HaCluster *c)
{
        for (int i = 0; i < c->policy->n_nodes; i++)
                d->nodes[i].number += !is_same_node(&d->nodes[i], &c->nodes[i]);
        for (int i = 0; i < c->policy->n_resources; i++)
                d->records[i].number += !is_same_resource(&d->records[i], &c->records[i]);
}

bool ha_cluster_is_unchanged(const HaCluster *read, const HaCluster *now)
{
        for (int i = 0; i < read->policy->n_nodes; i++)
                if (read->nodes[i].number != now->nodes[i].number)
                        return false;
        /* Comparing `order` detects a record that was removed and added again. */
        for (int i = 0; i < read->policy->n_resources; i++)
                if (read->records[i].number != now->records[i].number ||
                    read->records[i].order != now->records[i].order)
                        return false;
        return read->mode == now->mode;
}

static int compare_start_orders(const void *a, const void *b, void *userdata)
{
        const HaFacts *facts = ((const HaRound *) userdata)->c->facts;
        int i = *(const int *) a, j = *(const int *) b;

        return (facts[i].start_order > facts[j].start_order) - (facts[i].start_order < facts[j].start_order) ?: i - j;
}

static void steer(HaRound *round, int i)
{
        HaRecord before = round->d->records[i];

        ha_steer(round, i);
        ha_placer_update(&round->placer, i, &before);
}

/* Places the guests that have lost their disks. Returns the nodes that must reboot to free those disks. */
static HaNodeSet steer_cut_off(HaRound *round)
{
        HaNodeSet stuck = 0;

        for (int i = 0; i < round->c->policy->n_resources; i++) {
                const HaStatus *status = &round->d->statuses[i];

                if (round->c->facts[i].reach != HA_REACH_OK)
                        steer(round, i);
                if (status->reason == HA_REASON_NODE_NEEDED && ha_node_can_be_spared(round, status->subject))
                        stuck |= ha_node_bit(status->subject);
        }
        return stuck;
}

/* Chooses nodes for all resources in their start order, because there may not be enough capacity for all. */
static int steer_all(HaRound *round)
{
        int n = round->c->policy->n_resources;
        AUTO(freep) int *turns = calloc((size_t) n + 1, sizeof(*turns));
        HaNodeSet stuck;

        if (!turns)
                return -ENOMEM;
        for (int i = 0; i < n; i++)
                turns[i] = i;
        qsort_r(turns, (size_t) n, sizeof(*turns), compare_start_orders, round);
        ha_placer_init(&round->placer, round->c, round->d->nodes, round->d->records);
        stuck = steer_cut_off(round);
        round->placer.draining |= stuck;
        for (int i = 0; i < n; i++)
                if (round->c->facts[turns[i]].reach == HA_REACH_OK)
                        steer(round, turns[i]);
        HA_EACH_NODE (node, stuck)
                ha_give_up_node(round, node);
        return 0;
}

/*
 * Returns whether the guest is about to run, and so delays the guests after it in the start order. That is not the case
 * while it waits for a node, for a retry, or for evidence that its old copy has stopped.
 */
static bool is_starting(const HaRound *round, int i)
{
        const HaRecord *r = &round->d->records[i];

        if (round->c->policy->resources[i].section->request != HA_REQUEST_STARTED || !r->is_guarded ||
            round->d->statuses[i].reason != HA_REASON_NONE)
                return false;
        if (!(round->placer.online & ha_node_bit(r->owner)) || ha_node_is_stopping(&round->d->nodes[r->owner]))
                return false;
        return (r->state == HA_STATE_STARTED || r->state == HA_STATE_STOPPED || r->state == HA_STATE_RELOCATE) &&
               ha_get_outcome(r, &round->c->facts[i]) == HA_OUTCOME_NONE;
}

/* Whether a start takes too long. A start that hangs, as in libvirtd, must not keep all later guests down. */
static bool is_overdue(HaRound *round, int i)
{
        const HaRecord *before = &round->c->records[i];
        uint64_t since = round->c->facts[i].order_usec;

        return since > 0 && !before->is_queued && before->order == round->d->records[i].order &&
               !round->d->records[i].is_queued && ha_round_is_due(round, since + HA_START_ORDER_S * USEC_PER_SEC);
}

/* Lets the queued resources start in their order, across all nodes. Resources with the same order start together. */
static void start_in_order(HaRound *round)
{
        const HaFacts *facts = round->c->facts;
        int n = round->c->policy->n_resources, first = HA_NONE;

        for (int i = 0; i < n; i++) {
                if (!is_starting(round, i) || is_overdue(round, i))
                        continue;
                if (first == HA_NONE || facts[i].start_order < facts[first].start_order)
                        first = i;
        }
        for (int i = 0; i < n; i++) {
                if (!round->d->records[i].is_queued || !is_starting(round, i))
                        continue;
                if (facts[i].start_order == facts[first].start_order)
                        round->d->records[i].is_queued = false;
                else
                        round->d->statuses[i] = (HaStatus) { HA_REASON_START_ORDER, first };
        }
}

/* Returns the status of a resource for which no stage of the decision has set a reason. */
static HaStatus explain(const HaRound *round, int i)
{
        const HaCluster *c = round->c;
        const HaRecord *r = &round->d->records[i];
        const HaNodeRecord *n = &round->d->nodes[r->owner];

        if (r->state == HA_STATE_ERROR || r->is_unstoppable)
                return (HaStatus) { r->is_unstoppable ? HA_REASON_STOP_FAILED : HA_REASON_START_FAILED };
        if (c->mode != HA_ARMED)
                return (HaStatus) { HA_REASON_DISARMED };
        if (r->state == HA_STATE_STOPPED && c->policy->resources[i].section->request != HA_REQUEST_STARTED)
                return (HaStatus) { HA_REASON_NONE };
        if (n->state == HA_NODE_LEFT || ha_node_is_stopping(n))
                return (HaStatus) { HA_REASON_NODE_SHUT_DOWN, r->owner,
                                    n->state == HA_NODE_LEFT ? ha_node_get_return(c, r->owner) : 0 };
        if (!c->node_facts[r->owner].is_member)
                return (HaStatus) { HA_REASON_NODE_LOST, r->owner, ha_node_get_deadline(c, n, r->owner) };
        if (!(round->placer.online & ha_node_bit(r->owner)))
                return (HaStatus) { HA_REASON_NODE_SILENT, r->owner };
        if (!r->is_guarded && c->facts[i].found_on == HA_NONE)
                return (HaStatus) { HA_REASON_NOT_FOUND };
        if (r->state != HA_STATE_STARTED || ha_get_outcome(r, &c->facts[i]) != HA_OUTCOME_RUNNING)
                return (HaStatus) { HA_REASON_IN_PROGRESS };
        return (HaStatus) { HA_REASON_NONE };
}

/*
 * Marks a node that is shutting down as evacuated once its guests have migrated. The node waits only for guests that
 * can still be moved.
 */
static void finish_evacuations(HaRound *round)
{
        HaNodeSet busy = 0;

        for (int i = 0; i < round->c->policy->n_resources; i++) {
                const HaRecord *r = &round->d->records[i];
                enum ha_reason reason = round->d->statuses[i].reason;
                const bool may_still_move =
                        reason == HA_REASON_IN_PROGRESS || reason == HA_REASON_RETRY || reason == HA_REASON_NODE_SILENT;

                if (r->state == HA_STATE_MIGRATE || r->state == HA_STATE_RELOCATE || may_still_move)
                        busy |= ha_node_bit(r->owner) | ha_node_bit(r->target);
        }
        for (int i = 0; i < round->c->policy->n_nodes; i++)
                if (round->d->nodes[i].shutdown == HA_SHUTDOWN_MIGRATE && !(busy & ha_node_bit(i)))
                        round->d->nodes[i].is_evacuated = true;
}

int ha_decide(const HaCluster *c, HaDecision *ret)
{
        HaRound round = { .c = c, .d = ret };
        int n = c->policy->n_resources;
        HaNodeSet rebooting = 0;

        if (ha_decision_init(ret, c) < 0)
                return -ENOMEM;
        if (c->quorum_check_usec == 0 || c->quorum_check_usec + HA_QUORUM_CHECK_AGE_MAX_USEC < c->now_usec) {
                for (int i = 0; i < n; i++)
                        ret->statuses[i].reason = HA_REASON_NO_QUORUM;
                ret->wake_usec = c->now_usec + HA_QUORUM_CHECK_INTERVAL_USEC;
                return 0;
        }
        for (int i = 0; i < c->policy->n_nodes; i++) {
                ha_judge_node(&round, i);
                if (ret->nodes[i].state != HA_NODE_UP)
                        rebooting |= ha_node_bit(i);
        }
        for (int i = 0; i < n; i++) {
                ret->records[i].tried &= ~rebooting; /* a reboot may fix what kept the guest from starting there */
                ha_take_evidence(&round, i);
        }
        if (steer_all(&round) < 0)
                return -ENOMEM;
        start_in_order(&round);
        for (int i = 0; i < n; i++)
                if (c->policy->resources[i].section->is_mistyped)
                        ret->statuses[i] = (HaStatus) { HA_REASON_MISTYPED };
                else if (ret->statuses[i].reason == HA_REASON_NONE && ret->records[i].owner != HA_NONE &&
                         !ret->records[i].is_released)
                        ret->statuses[i] = explain(&round, i);
        finish_evacuations(&round);
        ha_decision_finish(ret, c);
        return round.error;
}
