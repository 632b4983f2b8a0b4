/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the HA manager, following the contract in decide.h. The manager decides only after an event or at a
 * scheduled time, and writes its decision at least one tick later. Several nodes may each believe that they are the
 * manager.
 */
#include "world.h"

#include <limits.h>

#define FENCE_USEC SECONDS(4)
#define WALL_OFFSET_USEC SECONDS(1700000000)

typedef struct Pending {
        Snapshot *read;
        HaDecision decision;
        uint64_t config_version;
} Pending;

/* --- building the manager's view of the cluster */

static Snapshot *snapshot_new(const World *w)
{
        Snapshot *s = world_alloc(0, sizeof(*s));

        s->records = world_alloc(w->guests.n, sizeof(*s->records));
        s->facts = world_alloc(w->guests.n, sizeof(*s->facts));
        return s;
}

void world_free_snapshot(Snapshot *s)
{
        if (!s)
                return;
        free(s->records);
        free(s->facts);
        free(s);
}

static void look_at_node(World *w, int viewer, int node, HaNodeFacts *f)
{
        const View *view = &w->nodes[viewer].view;
        Manager *m = &w->nodes[viewer].manager;
        const WorldNode *n = &w->nodes[node];

        if (m->numbers[node] != n->record.number) {
                m->numbers[node] = n->record.number;
                m->read_usec[node] = w->now;
        }
        *f = (HaNodeFacts) { .is_member = view->members & ha_node_bit(node),
                             .is_answering = world_answers(w, node, viewer),
                             .lost_usec = view->lost_usec[node],
                             .record_usec = m->read_usec[node],
                             .is_fenced = n->fence.due > 0,
                             .is_fence_complete = true,
                             .has_power_agent = n->has_power_agent,
                             .has_locks = n->has_locks,
                             .is_idle = true,
                             .memory = n->memory,
                             .votes = 1 };
        VEC_EACH (g, &w->guests)
                f->is_idle &= g->copies[node].state == HA_COPY_NONE;
        for (int i = 0; i < w->n_storages; i++) {
                f->is_fenced |= (w->storages[i].fenced & ha_node_bit(node)) != 0;
                f->is_fence_complete &= !(w->storages[i].can_fence & ~w->storages[i].fenced & ha_node_bit(node));
        }
}

/*
 * Returns the one node that has the guest, or HA_NONE if that is unclear. Any node with an instance of the guest counts
 * as holding the leases of its volumes.
 */
static int find_guest(const World *w, const WorldGuest *g, HaNodeSet answering)
{
        HaNodeSet running = 0, defined = 0, holding = 0;

        for (int i = 0; i < w->n_nodes; i++) {
                running |= g->copies[i].state == HA_COPY_RUNNING ? ha_node_bit(i) & answering : 0;
                defined |= g->copies[i].is_defined ? ha_node_bit(i) & answering : 0;
                holding |= g->copies[i].state != HA_COPY_NONE ? ha_node_bit(i) : 0;
        }
        if (__builtin_popcountll(running) == 1 && holding == running)
                return ha_first_node(running);
        return __builtin_popcountll(defined) == 1 && !(holding & ~defined) ? ha_first_node(defined) : HA_NONE;
}

static void look(World *w, int viewer, Snapshot *s)
{
        HaNodeSet answering = 0;

        for (int i = 0; i < w->n_nodes; i++) {
                s->nodes[i] = w->nodes[i].record;
                look_at_node(w, viewer, i, &s->node_facts[i]);
                if (s->node_facts[i].is_answering && !world_has_fault(w, i, FAULT_ANSWERS_LOST))
                        answering |= ha_node_bit(i);
        }
        VEC_EACH (g, &w->guests) {
                if (g->index == HA_NONE)
                        continue;
                if (answering & ha_node_bit(g->record.owner) && g->copies[g->record.owner].report.order > 0)
                        g->facts.report = g->copies[g->record.owner].report;
                g->facts.reach = g->record.owner == HA_NONE ? HA_REACH_OK : g->copies[g->record.owner].reach;
                g->facts.found_on = find_guest(w, g, answering);
                s->records[g->index] = g->record;
                s->facts[g->index] = g->facts;
        }
        memcpy(s->storages, w->storages, sizeof(s->storages));
        s->cluster = (HaCluster) { .policy = &w->policy,
                                   .mode = w->mode,
                                   .max_migrations = 2,
                                   .fence_delay_s = w->fence_delay_s,
                                   .quorum = (unsigned) w->n_nodes / 2 + 1,
                                   .nodes = s->nodes,
                                   .node_facts = s->node_facts,
                                   .records = s->records,
                                   .facts = s->facts,
                                   .storages = s->storages,
                                   .now_usec = w->now,
                                   .wall_usec = WALL_OFFSET_USEC + w->now,
                                   .quorum_check_usec = w->nodes[viewer].view.quorum_check_usec,
                                   .manager_usec = w->nodes[viewer].manager.since_usec,
                                   .cold_start_usec = w->cold_start_usec };
}

const HaCluster *world_look(World *w, int node)
{
        w->scratch = w->scratch ?: snapshot_new(w);
        look(w, node, w->scratch);
        return &w->scratch->cluster;
}

static void mutate(const World *w, Snapshot *s)
{
        if (w->mutant == MUTANT_TIMERS_FIRST)
                s->cluster.quorum_check_usec = w->now;
        for (int i = 0; i < w->n_nodes && w->mutant == MUTANT_NO_WAIT; i++)
                if (s->nodes[i].state == HA_NODE_DOWN && s->nodes[i].proof == HA_PROOF_NONE)
                        s->nodes[i].proof = HA_PROOF_WATCHDOG;
        for (int i = 0; i < w->n_storages && w->mutant == MUTANT_NO_FENCE; i++)
                s->storages[i].can_fence = 0;
        for (int i = 0; i < w->policy.n_resources && w->mutant == MUTANT_UNGUARDED; i++)
                s->records[i].is_guarded |= s->records[i].state == HA_STATE_FENCE;
        for (int i = 0; i < w->policy.n_resources && w->mutant == MUTANT_NO_TARGET; i++)
                if (s->records[i].state == HA_STATE_FENCE)
                        s->records[i].target = HA_NONE;
        for (int i = 0; i < w->policy.n_resources && w->mutant == MUTANT_ALL_FIT; i++)
                s->facts[i].unfit = 0;
        for (int i = 0; i < w->policy.n_resources && w->mutant == MUTANT_ENDLESS_ORDER; i++)
                s->facts[i].order_usec = 0;
}

/* --- writing the manager's decisions and carrying out its actions */

static void write_records(World *w, const HaCluster *read, const HaDecision *d, unsigned n_writes)
{
        for (int i = 0; i < w->n_nodes && n_writes > 0; i++) {
                WorldNode *n = &w->nodes[i];

                if (d->nodes[i].number == read->nodes[i].number)
                        continue;
                n->has_locks |= d->nodes[i].fences != n->record.fences;
                n->was_fenced |= d->nodes[i].fences != n->record.fences;
                n->record = d->nodes[i];
                n_writes--;
                world_note(w, "record of %s: state %u, proof %s", n->name, n->record.state,
                           ha_proof_names[n->record.proof]);
        }
        VEC_EACH (g, &w->guests) {
                if (n_writes == 0 ||
                    (g->index == HA_NONE ? g->record.state == HA_STATE_NEW
                                         : d->records[g->index].number == read->records[g->index].number))
                        continue;
                if (g->index != HA_NONE && (d->records[g->index].order != g->record.order ||
                                            d->records[g->index].is_queued != g->record.is_queued))
                        g->facts.order_usec = w->now;
                g->record = g->index == HA_NONE ? HA_RECORD_INIT : d->records[g->index];
                n_writes--;
                world_note(w, "record of %s: %s, owner %d, target %d%s%s%s", g->id, ha_state_names[g->record.state],
                           g->record.owner + 1, g->record.target + 1, g->record.is_queued ? ", queued" : "",
                           g->record.is_guarded ? "" : ", unguarded", g->record.is_released ? ", released" : "");
        }
}

void world_write(World *w, HaDecision *d)
{
        write_records(w, &w->scratch->cluster, d, UINT_MAX);
        ha_decision_deinit(d);
}

static void begin_job(World *w, int manager, const HaAction *a)
{
        WorldNode *n = &w->nodes[a->node];
        bool is_power = a->kind == HA_ACTION_POWER_OFF;
        NodeJob *job = is_power ? &n->power : &n->fence;

        if (job->due == 0)
                *job = (NodeJob) { w->now + (is_power ? w->power_agent_usec : FENCE_USEC), n->record.fences, manager,
                                   a->kind };
}

static void carry_out(World *w, int manager, const HaAction *a)
{
        if (a->kind == HA_ACTION_FENCE || a->kind == HA_ACTION_UNFENCE || a->kind == HA_ACTION_POWER_OFF) {
                begin_job(w, manager, a);
        } else if (a->kind == HA_ACTION_BREAK_LOCKS) {
                w->nodes[a->node].has_locks = false;
                world_note(w, "the locks of %s are broken", w->names[a->node]);
        }
        w->failovers += a->kind == HA_ACTION_RECOVERED;
        w->moves += a->kind == HA_ACTION_MOVED;
}

static void finish_fence(World *w, int node)
{
        const WorldNode *n = &w->nodes[node];
        bool has_rebooted = n->record.proof == HA_PROOF_REBOOT;

        if (!world_has_files(w, n->fence.manager) || n->record.state != HA_NODE_DOWN ||
            has_rebooted != (n->fence.kind == HA_ACTION_UNFENCE))
                return;
        /* Simulate a failed fence by skipping the first storage. The other storages still fence the node. */
        for (int i = world_has_fault(w, node, FAULT_FENCE_FAILS); i < w->n_storages; i++) {
                HaStorage *s = &w->storages[i];

                s->fenced =
                        has_rebooted ? s->fenced & ~ha_node_bit(node) : s->fenced | (s->can_fence & ha_node_bit(node));
        }
}

static void finish_power_off(World *w, int node)
{
        WorldNode *n = &w->nodes[node];

        if (world_has_fault(w, node, FAULT_POWER_AGENT_FAILS) || n->record.state != HA_NODE_DOWN ||
            n->record.proof == HA_PROOF_REBOOT)
                return;
        world_power_off(w, node);
        if (world_has_files(w, n->power.manager) && !world_has_fault(w, n->power.manager, FAULT_ANSWERS_LOST))
                ha_node_note_off(&n->record, n->power.fences);
        if (!w->stay_off)
                world_power_on(w, node);
}

void world_run_jobs(World *w, int node)
{
        WorldNode *n = &w->nodes[node];

        if (n->fence.due > 0 && n->fence.due <= w->now) {
                finish_fence(w, node);
                n->fence.due = 0;
                world_note(w, "the %s of %s has ended", n->fence.kind == HA_ACTION_FENCE ? "fence" : "unfence",
                           n->name);
        }
        if (n->power.due > 0 && n->power.due <= w->now) {
                finish_power_off(w, node);
                n->power.due = 0;
                world_note(w, "the power agent of %s has ended", n->name);
        }
}

static void commit(World *w, int node, unsigned n_writes)
{
        Pending *p = TAKE(w->nodes[node].manager.pending);
        const bool can_write = n_writes > 0 && world_has_files(w, node) && p->config_version == w->config_version;

        if (can_write &&
            (w->mutant == MUTANT_NO_NUMBER || ha_cluster_is_unchanged(&p->read->cluster, world_look(w, node)))) {
                write_records(w, &p->read->cluster, &p->decision, n_writes);
                VEC_EACH (a, &p->decision.actions)
                        if (n_writes == UINT_MAX)
                                carry_out(w, node, a);
        }
        ha_decision_deinit(&p->decision);
        world_free_snapshot(p->read);
        free(p);
}

void world_end_manager(World *w, int node, unsigned n_writes)
{
        if (w->nodes[node].manager.pending)
                commit(w, node, n_writes);
        w->nodes[node].manager = (Manager) { 0 };
}

/* --- electing and running the manager */

static void decide(World *w, int node)
{
        Manager *m = &w->nodes[node].manager;
        Pending *p = world_alloc(0, sizeof(*p));

        p->read = snapshot_new(w);
        p->config_version = w->config_version;
        look(w, node, p->read);
        mutate(w, p->read);
        if (ha_decide(&p->read->cluster, &p->decision) < 0)
                abort();
        VEC_EACH (a, &p->decision.actions)
                if (a->kind == HA_ACTION_NODE_DOWN)
                        world_check_fence(w, a->node);
        VEC_EACH (g, &w->guests)
                g->status = g->index == HA_NONE ? (HaStatus) { 0 } : p->decision.statuses[g->index];
        m->seen_changes = w->changes;
        m->wake_usec = p->decision.wake_usec;
        m->pending = p;
}

/* Delivers Corosync's events in order, so that a quorum check arrives after the membership changes before it. */
static void take_events(World *w, int node)
{
        WorldNode *n = &w->nodes[node];
        View *v = &n->view;
        HaNodeSet lost = v->undelivered;

        if (world_has_fault(w, node, FAULT_EVENTS_LATE) || world_has_fault(w, node, FAULT_COROSYNC_HANGS))
                return;
        HA_EACH_NODE (i, lost)
                v->lost_usec[i] = w->now;
        if (v->has_lost_quorum)
                n->manager.since_usec = 0;
        if (v->members != n->ring || lost)
                n->manager.seen_changes = 0;
        v->members = n->ring;
        v->undelivered = 0;
        v->has_lost_quorum = false;
        if (n->is_whole && n->whole_usec < w->now && n->is_called_quorate)
                v->quorum_check_usec = w->now - TICK;
}

static bool can_manage(const World *w, int node)
{
        return !world_has_fault(w, node, FAULT_STORAGED_DEAD) && !world_has_fault(w, node, FAULT_MANAGER_STOPPED) &&
               !world_has_fault(w, node, FAULT_FILES_FAIL) && !world_has_fault(w, node, FAULT_DISK_FULL);
}

static bool is_in_charge(const World *w, int node)
{
        HaNodeSet members = w->nodes[node].view.members, alive = 0, fenced = 0, claiming = 0;

        if ((uint32_t) __builtin_popcountll(members) < world_get_majority(w, node))
                return false;
        for (int i = 0; i < w->n_storages; i++)
                fenced |= w->storages[i].fenced;
        HA_EACH_NODE (i, members) {
                claiming |= w->nodes[i].manager.since_usec > 0 ? ha_node_bit(i) : 0;
                if (can_manage(w, i))
                        alive |= ha_node_bit(i);
        }
        return ha_elect(alive, fenced, claiming) == node;
}

int world_find_manager(const World *w)
{
        for (int i = 0; i < w->n_nodes; i++)
                if (w->nodes[i].manager.since_usec > 0 && world_has_files(w, i))
                        return i;
        return HA_NONE;
}

void world_run_manager(World *w, int node)
{
        Manager *m = &w->nodes[node].manager;
        bool is_due;

        if (world_has_fault(w, node, FAULT_STORAGED_DEAD)) {
                world_end_manager(w, node, 0);
                return;
        }
        if (world_has_fault(w, node, FAULT_STORAGED_STALLS))
                return;
        take_events(w, node);
        if (m->pending && world_has_files(w, node) && !world_has_fault(w, node, FAULT_MANAGER_STALLS))
                commit(w, node, UINT_MAX);
        if (!is_in_charge(w, node)) {
                m->since_usec = 0;
                return;
        }
        if (m->since_usec == 0) {
                m->since_usec = w->now;
                m->seen_changes = 0;
        }
        is_due = m->seen_changes != w->changes || (m->wake_usec > 0 && m->wake_usec <= w->now);
        if (!m->pending && world_has_files(w, node) && is_due)
                decide(w, node);
}
