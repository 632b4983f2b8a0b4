/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Simulates a node's guard (storaged-guard), its HA agent, and the guests that they act on. */
#include "cluster/quorum-check.h"
#include "world.h"

#define WORK_USEC SECONDS(1)
#define RESUME_PATIENCE_USEC SECONDS(5)
#define LEAVE_PATIENCE_USEC SECONDS(12)

enum migration_phase {
        PHASE_CONNECT,
        PHASE_COPY,
        PHASE_RESUME,
};

int world_find_running(const World *w, const WorldGuest *g)
{
        for (int i = 0; i < w->n_nodes; i++)
                if (g->copies[i].state == HA_COPY_RUNNING && !g->copies[i].is_paused)
                        return i;
        return HA_NONE;
}

static void kill_copy(Copy *c)
{
        c->state = HA_COPY_NONE;
        c->reach = HA_REACH_OK;
        c->is_paused = c->may_resume = false;
}

static void run_copy(World *w, WorldGuest *g, int node)
{
        Copy *c = &g->copies[node];

        world_check_entry(w, g, node);
        c->state = HA_COPY_RUNNING;
        c->is_defined = true;
        c->may_resume = false;
        c->started_usec = w->now;
        world_note(w, "%s runs on %s", g->id, w->names[node]);
}

/* --- simulating a node's guard */

static void thaw(World *w, int node)
{
        VEC_EACH (g, &w->guests) {
                Copy *c = &g->copies[node];

                if (c->is_paused && c->state == HA_COPY_RUNNING)
                        world_check_entry(w, g, node);
                c->is_paused = false;
        }
        world_note(w, "%s may run guests", w->names[node]);
}

static HaGuardFacts get_guard_facts(const World *w, int node)
{
        HaGuardFacts f = { .now_usec = w->now, .are_guests_paused = true, .can_be_fenced = true };

        VEC_EACH (g, &w->guests) {
                const Copy *c = &g->copies[node];

                if (c->state == HA_COPY_NONE)
                        continue;
                f.are_guests_paused &= c->is_paused || !c->is_guarded || w->mutant == MUTANT_NO_PAUSE;
                for (size_t i = 0; i < g->facts.n_storages && w->mutant != MUTANT_NO_RESET; i++)
                        f.can_be_fenced &= (w->storages[g->storages[i]].can_fence & ha_node_bit(node)) != 0;
        }
        return f;
}

void world_run_guard(World *w, int node)
{
        WorldNode *n = &w->nodes[node];
        const uint32_t majority = world_get_majority(w, node);
        const bool is_forced = world_has_fault(w, node, FAULT_QUORUM_FORCED);
        const QuorumCheckResult beat = { .is_quorate = n->is_called_quorate || is_forced,
                                         .votes = (uint32_t) __builtin_popcountll(n->ring),
                                         .threshold = is_forced || w->is_quorum_lowered ? 1 : majority };
        const bool has_working_ring = n->is_whole && n->whole_usec < w->now;
        HaGuardFacts facts;
        HaGuardVerdict verdict;

        if (world_has_fault(w, node, FAULT_GUARD_STALLS))
                return;
        if (quorum_check_is_majority(&beat, w->mutant == MUTANT_ANY_QUORUM ? 0 : majority) &&
            (has_working_ring || w->mutant == MUTANT_CACHED_QUORUM))
                ha_guard_note_quorum_check(&n->guard, w->now - TICK);
        if (w->mutant == MUTANT_THAW_UNASKED && n->guard.is_paused && ha_guard_resume(&n->guard, w->now, w->now))
                thaw(w, node);
        facts = get_guard_facts(w, node);
        verdict = ha_guard_judge(&n->guard, &facts);
        if (verdict.may_feed)
                n->fed_usec = w->now;
        if (!verdict.must_kill && (!verdict.must_pause || world_has_fault(w, node, FAULT_PAUSE_FAILS)))
                return;
        VEC_EACH (g, &w->guests) {
                Copy *c = &g->copies[node];

                if (c->is_guarded && c->state != HA_COPY_NONE && !c->is_paused)
                        world_note(w, "%s is %s on %s", g->id, verdict.must_kill ? "killed" : "paused", n->name);
                c->is_paused |= c->is_guarded && c->state != HA_COPY_NONE;
                if (verdict.must_kill && c->is_guarded)
                        kill_copy(c);
        }
}

/* --- simulating the starts, stops and migrations of guests */

static bool passes_gate(World *w, WorldGuest *g, int node, enum ha_entry entry)
{
        const WorldNode *n = &w->nodes[node];
        bool is_managed = g->record.state != HA_STATE_NEW && !g->record.is_released;

        if (!world_has_files(w, node) || n->stopping_usec || !ha_gate_admits(&g->record, &n->record, node, entry))
                return false;
        if (is_managed &&
            (world_has_fault(w, node, FAULT_GUARD_STALLS) || !ha_guard_consents(&n->guard, w->now, w->now)))
                return false;
        g->copies[node].is_guarded = is_managed;
        return true;
}

static void answer(World *w, WorldGuest *g, int node, enum ha_outcome outcome)
{
        static const char *const names[] = { "", "running", "stopped", "ended", "failed", "blocked", "moved" };
        Copy *c = &g->copies[node];

        c->work = HA_STEP_WAIT;
        c->report = (HaReport) { c->work_order, outcome, w->now, w->now - c->started_usec };
        world_note(w, "%s reports %s as %s", w->names[node], g->id, names[outcome]);
}

static bool fails(const WorldGuest *g, Failing *f, int node)
{
        if (g->fails_on != HA_NONE && g->fails_on != node)
                return false;
        f->count = f->count < f->times ? f->count + 1 : 0;
        return f->count > 0;
}

static void finish_start(World *w, WorldGuest *g, int node)
{
        Copy *c = &g->copies[node];
        enum ha_outcome outcome = HA_OUTCOME_RUNNING;

        if (g->blocked_starts > 0) {
                g->blocked_starts--;
                outcome = HA_OUTCOME_BLOCKED;
        } else if (c->state == HA_COPY_NONE || g->facts.unfit & ha_node_bit(node) || fails(g, &g->starts, node)) {
                outcome = HA_OUTCOME_FAILED;
        }
        if (outcome == HA_OUTCOME_RUNNING)
                g->last_start_usec = w->now;
        else
                kill_copy(c);
        answer(w, g, node, outcome);
}

static void finish_stop(World *w, WorldGuest *g, int node)
{
        Copy *c = &g->copies[node];

        if (!g->is_unstoppable && (c->work_target == HA_NONE || !fails(g, &g->moves, node)))
                kill_copy(c);
        answer(w, g, node, c->state == HA_COPY_NONE ? HA_OUTCOME_STOPPED : HA_OUTCOME_FAILED);
}

/*
 * Advances a simulated migration. The source node kills its instance of the guest before it tells the target to resume
 * the guest. That message may be lost or late.
 */
static void continue_migration(World *w, WorldGuest *g, int node)
{
        Copy *c = &g->copies[node], *to = &g->copies[c->work_target];
        bool is_connected = world_answers(w, c->work_target, node) && w->nodes[node].is_whole;
        bool is_heard = is_connected && !world_has_fault(w, c->work_target, FAULT_ANSWERS_LOST);
        bool can_connect = c->work_phase == PHASE_CONNECT && is_connected && to->state != HA_COPY_RUNNING;
        bool can_copy = c->work_phase == PHASE_COPY && is_connected && to->state == HA_COPY_INCOMING && !to->is_paused;

        if (c->work_phase == PHASE_RESUME) {
                if (is_heard && to->state == HA_COPY_RUNNING)
                        answer(w, g, node, HA_OUTCOME_MOVED);
                else if (w->now >= c->work_due + RESUME_PATIENCE_USEC)
                        answer(w, g, node, HA_OUTCOME_STOPPED);
        } else if (c->state == HA_COPY_NONE) {
                answer(w, g, node, HA_OUTCOME_STOPPED);
        } else if (can_connect && passes_gate(w, g, c->work_target, HA_ENTRY_INCOMING)) {
                kill_copy(to);
                to->state = HA_COPY_INCOMING;
                c->work_phase = PHASE_COPY;
                c->work_due = w->now + 2 * WORK_USEC;
        } else if (can_copy && !((g->facts.unfit | g->refusing) & ha_node_bit(c->work_target)) &&
                   !fails(g, &g->moves, node)) {
                kill_copy(c);
                c->is_defined = false;
                to->is_defined = true;
                to->may_resume = !world_has_fault(w, node, FAULT_ANSWERS_LOST);
                c->work_phase = PHASE_RESUME;
                world_note(w, "%s has handed %s over", w->names[node], g->id);
        } else {
                answer(w, g, node, HA_OUTCOME_FAILED);
        }
}

static void continue_work(World *w, WorldGuest *g, int node)
{
        const Copy *c = &g->copies[node];

        if (c->work == HA_STEP_WAIT || c->is_paused || w->now < c->work_due)
                return;
        if (c->work == HA_STEP_START && world_has_fault(w, node, FAULT_STARTS_HANG))
                return;
        if (c->work == HA_STEP_START)
                finish_start(w, g, node);
        else if (c->work == HA_STEP_STOP)
                finish_stop(w, g, node);
        else
                continue_migration(w, g, node);
}

static bool is_being_sent(const World *w, const WorldGuest *g, int node)
{
        for (int i = 0; i < w->n_nodes; i++)
                if (g->copies[i].work == HA_STEP_MIGRATE && g->copies[i].work_target == node)
                        return true;
        return false;
}

static HaLocal describe(const Copy *c)
{
        return (HaLocal) { c->state, c->is_defined, c->work != HA_STEP_WAIT, c->report.order };
}

static void take_step(World *w, WorldGuest *g, int node)
{
        Copy *c = &g->copies[node];
        const HaLocal local = describe(c);
        enum ha_step step = ha_agent_next(&g->record, &w->nodes[node].record, node, &local);

        if (step == HA_STEP_WAIT)
                return;
        c->is_guarded = step != HA_STEP_RELEASE;
        if (step == HA_STEP_RELEASE && (c->state != HA_COPY_INCOMING || is_being_sent(w, g, node)))
                return;
        if (step == HA_STEP_RELEASE || step == HA_STEP_DISCARD || step == HA_STEP_EVICT) {
                kill_copy(c);
                c->is_defined &= step != HA_STEP_EVICT;
                world_note(w, "%s drops %s", w->names[node], g->id);
                return;
        }
        if (step == HA_STEP_START && !passes_gate(w, g, node, HA_ENTRY_START))
                return;
        c->is_defined |= g->record.state != HA_STATE_MIGRATE;
        c->work = step;
        c->work_order = g->record.order;
        c->work_target = g->record.target;
        c->work_phase = PHASE_CONNECT;
        c->work_due = w->now + WORK_USEC;
        if (step == HA_STEP_START)
                run_copy(w, g, node);
        else if (step == HA_STEP_REPORT)
                answer(w, g, node, c->state == HA_COPY_RUNNING ? HA_OUTCOME_RUNNING : HA_OUTCOME_STOPPED);
}

void world_crash_guest(World *w, WorldGuest *g)
{
        int node = world_find_running(w, g);

        if (node == HA_NONE)
                return;
        kill_copy(&g->copies[node]);
        world_note(w, "%s has crashed", g->id);
        if (g->copies[node].work == HA_STEP_WAIT && g->copies[node].report.outcome == HA_OUTCOME_RUNNING)
                answer(w, g, node, HA_OUTCOME_ENDED);
}

void world_lose_storage(World *w, const WorldGuest *victim, enum ha_reach reach)
{
        int node = world_find_running(w, victim);

        w->storages[victim->storages[0]].active &= ~ha_node_bit(node);
        VEC_EACH (g, &w->guests) {
                if (node == HA_NONE || world_find_running(w, g) != node || g->storages[0] != victim->storages[0])
                        continue;
                g->copies[node].reach = reach;
                g->facts.cut_off_usec = w->now;
                world_note(w, "%s has lost its disks", g->id);
        }
}

bool world_move_by_hand(World *w, WorldGuest *g, int node)
{
        int from = HA_NONE;

        for (int i = 0; i < w->n_nodes; i++) {
                const Copy *c = &g->copies[i];

                if (c->work != HA_STEP_WAIT || c->is_paused || c->state == HA_COPY_INCOMING)
                        return false;
                if (c->is_defined && from != HA_NONE)
                        return false;
                from = c->is_defined ? i : from;
        }
        if (from == HA_NONE || from == node)
                return false;
        if (!world_answers(w, from, node) || !world_answers(w, node, from))
                return false;
        if ((g->record.state != HA_STATE_NEW && !g->record.is_released) || !passes_gate(w, g, node, HA_ENTRY_INCOMING))
                return false;
        g->copies[node].is_defined = true;
        if (g->copies[from].state == HA_COPY_RUNNING)
                run_copy(w, g, node);
        kill_copy(&g->copies[from]);
        g->copies[from].is_defined = false;
        world_note(w, "%s was moved to %s by hand", g->id, w->names[node]);
        return true;
}

/* --- simulating how a node's agent joins HA, runs and shuts down */

static bool has_paused_guests(const World *w, int node)
{
        VEC_EACH (g, &w->guests)
                if (g->copies[node].is_paused)
                        return true;
        return false;
}

static bool needs_watchdog(const World *w, int node)
{
        VEC_EACH (g, &w->guests) {
                const HaLocal local = describe(&g->copies[node]);

                if (ha_needs_watchdog(&g->record, node, &local))
                        return true;
        }
        return false;
}

static void stand_by(World *w, WorldNode *n)
{
        ha_node_stand_by(&n->record);
        n->guard.timeout_s = 0;
        world_note(w, "%s is on standby", n->name);
}

/* Joins the node to HA if needed. Returns false while the node may not run guests. */
static bool join(World *w, int node)
{
        WorldNode *n = &w->nodes[node];
        unsigned watchdog_s = w->mode == HA_ARMED ? w->watchdog_s : 0;
        uint64_t number = n->record.number;
        char boot_id[16];
        enum ha_join result;

        if (n->has_joined && !n->guard.is_paused && n->record.state == HA_NODE_UP) {
                bool is_empty = watchdog_s > 0 && !needs_watchdog(w, node);

                if (is_empty && n->record.watchdog_s > 0)
                        stand_by(w, n);
                if (n->record.is_on_standby ? is_empty : n->record.watchdog_s == watchdog_s)
                        return true;
        }
        if (w->mutant == MUTANT_NO_PROXY && world_has_fault(w, node, FAULT_DISK_FULL))
                return false;
        if (n->guard.timeout_s < watchdog_s) {
                n->guard.timeout_s = watchdog_s;
                n->fed_usec = w->now;
        }
        (void) snprintf(boot_id, sizeof(boot_id), "%u", n->boots);
        result = ha_node_join(&n->record, boot_id, watchdog_s);
        n->has_joined = true;
        if (n->record.number != number)
                world_note(w, "%s has joined", n->name);
        if (result == HA_JOIN_RESUME) {
                n->guard.timeout_s = watchdog_s;
                n->asked_usec = w->now;
                if (n->stalls_after_join && has_paused_guests(w, node)) {
                        n->stalls_after_join = false;
                        world_set_fault(w, node, FAULT_ISOLATED, w->now + SECONDS(45));
                        world_set_fault(w, node, FAULT_STORAGED_STALLS, w->now + SECONDS(50));
                }
        } else if (result == HA_JOIN_REBOOT) {
                n->guard.is_condemned = true;
                world_shut_down(w, node, !w->stay_off);
        }
        return false;
}

/* Advances the node's shutdown. Returns true once the node is stopping its guests, and does no other work. */
static bool shut_down(World *w, int node)
{
        WorldNode *n = &w->nodes[node];
        bool has_files = world_has_files(w, node), reboots = n->reboots, stays_up;
        bool can_announce = has_files && n->has_joined;

        if (can_announce && n->record.shutdown == HA_SHUTDOWN_NONE && n->record.state == HA_NODE_UP) {
                ha_node_begin_shutdown(&n->record, w->shutdown_policy, reboots);
                world_note(w, "%s has announced its shutdown", n->name);
        }
        stays_up = n->record.state == HA_NODE_UP && !ha_node_is_stopping(&n->record);
        if (!n->stopping_usec && n->is_called_quorate && stays_up)
                return false;
        if (!n->stopping_usec) {
                n->stopping_usec = w->now;
                world_note(w, "%s stops its guests", n->name);
        }
        if (w->now < n->stopping_usec + WORK_USEC)
                return true;
        VEC_EACH (g, &w->guests)
                kill_copy(&g->copies[node]);
        n->guard.timeout_s = 0;
        if (has_files && n->has_joined)
                ha_node_leave(&n->record);
        else if (w->now < n->stopping_usec + LEAVE_PATIENCE_USEC)
                return true;
        world_power_off(w, node);
        if (reboots)
                world_power_on(w, node);
        return true;
}

void world_run_agent(World *w, int node)
{
        WorldNode *n = &w->nodes[node];
        uint64_t asked_usec = w->mutant == MUTANT_STALE_THAW ? w->now : n->asked_usec;

        if (world_has_fault(w, node, FAULT_STORAGED_DEAD))
                n->asked_usec = 0;
        if (world_has_fault(w, node, FAULT_STORAGED_DEAD) || world_has_fault(w, node, FAULT_STORAGED_STALLS))
                return;
        if (n->shuts_down && shut_down(w, node))
                return;
        VEC_EACH (g, &w->guests)
                continue_work(w, g, node);
        if (world_has_fault(w, node, FAULT_GUARD_STALLS))
                return;
        if (n->asked_usec > 0 && ha_guard_resume(&n->guard, asked_usec, w->now))
                thaw(w, node);
        n->asked_usec = 0;
        if (!world_has_files(w, node) || !join(w, node))
                return;
        VEC_EACH (g, &w->guests) {
                if (g->copies[node].may_resume && passes_gate(w, g, node, HA_ENTRY_INCOMING))
                        run_copy(w, g, node);
                take_step(w, g, node);
        }
}
