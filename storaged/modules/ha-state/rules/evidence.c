/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes those changes of a resource's state that don't require choosing a node.
 *
 * This file keeps a guest from running twice. A guest is taken from its owner node in only three cases: the owner
 * reports that the guest is gone, the owner has shut down, or the owner is proven to neither run the guest nor write to
 * its disks.
 *
 * Whenever it is unknown whether the guest runs, the resource enters the state `stopped`, in which the owner only
 * reports the guest's state. If a migration's source no longer has the guest, the target always becomes the owner,
 * because it may have resumed the guest.
 */
#include "modules/ha-state/rules/round.h"

/* The resource that is being decided on. */
typedef struct Case {
        HaRound *round;
        int index;
        HaRecord *record;
        const HaFacts *facts;
        enum ha_request request;
        HaStatus *status;
} Case;

static void enter(const Case *k, enum ha_state state)
{
        ha_round_enter(k->round, k->index, state, k->record->owner);
}

static void act(const Case *k, enum ha_action_kind kind, int node)
{
        ha_round_act(k->round, (HaAction) { kind, node, k->index });
}

static void drop_requested_target(const Case *k)
{
        if (k->record->wish != HA_NONE)
                act(k, HA_ACTION_MOVE_FAILED, k->record->wish);
        k->record->wish = HA_NONE;
}

static bool is_moving(const HaRecord *r)
{
        return r->state == HA_STATE_MIGRATE || r->state == HA_STATE_RELOCATE;
}

/* --- putting a guest under HA's control, and releasing it */

static bool is_to_be_released(const Case *k)
{
        const HaRecord *r = k->record;

        if (k->request == HA_REQUEST_IGNORED)
                return !is_moving(r);
        if (k->round->c->mode != HA_DISARMED_IGNORE)
                return false;
        if (r->is_released)
                return true;
        if (r->wish != HA_NONE || ha_round_is_start_pending(k->round, k->index))
                return false;
        return r->state == HA_STATE_STARTED || r->state == HA_STATE_STOPPED || r->state == HA_STATE_FREEZE ||
               r->state == HA_STATE_ERROR;
}

static void release(const Case *k)
{
        HaRecord *r = k->record;
        enum ha_state state = k->request == HA_REQUEST_IGNORED ? HA_STATE_IGNORED : r->state;
        int owner = k->facts->found_on != HA_NONE ? k->facts->found_on : r->owner;

        if (owner != r->owner || state == HA_STATE_IGNORED)
                r->home = HA_NONE;
        if (!r->is_released || owner != r->owner || state != r->state)
                ha_round_enter(k->round, k->index, state, owner);
        drop_requested_target(k);
        ha_record_forget_failures(r);
        r->is_released = true;
        r->is_guarded = false;
        if (state != HA_STATE_IGNORED)
                k->status->reason = HA_REASON_DISARMED;
}

/*
 * Makes the node where the guest is found the resource's owner, as long as no owner has confirmed that it has the
 * guest. Returns true if this decision must make no further change to the resource.
 */
static bool follow(const Case *k)
{
        HaRecord *r = k->record;
        int found = k->facts->found_on;
        bool is_found_elsewhere;

        if (r->owner == HA_NONE) {
                if (found == HA_NONE) {
                        k->status->reason = k->request == HA_REQUEST_IGNORED ? HA_REASON_NONE : HA_REASON_NOT_FOUND;
                        return true;
                }
                /*
                 * Start the numbers of the manager's orders at the current time, so that they don't match the numbers
                 * in old reports about an earlier resource of the same name.
                 */
                r->order = k->round->c->wall_usec > r->order ? k->round->c->wall_usec : r->order;
                r->is_guarded = false;
                ha_round_enter(k->round, k->index, HA_STATE_STOPPED, found);
                return true;
        }
        if (is_moving(r) && r->target == HA_NONE) /* the target was removed from the cluster */
                enter(k, HA_STATE_STOPPED);
        if (is_to_be_released(k)) {
                release(k);
                return true;
        }
        is_found_elsewhere = found != HA_NONE && found != r->owner;
        if (r->is_released || (!r->is_guarded && is_found_elsewhere)) {
                r->is_released = false;
                ha_round_enter(k->round, k->index, r->state == HA_STATE_ERROR ? HA_STATE_ERROR : HA_STATE_STOPPED,
                               found != HA_NONE ? found : r->owner);
                return true;
        }
        r->is_guarded |= found == r->owner && ha_get_outcome(r, k->facts) != HA_OUTCOME_NONE;
        return false;
}

/* --- updating a resource's state from its owner's report */

static void arrive(const Case *k, enum ha_state state)
{
        HaRecord *r = k->record;

        act(k, HA_ACTION_MOVED, r->target);
        if (r->is_evacuating && r->failed_moves > 0) /* the failed targets may accept the guest another time */
                r->tried &= k->facts->unfit;
        r->failed_moves = 0;
        r->is_unstoppable = false;
        ha_round_enter(k->round, k->index, state, r->target);
}

static void fail_move(const Case *k, enum ha_state state)
{
        HaRecord *r = k->record;

        act(k, HA_ACTION_MOVE_FAILED, r->target);
        if (!r->is_commanded && r->is_evacuating)
                r->tried |= ha_node_bit(r->target);
        if (!r->is_commanded && ++r->failed_moves > HA_MOVE_REPEATS)
                r->home = HA_NONE;
        enter(k, state);
}

static void take_move_report(const Case *k, enum ha_outcome outcome)
{
        const HaRound *round = k->round;
        HaRecord *r = k->record;
        bool is_live = r->state == HA_STATE_MIGRATE, is_wanted = k->request == HA_REQUEST_STARTED;

        if (outcome == HA_OUTCOME_FAILED) {
                fail_move(k, is_live ? HA_STATE_STARTED : HA_STATE_STOPPED);
        } else if (is_live && outcome == HA_OUTCOME_MOVED) {
                arrive(k, HA_STATE_STARTED);
        } else if (outcome != HA_OUTCOME_STOPPED) {
                return;
        } else if (is_live) {
                arrive(k, HA_STATE_STOPPED);
        } else if (ha_node_is_online(&round->d->nodes[r->target], &round->c->node_facts[r->target])) {
                arrive(k, is_wanted ? HA_STATE_STARTED : HA_STATE_STOPPED);
                r->is_queued = is_wanted;
        } else {
                fail_move(k, HA_STATE_STOPPED);
        }
}

static void take_stop_report(const Case *k, enum ha_outcome outcome)
{
        HaRecord *r = k->record;

        if (outcome != HA_OUTCOME_STOPPED && outcome != HA_OUTCOME_FAILED)
                return;
        r->stop_timeout_s = HA_NONE;
        r->is_unstoppable = outcome == HA_OUTCOME_FAILED;
        ha_record_forget_failures(r);
        enter(k, r->is_unstoppable ? HA_STATE_ERROR : HA_STATE_STOPPED);
        if (r->is_unstoppable) {
                drop_requested_target(k);
                act(k, HA_ACTION_ERROR, r->owner);
        }
}

static void take_report(const Case *k)
{
        HaRecord *r = k->record;
        enum ha_outcome outcome = ha_get_outcome(r, k->facts);
        const HaNodeRecord *owner = &k->round->d->nodes[r->owner];

        /*
         * Forget the loss of the guest's last node once the guest runs again, or when `disabled` is requested. That
         * request is how an administrator ends a wait for missing data.
         */
        if (outcome == HA_OUTCOME_RUNNING ? r->state != HA_STATE_FENCE
                                          : r->state == HA_STATE_STARTED && k->request == HA_REQUEST_DISABLED) {
                r->published_s = r->lost_s = 0;
                r->was_stopped_at_loss = false;
        }
        if (is_moving(r)) {
                take_move_report(k, outcome);
        } else if (r->state == HA_STATE_REQUEST_STOP) {
                take_stop_report(k, outcome);
        } else if (r->state == HA_STATE_STARTED && r->boots != owner->boots) {
                enter(k, HA_STATE_STOPPED);
        } else if (r->state == HA_STATE_STOPPED && outcome != HA_OUTCOME_NONE) {
                /* Requesting `disabled` clears an error, so don't repeat the stop that has caused the error. */
                r->is_unstoppable &= outcome == HA_OUTCOME_RUNNING && k->request == HA_REQUEST_DISABLED;
                if (outcome == HA_OUTCOME_RUNNING && !r->is_unstoppable)
                        enter(k, HA_STATE_STARTED);
        }
}

/* --- applying the state that the administrator has requested */

/* Whether the resource stays with an owner that has shut down. */
static bool awaits_owner(const Case *k)
{
        const HaNodeRecord *n = &k->round->d->nodes[k->record->owner];

        return n->state == HA_NODE_LEFT && n->shutdown == HA_SHUTDOWN_FREEZE &&
               (!n->is_freeze_brief || !ha_round_is_due(k->round, ha_node_get_return(k->round->c, k->record->owner)));
}

static void take_request(const Case *k)
{
        HaRecord *r = k->record;

        if (k->round->c->mode != HA_ARMED)
                return;
        if (r->state == HA_STATE_FREEZE && !awaits_owner(k))
                enter(k, HA_STATE_STOPPED);
        if (r->state == HA_STATE_ERROR && k->request == HA_REQUEST_DISABLED) {
                ha_record_forget_failures(r);
                enter(k, HA_STATE_STOPPED);
        }
        if (r->state == HA_STATE_STARTED && (k->request == HA_REQUEST_STOPPED || k->request == HA_REQUEST_DISABLED))
                enter(k, HA_STATE_REQUEST_STOP);
}

/* --- recovering resources whose owner is lost or has shut down */

/* Returns a node on which a guest that is not registered with storaged-guard may be running unnoticed, or HA_NONE. */
static int find_unaccounted_node(const HaRound *round)
{
        for (int i = 0; i < round->c->policy->n_nodes; i++) {
                const HaNodeRecord *n = &round->d->nodes[i];
                const bool has_strong_proof = n->proof != HA_PROOF_NONE && n->proof != HA_PROOF_WATCHDOG;

                if (!ha_node_is_online(n, &round->c->node_facts[i]) && n->state != HA_NODE_LEFT && !has_strong_proof)
                        return i;
        }
        return HA_NONE;
}

static enum ha_proof prove_not_running(const Case *k)
{
        const HaRound *round = k->round;
        int node = k->record->owner, unaccounted = k->record->is_guarded ? HA_NONE : find_unaccounted_node(round);
        const HaNodeRecord *n = &round->d->nodes[node];
        bool is_member = round->c->node_facts[node].is_member;

        if (unaccounted != HA_NONE)
                *k->status = (HaStatus) { HA_REASON_UNGUARDED, unaccounted };
        else if (n->state == HA_NODE_LEFT)
                return HA_PROOF_LEFT;
        /* The node was down when the resource entered the state `fence`. It is up again, so it has rebooted. */
        else if (n->state == HA_NODE_UP && is_member)
                return HA_PROOF_REBOOT;
        else if (n->proof != HA_PROOF_NONE)
                return n->proof;
        else if (!ha_node_is_guarded(n))
                *k->status = (HaStatus) { HA_REASON_NO_WATCHDOG, node };
        else
                *k->status =
                        (HaStatus) { HA_REASON_MAY_RUN, node, is_member ? 0 : ha_node_get_deadline(round->c, n, node) };
        return HA_PROOF_NONE;
}

/*
 * Returns the kind of evidence that the guest's copy on its old node can't write. A paused guest's writes may still be
 * queued in that node's kernel, so each storage that can fence the node must have done so. If a storage can't fence,
 * storaged-guard has let the watchdog reset the node instead.
 */
static enum ha_proof prove_not_writing(const Case *k, enum ha_proof does_not_run)
{
        HaNodeSet node = ha_node_bit(k->record->owner);
        const HaNodeRecord *n = &k->round->d->nodes[k->record->owner];
        enum ha_proof proof = k->facts->n_storages > 0 ? HA_PROOF_STORAGE : HA_PROOF_WATCHDOG;

        if (does_not_run != HA_PROOF_WATCHDOG)
                return does_not_run;
        for (size_t i = 0; i < k->facts->n_storages; i++) {
                const HaStorage *s = &k->round->c->storages[k->facts->storages[i]];
                const bool can_be_fenced = s->can_fence & node;
                Evidence e = ha_node_get_evidence(n, can_be_fenced);

                e.is_fenced = s->fenced & node;
                /* A node goes on standby only after it has stopped its last HA guest, and released the disks. */
                e.has_shut_down = n->is_on_standby && !can_be_fenced;
                if (proof_judge(&e) == PROOF_NONE) {
                        *k->status = (HaStatus) { HA_REASON_MAY_WRITE, k->facts->storages[i] };
                        return HA_PROOF_NONE;
                }
                if (!e.is_fenced)
                        proof = HA_PROOF_WATCHDOG;
        }
        return proof;
}

static void take_proofs(const Case *k)
{
        HaRecord *r = k->record;
        enum ha_proof does_not_run = prove_not_running(k), cannot_write = prove_not_writing(k, does_not_run);

        if (cannot_write == HA_PROOF_NONE)
                return;
        ha_round_act(k->round, (HaAction) { HA_ACTION_PROVEN, r->owner, k->index, does_not_run, cannot_write });
        r->is_guarded = true;
        r->is_unstoppable = false;
        if (r->target != HA_NONE)
                arrive(k, HA_STATE_STOPPED);
        else
                enter(k, HA_STATE_RECOVERY);
}

/*
 * Records when the owner was lost, and when it last published the guest's disks. An earlier loss stays if the guest has
 * not run since. What a node reports after a reboot is ignored. Nor does its report cover a guest that it had not
 * confirmed, because HA was not watching that guest's disks.
 */
static void note_loss(const Case *k)
{
        const HaNodeFacts *f = &k->round->c->node_facts[k->record->owner];
        const HaNodeRecord *n = &k->round->d->nodes[k->record->owner];
        const bool may_have_run_on = n->state == HA_NODE_DOWN && !ha_node_is_guarded(n);
        HaRecord *r = k->record;

        if (r->lost_s > 0)
                return;
        r->was_stopped_at_loss = r->state == HA_STATE_STOPPED && r->is_guarded;
        r->published_s = n->proof == HA_PROOF_REBOOT || !r->is_guarded ? 0 : f->published_s;
        r->lost_s = f->member_s > 0 && !may_have_run_on ? f->member_s : k->round->c->wall_usec / USEC_PER_SEC;
}

static void take_owner_down(const Case *k)
{
        HaRecord *r = k->record;
        int target = r->state == HA_STATE_MIGRATE ? r->target : HA_NONE;
        const bool is_active = r->state == HA_STATE_STARTED || r->state == HA_STATE_REQUEST_STOP || is_moving(r);
        const bool may_recover = k->request != HA_REQUEST_DISABLED && k->round->c->mode == HA_ARMED;

        drop_requested_target(k);
        if (r->state == HA_STATE_RELOCATE)
                act(k, HA_ACTION_MOVE_FAILED, r->target);
        if (is_active || (r->state == HA_STATE_STOPPED && may_recover)) {
                note_loss(k);
                enter(k, HA_STATE_FENCE);
                r->target = target;
        }
}

static void take_owner_left(const Case *k)
{
        const HaCluster *c = k->round->c;
        HaRecord *r = k->record;
        const HaNodeRecord *n = &k->round->d->nodes[r->owner];
        bool will_return = n->shutdown == HA_SHUTDOWN_MIGRATE || n->is_in_maintenance;

        drop_requested_target(k);
        if (r->state == HA_STATE_MIGRATE) {
                arrive(k, HA_STATE_STOPPED);
                return;
        }
        if (r->state == HA_STATE_RELOCATE)
                fail_move(k, HA_STATE_STOPPED);
        if (r->state == HA_STATE_STARTED || r->state == HA_STATE_REQUEST_STOP)
                enter(k, HA_STATE_STOPPED);
        if (r->state != HA_STATE_STOPPED || c->mode != HA_ARMED)
                return;
        if (awaits_owner(k)) {
                enter(k, HA_STATE_FREEZE);
                return;
        }
        if (k->request == HA_REQUEST_DISABLED || (k->request == HA_REQUEST_STOPPED && will_return))
                return;
        if (!ha_round_is_due(k->round, ha_node_get_grace(c, r->owner)))
                return;
        if (will_return && r->home == HA_NONE)
                r->home = r->owner;
        take_proofs(k);
}

void ha_take_evidence(HaRound *round, int resource)
{
        HaRecord *r = &round->d->records[resource];
        const Case k = { round,
                         resource,
                         r,
                         &round->c->facts[resource],
                         round->c->policy->resources[resource].section->request,
                         &round->d->statuses[resource] };
        int owner;

        if (follow(&k))
                return;
        if (r->is_guarded)
                take_report(&k);
        take_request(&k);
        /* Repeat for each new owner, because a migration may hand the guest to a node that is gone, too. */
        do {
                owner = r->owner;
                if (round->d->nodes[owner].state == HA_NODE_DOWN)
                        take_owner_down(&k);
                else if (round->d->nodes[owner].state == HA_NODE_LEFT)
                        take_owner_left(&k);
                if (r->state == HA_STATE_FENCE)
                        take_proofs(&k);
        } while (owner != r->owner);
}
