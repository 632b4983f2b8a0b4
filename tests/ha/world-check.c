/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The invariants:
 *   1. A volume has one writing guest. Where the storage can fence, that holds even if the watchdogs fail.
 *   2. A guest executes on one node.
 *   3. Only the owner starts or thaws a guest.
 *   4. Only a node that was lost, or on which disks are stuck, is fenced, so never one for a failed action.
 *   5. Without faults, everything comes to rest, and each resource is as requested or says why not.
 *   6. Killing any process at any step changes none of this. The simulator does so while it checks the others.
 *   7. After one lasting fault, a guest runs again within a bound if a fit node has room for it.
 */
#include "world.h"

#include <stdarg.h>

void world_break(World *w, int invariant, const char *format, ...)
{
        va_list ap;

        if (w->broken)
                return;
        w->broken = invariant;
        va_start(ap, format);
        (void) vsnprintf(w->complaint, sizeof(w->complaint), format, ap);
        va_end(ap);
}

/* Counts a paused instance of a guest as a writer too, because its writes may still be queued in the kernel. */
void world_check_copies(World *w)
{
        VEC_EACH (g, &w->guests) {
                HaNodeSet present = 0, executing = 0;

                for (int i = 0; i < w->n_nodes; i++) {
                        present |= g->copies[i].state == HA_COPY_RUNNING ? ha_node_bit(i) : 0;
                        executing |= g->copies[i].is_paused ? 0 : present & ha_node_bit(i);
                }
                if (__builtin_popcountll(executing) > 1 && !w->are_watchdogs_broken)
                        world_break(w, 2, "%s executes on the nodes %#lx", g->id, (unsigned long) executing);
                for (size_t i = 0; i < g->facts.n_storages; i++) {
                        const HaStorage *s = &w->storages[g->storages[i]];

                        if (__builtin_popcountll(present & ~s->fenced) > 1 &&
                            (s->can_fence || !w->are_watchdogs_broken))
                                world_break(w, 1, "%s can write to %s from the nodes %#lx", g->id, s->id,
                                            (unsigned long) (present & ~s->fenced));
                }
        }
}

void world_check_entry(World *w, const WorldGuest *g, int node)
{
        const HaRecord *r = &g->record;
        const bool is_other_node = r->owner != node && r->target != node;

        if (r->is_guarded && (is_other_node || r->state == HA_STATE_RECOVERY))
                world_break(w, 3, "%s is started or thawed on %s, which does not own it", g->id, w->names[node]);
}

void world_check_fence(World *w, int node)
{
        VEC_EACH (g, &w->guests)
                if (g->copies[node].reach == HA_REACH_STUCK)
                        return;
        if (w->nodes[node].out_usec + HA_QUORUM_CHECK_AGE_MAX_USEC + 2 * TICK < w->now)
                world_break(w, 4, "%s is fenced, although it is in the cluster", w->names[node]);
}

/* --- checking the guests' states and placement once the cluster is stable */

static const HaBundle *get_bundle(const World *w, const WorldGuest *g)
{
        return w->policy.resources[g->index].bundle;
}

static bool is_managed(const WorldGuest *g)
{
        return g->index != HA_NONE && g->request != HA_REQUEST_IGNORED && !g->record.is_released;
}

static bool is_apart(const World *w, const WorldGuest *a, const WorldGuest *b)
{
        VEC_EACH (other, &get_bundle(w, a)->apart)
                if (w->policy.resources[*other].bundle == get_bundle(w, b))
                        return true;
        return false;
}

/* Returns the rule that the guest would break by running on `node`, or NULL. */
static const char *find_broken_rule(const World *w, const WorldGuest *g, int node)
{
        const HaNodeRule *rule = get_bundle(w, g)->rule;

        if (rule && !(rule->allowed & ha_node_bit(node)))
                return "a strict rule";
        if (w->nodes[node].record.is_in_maintenance)
                return "maintenance";
        VEC_EACH (other, &w->guests) {
                int there = is_managed(other) && other != g ? world_find_running(w, other) : HA_NONE;

                if (there == node && is_apart(w, g, other))
                        return "a rule to keep apart";
                if (there == HA_NONE || there == node)
                        continue;
                if (get_bundle(w, other) == get_bundle(w, g) && other->request == HA_REQUEST_STARTED &&
                    other->record.state != HA_STATE_ERROR)
                        return "a rule to keep together";
        }
        return NULL;
}

/*
 * Whether the guest would fit on `node`. This check is independent of the real placement code, and covers only guests
 * that need not run together with others.
 */
static bool has_room(const World *w, const WorldGuest *g, int node)
{
        uint64_t memory = g->facts.memory;

        if (get_bundle(w, g)->members.n > 1 || g->facts.unfit & ha_node_bit(node) || find_broken_rule(w, g, node))
                return false;
        for (size_t i = 0; i < g->facts.n_storages; i++)
                if (!(w->storages[g->storages[i]].active & ha_node_bit(node)))
                        return false;
        VEC_EACH (other, &w->guests) {
                bool is_in_error = other->record.state == HA_STATE_ERROR || other->record.is_unstoppable;

                if (other == g || !is_managed(other) || other->record.owner != node)
                        continue;
                if (is_in_error && is_apart(w, g, other))
                        return false;
                memory +=
                        other->record.is_unstoppable || world_find_running(w, other) == node ? other->facts.memory : 0;
        }
        return memory <= w->nodes[node].memory;
}

static bool lacks_a_node(enum ha_reason reason)
{
        return reason == HA_REASON_NO_NODE || reason == HA_REASON_RULE || reason == HA_REASON_STORAGE ||
               reason == HA_REASON_APART || reason == HA_REASON_MEMORY || reason == HA_REASON_UNFIT;
}

static bool is_lasting(enum ha_reason reason, bool is_healed)
{
        const bool has_failed =
                reason == HA_REASON_START_FAILED || reason == HA_REASON_STOP_FAILED || reason == HA_REASON_MOVE_FAILED;

        if (lacks_a_node(reason) || has_failed || reason == HA_REASON_NOT_FOUND)
                return true;
        return !is_healed && reason != HA_REASON_NONE && reason != HA_REASON_RETRY && reason != HA_REASON_START_ORDER;
}

static void check_guest(World *w, const WorldGuest *g, bool is_healed)
{
        enum ha_reason reason = g->status.reason;
        int node = world_find_running(w, g);
        const char *rule = node == HA_NONE ? NULL : find_broken_rule(w, g, node);
        bool is_rule_explained = rule && reason == HA_REASON_TOGETHER && strstr(rule, "together");
        bool is_away_from_owner = node != HA_NONE && node != g->record.owner;
        bool waits_for_node = g->request == HA_REQUEST_STARTED && lacks_a_node(reason);
        bool is_excused =
                reason == HA_REASON_IN_PROGRESS ? !world_has_files(w, g->record.owner) : is_lasting(reason, is_healed);

        if ((node != HA_NONE) != (g->request == HA_REQUEST_STARTED) && !is_excused)
                world_break(w, 5, "%s is not %s, with the reason '%s'", g->id, ha_request_names[g->request],
                            ha_reason_names[reason]);
        if (rule && !is_excused && !is_rule_explained)
                world_break(w, 5, "%s runs on %s against %s", g->id, w->names[node], rule);
        if (is_away_from_owner && g->record.is_guarded && is_healed)
                world_break(w, 5, "%s runs on %s, which is not its owner", g->id, w->names[node]);
        for (int i = 0; i < w->n_nodes && is_healed && waits_for_node; i++)
                if (i != node && has_room(w, g, i))
                        world_break(w, 5, "%s gives the reason '%s', but could run on %s", g->id,
                                    ha_reason_names[reason], w->names[i]);
}

void world_check_recovered(World *w, const WorldGuest *g)
{
        const bool must_run = is_managed(g) && g->request == HA_REQUEST_STARTED && !g->record.is_unstoppable;

        if (!must_run || world_find_running(w, g) != HA_NONE)
                return;
        for (int i = 0; i < w->n_nodes; i++)
                if (w->nodes[i].is_on && has_room(w, g, i))
                        world_break(w, 7, "%s could run on %s, but is still down with the reason '%s'", g->id,
                                    w->names[i], ha_reason_names[g->status.reason]);
}

static bool has_guest(const World *w, int node)
{
        VEC_EACH (g, &w->guests) {
                const bool is_unguarded_here = g->record.owner == node && !g->record.is_guarded;

                if (is_managed(g) && (g->copies[node].state != HA_COPY_NONE || is_unguarded_here))
                        return true;
        }
        return false;
}

void world_check_rest(World *w, bool is_healed)
{
        for (int i = 0; i < w->n_nodes && is_healed; i++)
                if (w->nodes[i].record.state != HA_NODE_UP || w->nodes[i].guard.is_paused)
                        world_break(w, 5, "%s has not come up again", w->names[i]);
        for (int i = 0; i < w->n_nodes && is_healed; i++)
                if (w->nodes[i].guard.timeout_s > 0 && !has_guest(w, i))
                        world_break(w, 5, "%s has no guest, but its watchdog is armed", w->names[i]);
        if (world_find_manager(w) == HA_NONE)
                return;
        VEC_EACH (g, &w->guests) {
                if (is_managed(g))
                        check_guest(w, g, is_healed);
                else if (is_healed && g->index != HA_NONE && g->request != HA_REQUEST_IGNORED)
                        world_break(w, 5, "%s is still released", g->id);
        }
}
