/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rules of a node's HA agent. The agent carries out each order of the manager once, and never retries by itself,
 * because the manager counts the attempts.
 */
#include "modules/ha-state/rules/agent.h"

enum ha_join ha_node_join(HaNodeRecord *n, const char *boot_id, unsigned watchdog_s)
{
        if (n->state == HA_NODE_LEFT || strncmp(n->boot_id, boot_id, sizeof(n->boot_id) - 1) != 0) {
                (void) snprintf(n->boot_id, sizeof(n->boot_id), "%s", boot_id);
                n->boots++;
                n->shutdown = HA_SHUTDOWN_NONE;
                n->is_evacuated = n->is_freeze_brief = false;
                if (n->state == HA_NODE_DOWN)
                        n->proof = HA_PROOF_REBOOT;
                else
                        n->state = HA_NODE_UP;
        } else if (n->state == HA_NODE_DOWN) {
                return n->proof == HA_PROOF_REBOOT ? HA_JOIN_WAIT : HA_JOIN_REBOOT;
        }
        /*
         * Always raise the record's version number, so that a manager that is about to mark the node down has to decide
         * again.
         */
        n->number++;
        n->watchdog_s = watchdog_s;
        n->is_on_standby = false;
        return n->state == HA_NODE_UP ? HA_JOIN_RESUME : HA_JOIN_WAIT;
}

void ha_node_stand_by(HaNodeRecord *n)
{
        if (n->state != HA_NODE_UP || n->watchdog_s == 0)
                return;
        n->watchdog_s = 0;
        n->is_on_standby = true;
        n->number++;
}

void ha_node_begin_shutdown(HaNodeRecord *n, enum ha_shutdown_policy policy, bool is_reboot)
{
        if (n->state != HA_NODE_UP || n->shutdown != HA_SHUTDOWN_NONE)
                return;
        if (policy == HA_POLICY_MIGRATE)
                n->shutdown = HA_SHUTDOWN_MIGRATE;
        else if (policy == HA_POLICY_FREEZE || (policy == HA_POLICY_CONDITIONAL && is_reboot))
                n->shutdown = HA_SHUTDOWN_FREEZE;
        else
                n->shutdown = HA_SHUTDOWN_FAILOVER;
        n->is_freeze_brief = policy == HA_POLICY_CONDITIONAL && is_reboot;
        n->number++;
}

void ha_node_leave(HaNodeRecord *n)
{
        if (n->state != HA_NODE_UP)
                return;
        n->state = HA_NODE_LEFT;
        n->number++;
}

void ha_node_note_off(HaNodeRecord *n, uint64_t fences)
{
        const bool has_strong_proof = n->proof != HA_PROOF_NONE && n->proof != HA_PROOF_WATCHDOG;

        if (n->state != HA_NODE_DOWN || n->fences != fences || has_strong_proof)
                return;
        n->proof = HA_PROOF_POWER;
        n->number++;
}

bool ha_node_is_confirmed_off(const HaNodeRecord *n)
{
        return n->state == HA_NODE_DOWN && n->proof == HA_PROOF_CONFIRMED;
}

bool ha_needs_watchdog(const HaRecord *r, int self, const HaLocal *local)
{
        if (r->state == HA_STATE_NEW || r->is_released)
                return false;
        if (local->copy != HA_COPY_NONE || local->is_busy || r->target == self)
                return true;
        return r->owner == self && (!r->is_guarded || r->state == HA_STATE_STARTED);
}

/* Returns whether the guest stays on its node: it is neither moving nor waiting for a failover. */
static bool stays_on_owner(const HaRecord *r)
{
        return r->state == HA_STATE_STOPPED || r->state == HA_STATE_STARTED || r->state == HA_STATE_REQUEST_STOP ||
               r->state == HA_STATE_FREEZE || r->state == HA_STATE_ERROR;
}

bool ha_gate_admits(const HaRecord *r, const HaNodeRecord *n, int self, enum ha_entry entry)
{
        if (n->state == HA_NODE_DOWN || n->state == HA_NODE_LEFT)
                return false;
        if (r->state == HA_STATE_NEW || r->is_released)
                return true;
        if (n->state != HA_NODE_UP || n->is_on_standby || ha_node_is_stopping(n))
                return false;
        if (entry == HA_ENTRY_INCOMING)
                return r->target == self && (r->state == HA_STATE_MIGRATE || r->state == HA_STATE_FENCE);
        if (entry == HA_ENTRY_RESUME)
                return r->owner == self && r->state != HA_STATE_FENCE && r->state != HA_STATE_RECOVERY;
        if (entry == HA_ENTRY_MANUAL)
                return r->owner == self && stays_on_owner(r);
        return r->owner == self && r->state == HA_STATE_STARTED && !r->is_queued && r->boots == n->boots;
}

static enum ha_step next_as_owner(const HaRecord *r, const HaNodeRecord *n, bool is_running)
{
        switch (r->state) {
        case HA_STATE_STOPPED:
                return HA_STEP_REPORT;
        case HA_STATE_STARTED:
                /*
                 * Don't start the guest if the node is still on standby, because arming its watchdog has then failed.
                 */
                if (is_running || n->is_on_standby)
                        return HA_STEP_REPORT;
                return ha_gate_admits(r, n, r->owner, HA_ENTRY_START) ? HA_STEP_START : HA_STEP_WAIT;
        case HA_STATE_REQUEST_STOP:
        case HA_STATE_RELOCATE:
                return is_running ? HA_STEP_STOP : HA_STEP_REPORT;
        case HA_STATE_MIGRATE:
                return is_running ? HA_STEP_MIGRATE : HA_STEP_REPORT;
        default:
                return HA_STEP_WAIT;
        }
}

/*
 * Returns whether the guest has failed over from this node, and has not run since. The record's state does not matter,
 * because a guest that can't start passes through several states while the manager tries other nodes. `origin` alone is
 * not enough either: the manager clears it when it sends the guest back, and that move can fail.
 */
static bool has_last_run_here(const HaRecord *r, int self)
{
        const bool was_rescued_from_here = r->rescued_fence > 0 && r->rescued_from == self;

        return r->lost_s > 0 && (r->origin == self || was_rescued_from_here);
}

enum ha_step ha_agent_next(const HaRecord *r, const HaNodeRecord *n, int self, const HaLocal *local)
{
        const bool has_guest = local->is_defined || local->copy == HA_COPY_RUNNING;
        const bool can_answer = r->is_guarded || (has_guest && !n->is_on_standby);

        if (r->state == HA_STATE_NEW || r->is_released)
                return HA_STEP_RELEASE;
        if (n->state != HA_NODE_UP || local->is_busy || r->target == self)
                return HA_STEP_WAIT;
        if (local->copy == HA_COPY_INCOMING)
                return HA_STEP_DISCARD;
        /*
         * Keep the local definition of a guest that has failed over from this node. The definition may name disk layers
         * that were never published, in which case the guest may be sent back here.
         */
        if (r->owner != self && has_last_run_here(r, self) && local->copy == HA_COPY_NONE)
                return HA_STEP_WAIT;
        /*
         * Evict another node's guest only after that node has confirmed that it has the guest. Until then, the record
         * may name the wrong owner.
         */
        if (r->owner != self)
                return r->is_guarded && (local->copy != HA_COPY_NONE || local->is_defined) ? HA_STEP_EVICT
                                                                                           : HA_STEP_WAIT;
        if (local->answered == r->order || !can_answer)
                return HA_STEP_WAIT;
        return next_as_owner(r, n, local->copy == HA_COPY_RUNNING);
}

enum ha_orphan_fate ha_judge_orphan(const HaRecord *r, const HaOrphanFacts *f)
{
        if (!f->is_domain && !f->has_mistakes)
                return HA_ORPHAN_FORGET;
        if (r->state == HA_STATE_NEW || r->is_released)
                return HA_ORPHAN_KEEP;
        /*
         * Release the guest from HA if an administrator is recovering it here by hand. Otherwise, once the guest is in
         * resources.cfg again, its record would still name the old owner, and the guest would be killed here.
         */
        if (f->is_defined_here)
                return HA_ORPHAN_RELEASE;
        /*
         * Keep the record if the owner is lost. That node's guard still knows the guest, so the failover can continue
         * once resources.cfg is corrected.
         */
        return f->is_owner_lost && r->target == HA_NONE ? HA_ORPHAN_KEEP : HA_ORPHAN_RELEASE;
}
