/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "sim.h"

#include "base/macro.h"

#define CHAOS_USEC SECONDS(240)
#define START_ORDERS 3
#define STARTS_USEC SECONDS(15) /* the time allowed for all guests to start in their order */

const char *const mutant_names[MUTANT_MAX] = {
        "none",         "no-wait",    "no-pause",      "cached-quorum", "thaw-unasked", "no-number",
        "timers-first", "stale-thaw", "no-fence",      "no-reset",      "unguarded",    "no-target",
        "any-quorum",   "all-fit",    "endless-order", "no-proxy",      "all-votes",
};

typedef struct Sim {
        World *w;
        uint64_t state;
        unsigned kills;
} Sim;

/* A number below `n`, from the upper bits of a linear congruential generator. */
static int roll(Sim *s, int n)
{
        s->state = s->state * UINT64_C(6364136223846793005) + 1;
        return (int) (((s->state >> 32) * (uint64_t) n) >> 32);
}

static bool one_in(Sim *s, int n)
{
        return roll(s, n) == 0;
}

static WorldGuest *roll_guest(Sim *s)
{
        return &s->w->guests.items[roll(s, (int) s->w->guests.n)];
}

/*
 * Picks the time at which a fault ends. Many faults are made to end just when a node's guard or the HA manager reacts
 * to them.
 */
static uint64_t roll_end(Sim *s)
{
        int ticks = (int) (USEC_PER_SEC / TICK), limits[] = { 5, 2 * (int) s->w->watchdog_s + 10, 90 };

        return s->w->now + TICK * (uint64_t) (1 + roll(s, ticks * limits[roll(s, 3)]));
}

/* Picks an end for a fault that lasts long enough for a failover. */
static uint64_t roll_late_end(Sim *s)
{
        return roll_end(s) + SECONDS(2 * s->w->watchdog_s);
}

/* --- generating a random cluster */

static void add_nodes_line(Sim *s, StrBuf *b)
{
        int first = roll(s, s->w->n_nodes);

        strbuf_adds(b, "\tnodes ");
        for (int i = 0; i < s->w->n_nodes; i++)
                if (i == first || one_in(s, 2))
                        strbuf_addf(b, "%s:%d,", s->w->names[i], roll(s, 3));
        strbuf_addc(b, '\n');
}

/* Generates a group and affinity rules. Some rules conflict, and the policy then ignores them. */
static void make_rules(Sim *s)
{
        World *w = s->w;

        strbuf_addf(&w->groups, "group: g\n\trestricted %d\n", one_in(s, 3));
        strbuf_addf(&w->groups, "\tnofailback %d\n", one_in(s, 3));
        add_nodes_line(s, &w->groups);
        for (int i = roll(s, 4); i > 0; i--) {
                int kind = roll(s, 3), first = roll(s, (int) w->guests.n);

                strbuf_addf(&w->rules, "%s-affinity: rule%d\n\tresources ", kind == 0 ? "node" : "resource", i);
                for (int k = 2 + one_in(s, 4); k > 0; k--)
                        strbuf_addf(&w->rules, "vm:%s,", w->guests.items[(size_t) (first + k) % w->guests.n].id);
                strbuf_addf(&w->rules, "\n\taffinity %s\n", kind == 2 ? "negative" : "positive");
                if (kind == 0) {
                        add_nodes_line(s, &w->rules);
                        strbuf_addf(&w->rules, "\tstrict %d\n", one_in(s, 2));
                }
                strbuf_addc(&w->rules, '\n');
        }
}

static void make_guest(Sim *s, const char *id)
{
        WorldGuest *g = world_add_guest(s->w, id);
        int failback = !one_in(s, 4), max_restart = roll(s, 3), max_relocate = roll(s, 3);

        (void) snprintf(g->options, sizeof(g->options), "\tfailback %d\n\tmax_restart %d\n\tmax_relocate %d\n%s",
                        failback, max_restart, max_relocate, one_in(s, 4) ? "\tgroup g\n" : "");
        g->facts.can_migrate = !one_in(s, 4);
        g->facts.memory = 1 + (uint64_t) roll(s, 4);
        g->facts.start_order = one_in(s, 2) ? UINT64_MAX : (uint64_t) roll(s, START_ORDERS);
        g->storages[g->facts.n_storages++] = roll(s, 2);
        if (one_in(s, 6))
                g->storages[g->facts.n_storages++] = 2;
        g->starts.times = one_in(s, 8) ? 1U << roll(s, 8) : 0;
        g->moves.times = one_in(s, 6) ? 1U << roll(s, 12) : 0;
        g->fails_on = one_in(s, 2) ? roll(s, s->w->n_nodes) : HA_NONE;
        g->facts.unfit = one_in(s, 4) ? (HaNodeSet) roll(s, 1 << s->w->n_nodes) : 0;
        g->is_unstoppable = one_in(s, 20);
        world_enroll(s->w, g, roll(s, s->w->n_nodes));
}

static void make_cluster(Sim *s)
{
        World *w = s->w;
        char name[16];

        if (one_in(s, 3)) {
                w->watchdog_s = 7;
                w->detect_usec = 10 * TICK;
        }
        /*
         * Sometimes let Corosync detect a failure very quickly, because that leaves the guard the least time to react.
         */
        if (one_in(s, 3))
                w->detect_usec = 2 * TICK;
        w->fence_delay_s = one_in(s, 3) ? 1 : w->watchdog_s - 2;
        w->shutdown_policy = roll(s, HA_POLICY_MAX);
        w->are_watchdogs_broken = one_in(s, 10);
        for (int i = 3 + roll(s, 3); i > 0; i--) {
                WorldNode *n;

                (void) snprintf(name, sizeof(name), "n%d", w->n_nodes + 1);
                n = world_add_node(w, name);
                n->has_power_agent = one_in(s, 4);
                n->memory = one_in(s, 3) ? 4 + (uint64_t) roll(s, 6) : 100;
        }
        w->storages[w->n_storages++] = (HaStorage) { "san", UINT64_MAX, UINT64_MAX };
        w->storages[w->n_storages++] = (HaStorage) { "filer", ~ha_node_bit(roll(s, 12)), UINT64_MAX };
        w->storages[w->n_storages++] = (HaStorage) { "plain", UINT64_MAX, 0 };
        for (int i = 2 + roll(s, 4); i > 0; i--) {
                (void) snprintf(name, sizeof(name), "r%zu", w->guests.n + 1);
                make_guest(s, name);
        }
        make_rules(s);
        world_begin(w);
}

/* --- injecting random faults and commands */

/* Kills a node's storaged, so that its manager may die between two writes. */
static void kill_storaged(Sim *s, int node)
{
        s->kills++;
        world_end_manager(s->w, node, (unsigned) roll(s, 3));
        world_set_fault(s->w, node, FAULT_STORAGED_DEAD, one_in(s, 2) ? s->w->now + 2 * TICK : roll_end(s));
}

static void split(Sim *s)
{
        World *w = s->w;
        HaNodeSet side = (HaNodeSet) roll(s, 1 << w->n_nodes);
        bool is_total = one_in(s, 2);
        uint64_t end = roll_end(s) + (is_total ? SECONDS(w->watchdog_s) : 0);

        for (int i = 0; i < w->n_nodes; i++)
                for (int j = 0; j < i; j++)
                        if (is_total || !(side & ha_node_bit(i)) != !(side & ha_node_bit(j)))
                                w->nodes[i].deaf_until[j] = end;
        if (is_total) {
                int owner = roll_guest(s)->record.owner;

                w->nodes[owner == HA_NONE ? 0 : owner].stalls_after_join = true;
        }
        world_note(w, "the network splits until %.2f", (double) end / USEC_PER_SEC);
}

static void inject_fault(Sim *s)
{
        World *w = s->w;
        int node = roll(s, w->n_nodes), other = roll(s, w->n_nodes), manager = world_find_manager(w);

        switch (roll(s, 12)) {
        case 0:
                world_power_off(w, node);
                w->nodes[node].boot_usec = roll_end(s) + SECONDS(8);
                break;
        case 1:
                world_shut_down(w, node, !one_in(s, 3));
                break;
        case 2:
                split(s);
                break;
        case 3:
                w->nodes[node].deaf_until[other] = roll_end(s);
                world_note(w, "%s no longer hears %s", w->names[node], w->names[other]);
                break;
        case 4:
                kill_storaged(s, node);
                break;
        case 5:
                world_set_fault(w, node, FAULT_ISOLATED, roll_late_end(s));
                break;
        case 6:
                world_set_fault(w, node, one_in(s, 2) ? FAULT_ISOLATED : FAULT_COROSYNC_HANGS, roll_late_end(s));
                world_set_fault(w, node, roll(s, FAULT_MAX), roll_late_end(s));
                break;
        case 7:
                world_set_fault(w, manager == HA_NONE ? node : manager,
                                one_in(s, 2) ? FAULT_EVENTS_LATE : FAULT_MANAGER_STALLS, roll_end(s));
                break;
        case 8:
                world_crash_guest(w, roll_guest(s));
                roll_guest(s)->blocked_starts = (unsigned) roll(s, 3);
                break;
        default:
                world_set_fault(w, node, roll(s, FAULT_MAX), roll_end(s));
        }
}

static void change_request(Sim *s, WorldGuest *g)
{
        /* Make HA take the guest over just as the guest's node is lost. */
        if (g->record.is_released && one_in(s, 2))
                world_set_fault(s->w, g->record.owner, FAULT_ISOLATED, roll_late_end(s));
        g->request = one_in(s, 2) ? HA_REQUEST_STARTED : roll(s, HA_REQUEST_MAX);
        g->is_configured = !one_in(s, 6);
        world_configure(s->w);
}

static void give_command(Sim *s)
{
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        World *w = s->w;
        WorldGuest *g = roll_guest(s);
        int node = roll(s, w->n_nodes), at = roll(s, w->n_nodes), kind = roll(s, 12), r = -1;

        if (!world_has_files(w, at))
                return;
        if (kind < 4 && g->index != HA_NONE) {
                r = ha_command_move(world_look(w, at), g->index, node, kind > 0, &d, NULL);
        } else if (kind < 8) {
                change_request(s, g);
        } else if (kind == 8) {
                r = ha_command_maintenance(world_look(w, at), node, one_in(s, 2), &d, NULL);
        } else if (kind == 9) {
                w->mode = w->mode == HA_ARMED ? roll(s, 3) : HA_ARMED;
                world_note(w, "the mode is %u", w->mode);
        } else if (kind == 10) {
                (void) world_move_by_hand(w, g, node);
        } else if (!w->nodes[node].is_on) {
                r = ha_command_confirm_off(world_look(w, at), node, &d, NULL);
        }
        if (r == 0)
                world_write(w, &d);
}

/* Whether the node is in the middle of an operation. Purely random faults would seldom hit such a moment. */
static bool is_in_mid_step(const World *w, int node)
{
        const struct Pending *pending = w->nodes[node].manager.pending;

        VEC_EACH (g, &w->guests)
                if (g->copies[node].work == HA_STEP_MIGRATE || g->copies[node].state == HA_COPY_INCOMING)
                        return true;
        return pending || w->nodes[node].asked_usec > 0;
}

static void interrupt(Sim *s, int node)
{
        static const enum fault faults[] = { FAULT_STORAGED_STALLS, FAULT_MANAGER_STALLS, FAULT_ISOLATED,
                                             FAULT_ANSWERS_LOST };

        if (one_in(s, 2)) {
                kill_storaged(s, node);
        } else if (one_in(s, 4)) { /* the manager stalls, is replaced, and then writes its stale decision */
                world_set_fault(s->w, node, FAULT_MANAGER_STALLS, roll_late_end(s));
                world_set_fault(s->w, node, FAULT_MANAGER_STOPPED, roll_late_end(s));
        } else {
                world_set_fault(s->w, node, faults[roll(s, 4)], roll_end(s));
        }
}

/* Isolates a migration's source after the target has resumed the guest, but before the source has reported that. */
static void interrupt_handover(Sim *s)
{
        VEC_EACH (g, &s->w->guests) {
                const HaRecord *r = &g->record;

                if (r->state != HA_STATE_MIGRATE || g->copies[r->target].state != HA_COPY_RUNNING || !one_in(s, 6))
                        continue;
                world_set_fault(s->w, r->owner, FAULT_ISOLATED, roll_late_end(s));
                if (one_in(s, 2))
                        world_set_fault(s->w, r->target, FAULT_STORAGED_STALLS, roll_late_end(s));
        }
}

static void run_chaos(Sim *s)
{
        World *w = s->w;
        int fault_rarity = 30 << roll(s, 4), command_rarity = 15 << roll(s, 4), interrupt_rarity = 6 << roll(s, 5);

        for (uint64_t end = w->now + CHAOS_USEC; w->now < end && !w->broken; world_tick(w)) {
                int node = roll(s, w->n_nodes);

                if (one_in(s, fault_rarity))
                        inject_fault(s);
                if (one_in(s, command_rarity))
                        give_command(s);
                if (one_in(s, interrupt_rarity) && is_in_mid_step(w, node))
                        interrupt(s, node);
                interrupt_handover(s);
                if (w->mode != HA_ARMED && one_in(s, 120)) {
                        w->mode = HA_ARMED;
                        world_note(w, "HA is armed");
                }
                if (one_in(s, 60))
                        world_power_on(w, node);
        }
}

static bool is_all_on(const World *w)
{
        for (int i = 0; i < w->n_nodes; i++)
                if (!w->nodes[i].is_on)
                        return false;
        return true;
}

static void heal(World *w)
{
        w->mode = HA_ARMED;
        for (int i = 0; i < w->n_nodes; i++) {
                memset(w->nodes[i].faults, 0, sizeof(w->nodes[i].faults));
                memset(w->nodes[i].deaf_until, 0, sizeof(w->nodes[i].deaf_until));
                w->nodes[i].stalls_after_join = false;
                w->nodes[i].reboots = true;
                w->nodes[i].boot_usec = 0;
                if (!w->nodes[i].is_on)
                        world_power_on(w, i);
        }
        world_note(w, "all faults have ended");
        world_reconcile(w);
        if (!is_all_on(w))
                world_break(w, 5, "a node stays off");
        world_check_rest(w, true);
}

static void run_for(World *w, uint64_t usec)
{
        for (uint64_t end = w->now + usec; w->now < end && !w->broken;)
                world_tick(w);
}

/*
 * --- injecting permanent faults into a stable cluster. Each function returns the time allowed until the guests are
 * started.
 */

static uint64_t cut_power(World *w, int node)
{
        world_power_off(w, node);
        return w->detect_usec + SECONDS(w->watchdog_s + HA_PROOF_MARGIN_S);
}

static uint64_t hang_in_reboot(World *w, int node)
{
        w->shutdown_policy = HA_POLICY_CONDITIONAL;
        world_shut_down(w, node, true);
        while (w->nodes[node].record.shutdown == HA_SHUTDOWN_NONE && !w->broken)
                world_tick(w);
        w->nodes[node].reboots = false;
        return SECONDS(HA_REBOOT_S);
}

static uint64_t crash_while_starts_hang(World *w, int node)
{
        VEC_EACH (g, &w->guests)
                world_crash_guest(w, g);
        world_set_fault(w, node, FAULT_STARTS_HANG, FOR_EVER);
        return SECONDS(HA_START_ORDER_S * START_ORDERS);
}

/*
 * Fills the node's disk, and isolates all nodes from each other. The split lasts until the guests are paused, but ends
 * before a watchdog resets a node.
 */
static uint64_t split_with_full_disk(World *w, int node)
{
        const uint64_t usec = SECONDS(w->watchdog_s - HA_PAUSE_LEAD_S);

        world_set_fault(w, node, FAULT_DISK_FULL, FOR_EVER);
        for (int i = 0; i < w->n_nodes; i++)
                world_set_fault(w, i, FAULT_ISOLATED, w->now + usec);
        return usec;
}

static uint64_t lose_all_others(World *w, int node)
{
        for (int i = 0; i < w->n_nodes; i++)
                if (i != node)
                        world_power_off(w, i);
        run_for(w, SECONDS(2 * w->watchdog_s));
        world_power_on(w, node); /* the watchdog may have reset the node */
        w->is_quorum_lowered = true;
        run_for(w, STARTS_USEC);
        for (int i = 0; i < w->n_nodes; i++) {
                AUTO(ha_decision_deinit) HaDecision d = { 0 };

                if (i != node && ha_command_confirm_off(world_look(w, node), i, &d, NULL) == 0)
                        world_write(w, &d);
        }
        return 0;
}

static void check_liveness(Sim *s)
{
        static uint64_t (*const faults[])(World *w, int node) = { cut_power, crash_while_starts_hang,
                                                                  split_with_full_disk, lose_all_others,
                                                                  hang_in_reboot };
        World *w = s->w;
        int node = roll(s, w->n_nodes);
        unsigned watched = 0;

        run_for(w, SECONDS(HA_STABLE_S));
        VEC_EACH (g, &w->guests) {
                g->starts.times = g->moves.times = g->blocked_starts = 0;
                watched |= (unsigned) (world_find_running(w, g) != HA_NONE) << (g - w->guests.items);
        }
        w->stay_off = true;
        run_for(w, STARTS_USEC + faults[roll(s, ELEMENTSOF(faults))](w, node));
        VEC_EACH (g, &w->guests)
                if (watched & 1U << (g - w->guests.items))
                        world_check_recovered(w, g);
}

SimResult sim_run(uint64_t seed, enum mutant mutant, bool is_verbose)
{
        AUTO(world_freep) World *w = world_new();
        Sim s = { .w = w, .state = (seed ^ seed << 31) * UINT64_C(0x9e3779b97f4a7c15) };
        SimResult result;

        w->mutant = mutant;
        w->is_verbose = is_verbose;
        make_cluster(&s);
        if (is_verbose)
                printf("%s\n%s", w->groups.data, w->rules.data ?: "");
        for (int i = 0; i < w->n_nodes; i++)
                world_power_on(w, i);
        run_chaos(&s);
        heal(w);
        check_liveness(&s);
        result = (SimResult) { .broken = w->broken, .failovers = w->failovers, .moves = w->moves, .kills = s.kills };
        memcpy(result.complaint, w->complaint, sizeof(result.complaint));
        for (int i = 0; i < w->n_nodes; i++)
                result.resets += w->nodes[i].resets;
        return result;
}
