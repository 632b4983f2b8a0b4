/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the changes of a resource's state for which a node has to be chosen: starts, moves, recoveries, and retries
 * after a failed start. Nothing here is needed to keep a guest from running twice. All retries are counted and limited,
 * so that guests eventually stop moving in a cluster without faults.
 */
#include "modules/ha-state/rules/round.h"

/* the pause before a start is retried; it and the pause below double with each failure */
#define START_PAUSE_USEC (2 * USEC_PER_SEC)
#define MOVE_PAUSE_USEC (10 * USEC_PER_SEC)
#define DOUBLINGS_MAX 5u

static void set_reason(HaRound *round, int i, enum ha_reason reason)
{
        round->d->statuses[i] = (HaStatus) { reason, round->d->records[i].owner };
}

static bool has_paused(HaRound *round, int i, uint64_t first_usec, unsigned failures, enum ha_reason reason)
{
        uint64_t due =
                round->c->facts[i].report.usec + (first_usec << (failures < DOUBLINGS_MAX ? failures : DOUBLINGS_MAX));

        if (ha_round_is_due(round, due))
                return true;
        round->d->statuses[i] = (HaStatus) { reason, HA_NONE, due };
        return false;
}

static void queue_start(HaRound *round, int i, int node)
{
        ha_round_enter(round, i, HA_STATE_STARTED, node);
        round->d->records[i].is_queued = true;
}

static void begin_move(HaRound *round, int i, int node, bool may_be_live)
{
        HaRecord *r = &round->d->records[i];
        const HaFacts *f = &round->c->facts[i];
        bool is_live = may_be_live && f->can_migrate && ha_get_outcome(r, f) == HA_OUTCOME_RUNNING;

        ha_round_enter(round, i, is_live ? HA_STATE_MIGRATE : HA_STATE_RELOCATE, r->owner);
        r->target = node;
}

static void grant_requested_target(HaRound *round, int i)
{
        HaRecord *r = &round->d->records[i];
        int node = r->wish;

        r->wish = HA_NONE;
        if (node == r->owner)
                return;
        if (!(round->placer.online & ~round->placer.draining & ha_node_bit(node))) {
                ha_round_act(round, (HaAction) { HA_ACTION_MOVE_FAILED, node, i });
                return;
        }
        begin_move(round, i, node, r->is_requested_target_live);
        r->is_commanded = true;
}

static bool awaits_turn(const HaRound *round, int i)
{
        const HaRecord *records = round->d->records;
        const HaCluster *c = round->c;
        unsigned n = 0;

        if (c->max_migrations == 0 || !c->facts[i].can_migrate ||
            ha_get_outcome(&records[i], &c->facts[i]) != HA_OUTCOME_RUNNING)
                return false;
        for (int k = 0; k < c->policy->n_resources; k++)
                n += records[k].state == HA_STATE_MIGRATE && records[k].owner == records[i].owner;
        return n >= c->max_migrations;
}

/* Begins or postpones an automatic move. Returns false if the move has failed too often. */
static bool try_move(HaRound *round, int i, int node)
{
        HaRecord *r = &round->d->records[i];
        bool is_evacuating = round->placer.draining & ha_node_bit(r->owner);

        if (is_evacuating && !r->is_evacuating)
                r->failed_moves = 0;
        r->is_evacuating = is_evacuating;
        if (r->failed_moves > HA_MOVE_REPEATS) {
                set_reason(round, i, HA_REASON_MOVE_FAILED);
                return false;
        }
        if (r->failed_moves > 0 && !has_paused(round, i, MOVE_PAUSE_USEC, r->failed_moves - 1, HA_REASON_RETRY))
                return true;
        if (awaits_turn(round, i)) {
                set_reason(round, i, HA_REASON_IN_PROGRESS);
                return true;
        }
        if (is_evacuating && r->home == HA_NONE)
                r->home = r->owner;
        begin_move(round, i, node, true);
        return true;
}

/* Queues the start of a stopped guest, or first moves the guest to a node where it may run. */
static void start(HaRound *round, int i)
{
        HaRecord *r = &round->d->records[i];
        HaChoice choice = ha_place(&round->placer, i);

        if (choice.node != HA_NONE && choice.node != r->owner) {
                if (try_move(round, i, choice.node) ||
                    ha_place_check(&round->placer, i, r->owner).reason != HA_REASON_NONE)
                        return;
                set_reason(round, i, HA_REASON_NONE);
        } else if (choice.node == HA_NONE || choice.status.reason == HA_REASON_APART) {
                round->d->statuses[i] = choice.status;
                if (r->state != HA_STATE_STOPPED)
                        ha_round_enter(round, i, HA_STATE_STOPPED, r->owner);
                return;
        }
        if (!r->is_queued)
                queue_start(round, i, r->owner);
}

static void recover(HaRound *round, int i, enum ha_request request)
{
        HaRecord *r = &round->d->records[i];
        HaChoice choice;

        ha_record_forget_failures(r);
        if (request == HA_REQUEST_DISABLED) {
                ha_round_enter(round, i, HA_STATE_STOPPED, r->owner);
                return;
        }
        choice = ha_place(&round->placer, i);
        if (choice.node == HA_NONE || choice.status.reason == HA_REASON_APART) {
                round->d->statuses[i] = choice.status;
                return;
        }
        ha_round_act(round, (HaAction) { HA_ACTION_RECOVERED, choice.node, i });
        if (request == HA_REQUEST_STARTED) {
                r->origin = r->origin == HA_NONE ? r->owner : r->origin;
                r->rescued_from = r->owner;
                r->rescued_fence = r->owner == HA_NONE ? 0 : round->d->nodes[r->owner].fences;
                queue_start(round, i, choice.node);
        } else {
                ha_round_enter(round, i, HA_STATE_STOPPED, choice.node);
                /*
                 * Count the guest on its chosen node. Otherwise all stopped guests would be assigned to the same node.
                 */
                round->placer.guests[choice.node]++;
        }
}

/*
 * Retries a failed start max_restart times on the same node, and then on max_relocate other nodes. If no other node is
 * available, a retry on the owner counts as a relocation.
 */
static void repeat_start(HaRound *round, int i)
{
        const HaSection *config = round->c->policy->resources[i].section;
        HaRecord *r = &round->d->records[i];
        int node;

        if (r->restarts < config->max_restart) {
                if (has_paused(round, i, START_PAUSE_USEC, r->restarts, HA_REASON_RETRY)) {
                        r->restarts++;
                        queue_start(round, i, r->owner);
                }
                return;
        }
        if (r->relocations >= config->max_relocate) {
                ha_round_enter(round, i, HA_STATE_ERROR, r->owner);
                ha_round_act(round, (HaAction) { HA_ACTION_ERROR, r->owner, i });
                return;
        }
        r->tried = (r->relocations > 0 ? r->tried : 0) | ha_node_bit(r->owner);
        node = ha_place(&round->placer, i).node;
        if (ha_node_bit(node) & ~r->tried)
                begin_move(round, i, node, false);
        else if (has_paused(round, i, START_PAUSE_USEC, r->relocations, HA_REASON_RETRY))
                queue_start(round, i, r->owner);
        else
                return;
        r->restarts = 0;
        r->relocations++;
}

/* Moves a running guest if there is a better node, and otherwise leaves it where it is. */
static void keep_running(HaRound *round, int i)
{
        HaRecord *r = &round->d->records[i];
        HaChoice choice;
        bool has_better_node, awaits_block_job;

        /* The other nodes stay in `tried`, or failback would return the guest to a node where it can't start. */
        r->tried &= ~ha_node_bit(r->owner);
        if (r->restarts + r->relocations > 0 &&
            ha_round_is_due(round, round->c->facts[i].report.usec + HA_STABLE_S * USEC_PER_SEC))
                r->restarts = r->relocations = 0;
        if (r->home == r->owner && !(round->placer.draining & ha_node_bit(r->owner)))
                r->home = HA_NONE;
        choice = ha_place(&round->placer, i);
        has_better_node = choice.node != HA_NONE && choice.node != r->owner;
        awaits_block_job = r->failed_moves > 0 && round->c->facts[i].has_block_job &&
                           round->d->nodes[r->owner].shutdown == HA_SHUTDOWN_NONE;
        if (choice.node != r->owner && !round->c->facts[i].can_migrate &&
            round->c->facts[i].unfit & ha_node_bit(choice.node))
                round->d->statuses[i] = (HaStatus) { HA_REASON_UNFIT, choice.node }; /* a move would stop the guest */
        else if (has_better_node && awaits_block_job)
                set_reason(round, i, HA_REASON_RETRY);
        else if (has_better_node)
                (void) try_move(round, i, choice.node);
        else if (choice.status.reason != HA_REASON_NONE)
                round->d->statuses[i] = choice.status;
        /*
         * Reset the count of failed moves only while no guest is moving. Another guest's move may make the better node
         * look unavailable until that move fails.
         */
        else if (round->placer.n_moving == 0)
                r->failed_moves = 0;
}

static bool lacks_storage(const HaCluster *c, int i, int node)
{
        for (size_t k = 0; k + c->facts[i].n_optional < c->facts[i].n_storages; k++)
                if (!(c->storages[c->facts[i].storages[k]].active & ha_node_bit(node)))
                        return true;
        return false;
}

/*
 * Restarts a guest that has lost access to its disks, but only if some node could start it. That may be the guest's own
 * node, if the storage works there and only the guest's open files have become unusable.
 */
static void rescue(HaRound *round, int i)
{
        const HaFacts *f = &round->c->facts[i];
        const HaRecord *r = &round->d->records[i];
        const uint64_t due = f->cut_off_usec > 0 ? f->cut_off_usec + HA_CUT_OFF_S * USEC_PER_SEC : 0;
        const HaChoice choice = ha_place(&round->placer, i);
        const bool has_fit_node = ha_node_bit(choice.node) & ~f->unfit;
        const bool restarts_in_place =
                f->reach == HA_REACH_FAILS && !lacks_storage(round->c, i, r->owner) && !has_fit_node;

        if (restarts_in_place && due > 0 && ha_round_is_due(round, due))
                ha_round_enter(round, i, HA_STATE_REQUEST_STOP, r->owner);
        else if (choice.node == HA_NONE)
                round->d->statuses[i] = choice.status;
        else if (f->unfit & ha_node_bit(choice.node))
                round->d->statuses[i] = (HaStatus) { HA_REASON_UNFIT, choice.node };
        else if (due == 0 || choice.node == r->owner || !ha_round_is_due(round, due))
                round->d->statuses[i] = (HaStatus) { HA_REASON_CUT_OFF, r->owner, due };
        else if (f->reach == HA_REACH_FAILS && r->failed_moves <= HA_MOVE_REPEATS)
                begin_move(round, i, choice.node, false);
        else
                set_reason(round, i, HA_REASON_NODE_NEEDED);
}

static bool has_fit_alternative(HaRound *round, int i)
{
        HaRecord *r = &round->d->records[i];
        const HaNodeSet tried = r->tried;
        int node;

        r->tried |= ha_node_bit(r->owner);
        node = ha_place(&round->placer, i).node;
        r->tried = tried;
        return ha_node_bit(node) & ~round->c->facts[i].unfit;
}

/*
 * Sends a guest that can't start after a failover back to the node where it last ran. The other nodes may lack the
 * guest's last changes, or something that no check detects.
 */
static void return_to_origin(HaRound *round, int i)
{
        HaRecord *r = &round->d->records[i];
        const int node = r->origin;

        if (node == HA_NONE || r->is_unstoppable || round->c->mode != HA_ARMED)
                return;
        if (ha_place_check(&round->placer, i, node).reason != HA_REASON_NONE)
                return;
        r->origin = HA_NONE;
        r->tried |= ha_node_bit(r->owner);
        if (node != r->owner)
                begin_move(round, i, node, false);
}

static void steer_started(HaRound *round, int i, enum ha_outcome outcome)
{
        HaRecord *r = &round->d->records[i];
        HaNodeSet unfit = outcome == HA_OUTCOME_ENDED ? 0 : round->c->facts[i].unfit & ha_node_bit(r->owner);

        /*
         * Don't treat the node as unfit if the start is only blocked and no other node is fit. The prediction may be
         * wrong, as when a hook creates the missing bridge, and a blocked start does not confirm it.
         */
        if (unfit && outcome == HA_OUTCOME_BLOCKED && !has_fit_alternative(round, i))
                unfit = 0;
        /* Reset the count of failed moves, because a guest that could not migrate may still start on another node. */
        if (outcome == HA_OUTCOME_ENDED)
                r->failed_moves = 0;
        if (outcome == HA_OUTCOME_RUNNING) {
                r->is_queued = false;
                if (r->origin != HA_NONE &&
                    ha_round_is_due(round, round->c->facts[i].report.usec + HA_STABLE_S * USEC_PER_SEC))
                        r->origin = HA_NONE;
                if (round->c->facts[i].reach == HA_REACH_OK)
                        keep_running(round, i);
                else
                        rescue(round, i);
        } else if (r->is_queued) {
                start(round, i);
        } else if (outcome != HA_OUTCOME_NONE && (unfit || lacks_storage(round->c, i, r->owner))) {
                /* The node is at fault, so the failure does not count against the guest's tries. */
                r->tried |= unfit;
                r->lacking |= unfit;
                ha_round_enter(round, i, HA_STATE_STOPPED, r->owner);
        } else if (outcome == HA_OUTCOME_BLOCKED) {
                if (r->lost_s > 0 && r->origin != r->owner)
                        return_to_origin(round, i);
                if (r->state == HA_STATE_STARTED && has_paused(round, i, START_PAUSE_USEC, 0, HA_REASON_BLOCKED))
                        queue_start(round, i, r->owner);
        } else if (outcome == HA_OUTCOME_ENDED && round->c->facts[i].report.ran_usec >= HA_STABLE_S * USEC_PER_SEC) {
                r->restarts = r->relocations = 0;
                queue_start(round, i, r->owner);
        } else if (outcome != HA_OUTCOME_NONE) {
                repeat_start(round, i);
        }
}

void ha_steer(HaRound *round, int resource)
{
        enum ha_request request = round->c->policy->resources[resource].section->request;
        HaRecord *r = &round->d->records[resource];
        enum ha_outcome outcome = ha_get_outcome(r, &round->c->facts[resource]);
        bool is_online = round->placer.online & ha_node_bit(r->owner);
        bool is_idle_and_movable = r->state == HA_STATE_STOPPED && r->is_guarded && request != HA_REQUEST_DISABLED;

        if (r->is_released || request == HA_REQUEST_IGNORED)
                return;
        if (r->state == HA_STATE_RECOVERY || (is_idle_and_movable && ha_node_is_out_on_standby(round, r->owner))) {
                r->wish = HA_NONE;
                recover(round, resource, request);
                return;
        }
        if (r->state == HA_STATE_ERROR && request == HA_REQUEST_STARTED && is_online)
                return_to_origin(round, resource);
        if (r->state != HA_STATE_STARTED && r->state != HA_STATE_STOPPED)
                return;
        if (request != HA_REQUEST_STARTED) /* the next request to start tries the unfit nodes again */
                r->tried &= ~round->c->facts[resource].unfit;
        r->tried &= ~(r->lacking & round->placer.online & ~round->c->facts[resource].unfit);
        r->lacking &= r->tried;
        /* A command that was accepted is carried out, even if HA has been disarmed since. */
        if (r->wish != HA_NONE) {
                if (is_online && (outcome != HA_OUTCOME_NONE || r->is_queued))
                        grant_requested_target(round, resource);
        } else if (round->c->mode == HA_DISARMED_FREEZE && !ha_round_is_start_pending(round, resource)) {
                ha_round_enter(round, resource, HA_STATE_FREEZE, r->owner);
        } else if (round->c->mode != HA_ARMED || !is_online || ha_node_is_stopping(&round->d->nodes[r->owner])) {
                return;
        } else if (r->state == HA_STATE_STARTED) {
                steer_started(round, resource, outcome);
        } else if (request == HA_REQUEST_STARTED && r->is_guarded && outcome != HA_OUTCOME_NONE) {
                start(round, resource);
        }
}
