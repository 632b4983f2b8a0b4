/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the clock, the nodes' power and Corosync. A ring is a set of nodes that can all reach each other. When one
 * of its nodes fails, the ring stalls until Corosync has formed new rings. A fault that ends before then changes no
 * membership.
 */
#include "world.h"

#include <stdarg.h>

#define BOOT_USEC SECONDS(10)
#define MERGE_USEC (2 * TICK)
#define QUIET_USEC SECONDS(40) /* a cluster is at rest after this time without a change, unless a timer runs */
#define SETTLE_MAX_USEC SECONDS(7200)

void *world_alloc(size_t n, size_t size)
{
        void *p = calloc(n + 1, size);

        if (!p)
                abort();
        return p;
}

World *world_new(void)
{
        World *w = world_alloc(0, sizeof(*w));

        w->now = SECONDS(1000);
        w->watchdog_s = HA_WATCHDOG_DEFAULT_S;
        w->fence_delay_s = w->watchdog_s - 2;
        w->detect_usec = SECONDS(7);
        w->power_agent_usec = SECONDS(4);
        return w;
}

World *world_free(World *w)
{
        for (int i = 0; i < w->n_nodes; i++)
                world_end_manager(w, i, 0);
        world_free_snapshot(w->scratch);
        ha_policy_deinit(&w->policy);
        ha_config_deinit(&w->config);
        strbuf_deinit(&w->groups);
        strbuf_deinit(&w->rules);
        VEC_DEINIT(&w->guests);
        free(w);
        return NULL;
}

WorldNode *world_add_node(World *w, const char *name)
{
        WorldNode *n = &w->nodes[w->n_nodes];

        (void) snprintf(n->name, sizeof(n->name), "%s", name);
        n->record = (HaNodeRecord) { .number = 1, .state = HA_NODE_LEFT, .boot_id = "0", .watchdog_s = w->watchdog_s };
        n->memory = UINT64_MAX / 2;
        w->names[w->n_nodes++] = n->name;
        return n;
}

WorldGuest *world_add_guest(World *w, const char *id)
{
        WorldGuest g = { .record = HA_RECORD_INIT,
                         .facts = { .can_migrate = true, .start_order = UINT64_MAX },
                         .fails_on = HA_NONE };

        (void) snprintf(g.id, sizeof(g.id), "%s", id);
        if (VEC_PUSH(&w->guests, g) < 0)
                abort();
        return &w->guests.items[w->guests.n - 1];
}

void world_enroll(World *w, WorldGuest *g, int node)
{
        g->is_configured = g->copies[node].is_defined = true;
        g->record.number = g->record.order = 1;
        g->record.state = HA_STATE_STOPPED;
        g->record.owner = node;
        g->record.is_guarded = true;
        w->nodes[node].record.state = HA_NODE_UP;
}

void world_configure(World *w)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        VEC_EACH (g, &w->guests)
                if (g->is_configured)
                        strbuf_addf(&text, "vm: %s\n\tstate %s\n%s\n", g->id, ha_request_names[g->request], g->options);
        ha_policy_deinit(&w->policy);
        ha_config_deinit(&w->config);
        if (ha_config_parse(&w->config, HA_FILE_RESOURCES, text.data ?: "", text.len) < 0 ||
            ha_config_parse(&w->config, HA_FILE_GROUPS, w->groups.data ?: "", w->groups.len) < 0 ||
            ha_config_parse(&w->config, HA_FILE_RULES, w->rules.data ?: "", w->rules.len) < 0)
                abort();
        if (ha_policy_init(&w->policy, &w->config, w->names, (size_t) w->n_nodes, NULL) < 0)
                abort();
        VEC_EACH (g, &w->guests) {
                char id[sizeof(g->id) + 3];

                (void) snprintf(id, sizeof(id), "vm:%s", g->id);
                g->index = ha_policy_find_resource(&w->policy, id);
        }
        w->config_version++;
        world_note(w, "the configuration has changed");
}

void world_begin(World *w)
{
        VEC_EACH (g, &w->guests)
                g->facts.storages = g->storages;
        world_configure(w);
}

void world_note(World *w, const char *format, ...)
{
        va_list ap;

        w->changes++;
        w->changed_usec = w->now;
        if (!w->is_verbose)
                return;
        va_start(ap, format);
        printf("%9.2f  ", (double) w->now / USEC_PER_SEC);
        vprintf(format, ap);
        putchar('\n');
        va_end(ap);
}

/* --- powering nodes on and off, and setting their faults */

bool world_has_fault(const World *w, int node, enum fault fault)
{
        return w->nodes[node].faults[fault] > w->now;
}

void world_set_fault(World *w, int node, enum fault fault, uint64_t until_usec)
{
        static const char *const names[FAULT_MAX] = {
                "is isolated",           "Corosync hangs",       "the guard stalls",       "storaged stalls",
                "storaged is dead",      "the manager stalls",   "the manager is stopped", "events are late",
                "answers are lost",      "files fail",           "pausing fails",          "its fence fails",
                "its power agent fails", "its quorum is forced", "its starts hang",        "its disk is full",
        };

        w->nodes[node].faults[fault] = until_usec;
        world_note(w, "%s: %s until %.2f", w->names[node], names[fault], (double) until_usec / USEC_PER_SEC);
}

void world_power_on(World *w, int node)
{
        if (!w->nodes[node].is_on && w->nodes[node].boot_usec == 0)
                w->nodes[node].boot_usec = w->now + BOOT_USEC;
}

void world_power_off(World *w, int node)
{
        WorldNode *n = &w->nodes[node];

        world_end_manager(w, node, 0);
        VEC_EACH (g, &w->guests)
                g->copies[node] = (Copy) { .is_defined = g->copies[node].is_defined };
        n->is_on = n->is_whole = n->has_joined = n->had_quorum = n->is_called_quorate = n->shuts_down = false;
        n->boot_usec = n->asked_usec = n->stopping_usec = n->faults[FAULT_MANAGER_STOPPED] = 0;
        n->guard = HA_GUARD_INIT;
        n->view = (View) { 0 };
        world_note(w, "%s is off", n->name);
}

void world_shut_down(World *w, int node, bool reboots)
{
        WorldNode *n = &w->nodes[node];

        if (!n->is_on || n->shuts_down)
                return;
        n->shuts_down = true;
        n->reboots = reboots;
        world_note(w, "%s shuts down", n->name);
}

static void run_hardware(World *w, int node)
{
        WorldNode *n = &w->nodes[node];
        const bool has_expired = n->guard.timeout_s > 0 && w->now >= n->fed_usec + SECONDS(n->guard.timeout_s);

        for (int i = 0; i < FAULT_MAX; i++)
                if (n->faults[i] == w->now)
                        world_note(w, "%s: a fault has ended", n->name);
        if (n->is_on && has_expired && !w->are_watchdogs_broken) {
                world_note(w, "%s is reset by its watchdog", n->name);
                n->resets++;
                world_power_off(w, node);
                if (!w->stay_off)
                        world_power_on(w, node);
        }
        if (n->boot_usec > 0 && n->boot_usec <= w->now) {
                n->boot_usec = 0;
                n->is_on = true;
                n->boots++;
                n->ring = ha_node_bit(node);
                n->guard = HA_GUARD_INIT;
                world_note(w, "%s has booted", n->name);
        }
}

/* --- simulating Corosync's rings and quorum */

bool world_is_quorate(const World *w, HaNodeSet set)
{
        return 2 * __builtin_popcountll(set) > w->n_nodes || w->is_quorum_lowered;
}

/*
 * Nodes that are confirmed to be off reduce the votes needed for a majority, but only if `node` can read the cluster's
 * files.
 */
uint32_t world_get_majority(const World *w, int node)
{
        uint32_t votes = (uint32_t) w->n_nodes;

        for (int i = 0; i < w->n_nodes && world_has_files(w, node) && w->mutant != MUTANT_ALL_VOTES; i++)
                votes -= !(w->nodes[node].ring & ha_node_bit(i)) && ha_node_is_confirmed_off(&w->nodes[i].record);
        return votes / 2 + 1;
}

bool world_has_files(const World *w, int node)
{
        const WorldNode *n = &w->nodes[node];

        return n->is_whole && n->is_called_quorate && !world_has_fault(w, node, FAULT_FILES_FAIL);
}

bool world_answers(const World *w, int node, int asker)
{
        const WorldNode *n = &w->nodes[node];

        return n->has_joined && n->ring & ha_node_bit(asker) && !n->stopping_usec &&
               !world_has_fault(w, node, FAULT_STORAGED_DEAD) && !world_has_fault(w, node, FAULT_DISK_FULL);
}

static bool runs_corosync(const World *w, int node)
{
        return w->nodes[node].is_on && !world_has_fault(w, node, FAULT_COROSYNC_HANGS);
}

/* Finds for each node the nodes that it can talk to in both directions. */
static void find_links(const World *w, HaNodeSet ret[static WORLD_NODES])
{
        HaNodeSet connected = 0;

        for (int i = 0; i < w->n_nodes; i++)
                if (runs_corosync(w, i) && !world_has_fault(w, i, FAULT_ISOLATED))
                        connected |= ha_node_bit(i);
        for (int i = 0; i < w->n_nodes; i++) {
                ret[i] = ha_node_bit(i) | (connected & ha_node_bit(i) ? connected : 0);
                for (int j = 0; j < w->n_nodes; j++)
                        if (i != j && (w->nodes[i].deaf_until[j] > w->now || w->nodes[j].deaf_until[i] > w->now))
                                ret[i] &= ~ha_node_bit(j);
        }
}

static void find_rings(const World *w, const HaNodeSet *links, HaNodeSet ret[static WORLD_NODES])
{
        HaNodeSet taken = 0;

        for (int i = 0; i < w->n_nodes; i++) {
                HaNodeSet ring = 0;

                for (int j = i; j < w->n_nodes && !(taken & ha_node_bit(i)); j++)
                        if (!(taken & ha_node_bit(j)) && (links[j] & ring) == ring)
                                ring |= ha_node_bit(j);
                taken |= ring;
                HA_EACH_NODE (j, ring)
                        ret[j] = ring;
        }
}

static void install_rings(World *w, const HaNodeSet *rings)
{
        bool is_cold = true, has_quorum = false;

        for (int i = 0; i < w->n_nodes; i++) {
                WorldNode *n = &w->nodes[i];
                bool is_quorate = runs_corosync(w, i) && world_is_quorate(w, rings[i]);

                if (n->ring != rings[i])
                        world_note(w, "%s is in the ring %#lx", n->name, (unsigned long) rings[i]);
                n->view.undelivered |= n->ring & ~rings[i];
                n->view.has_lost_quorum |= !is_quorate;
                n->ring = rings[i];
                is_cold &= !(is_quorate && n->had_quorum);
                has_quorum |= is_quorate;
                n->had_quorum |= is_quorate;
        }
        if (has_quorum && is_cold)
                w->cold_start_usec = w->now;
}

static void run_corosync(World *w)
{
        HaNodeSet links[WORLD_NODES], rings[WORLD_NODES];
        bool is_different = false, is_broken = false;

        find_links(w, links);
        find_rings(w, links, rings);
        if (w->reform_usec > 0 && w->reform_usec <= w->now) {
                install_rings(w, rings);
                w->reform_usec = 0;
        }
        for (int i = 0; i < w->n_nodes; i++) {
                WorldNode *n = &w->nodes[i];
                bool is_whole = runs_corosync(w, i);

                HA_EACH_NODE (j, n->ring)
                        is_whole &= w->nodes[j].ring == n->ring && (links[j] & n->ring) == n->ring;
                if (is_whole && !n->is_whole)
                        n->whole_usec = w->now;
                if (is_whole != n->is_whole)
                        world_note(w, "%s: its ring %s", n->name, is_whole ? "works" : "stands still");
                n->is_whole = is_whole;
                if (runs_corosync(w, i))
                        n->is_called_quorate = world_is_quorate(w, n->ring);
                if (!n->is_on || !world_is_quorate(w, n->ring))
                        n->out_usec = w->now;
                is_different |= n->ring != rings[i];
                is_broken |= n->ring & ~rings[i];
        }
        if (!is_different)
                w->reform_usec = 0;
        else if (w->reform_usec == 0)
                w->reform_usec = w->now + (is_broken ? w->detect_usec : MERGE_USEC);
}

/* --- advancing the virtual clock */

void world_tick(World *w)
{
        w->now += TICK;
        for (int i = 0; i < w->n_nodes; i++)
                run_hardware(w, i);
        run_corosync(w);
        for (int i = 0; i < w->n_nodes; i++) {
                if (w->nodes[i].is_on)
                        world_run_guard(w, i);
                if (w->nodes[i].is_on)
                        world_run_agent(w, i);
        }
        for (int i = 0; i < w->n_nodes; i++) {
                if (w->nodes[i].is_on)
                        world_run_manager(w, i);
                world_run_jobs(w, i);
        }
        /*
         * Check the invariants only after a change, because no guest begins to run or write without a call to
         * world_note().
         */
        if (w->changed_usec + TICK >= w->now)
                world_check_copies(w);
}

void world_reconcile(World *w)
{
        uint64_t limit = w->now + SETTLE_MAX_USEC;

        for (w->changed_usec = w->now; !w->broken; world_tick(w)) {
                int manager = world_find_manager(w);
                const bool is_idle = manager == HA_NONE ||
                                     (w->nodes[manager].manager.wake_usec == 0 && !w->nodes[manager].manager.pending);

                if (w->now >= w->changed_usec + QUIET_USEC && is_idle)
                        return;
                if (w->now >= limit)
                        world_break(w, 5, "the cluster does not come to rest");
        }
}
