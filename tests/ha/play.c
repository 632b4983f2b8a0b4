/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "play.h"

#include <stdarg.h>

#include "base/macro.h"
#include "wire/json.h"
#include "world.h"

#define FILE_MAX (16u << 20)

#define EACH_ITEM(item, array)    \
        for (size_t item##_i = 0; \
             item##_i < length(array) && (item = json_object_array_get_idx(array, item##_i), true); item##_i++)

typedef struct Play {
        World *w;
        json_object *empty;
        bool compares_resources, compares_fenced;
        size_t step;
        int result;
        char why[512];
} Play;

__attribute__((format(printf, 3, 4))) static void fail(Play *p, int result, const char *format, ...)
{
        int n = p->step > 0 && !p->result ? snprintf(p->why, sizeof(p->why), "step %zu: ", p->step) : 0;
        va_list ap;

        if (p->result)
                return;
        p->result = result;
        va_start(ap, format);
        (void) vsnprintf(p->why + n, sizeof(p->why) - (size_t) n, format, ap);
        va_end(ap);
}

static size_t length(json_object *array)
{
        return json_object_is_type(array, json_type_array) ? json_object_array_length(array) : 0;
}

static json_object *get_object(const Play *p, json_object *o, const char *key)
{
        return json_object_is_type(json_get(o, key), json_type_object) ? json_get(o, key) : p->empty;
}

static const char *get_text(json_object *o, const char *key)
{
        return json_get_string(o, key) ?: "";
}

/*
 * Returns the index of `name` in `names`. For an unknown name, this and the other find functions mark the scenario as
 * failed, and return an arbitrary valid index.
 */

static int find_name(Play *p, const char *what, const char *const *names, size_t n, const char *name)
{
        for (size_t i = 0; i < n; i++)
                if (str_eq(names[i], name))
                        return (int) i;
        fail(p, -1, "unknown %s '%s'", what, name ?: "");
        return 0;
}

static int find_node(Play *p, const char *name)
{
        return find_name(p, "node", p->w->names, (size_t) p->w->n_nodes, name);
}

static HaNodeSet read_node_set(Play *p, json_object *names)
{
        HaNodeSet set = 0;
        json_object *name;

        EACH_ITEM (name, names)
                set |= ha_node_bit(find_node(p, json_object_get_string(name)));
        return set;
}

static enum ha_request find_request(Play *p, const char *name)
{
        return str_eq(name, "enabled") ? HA_REQUEST_STARTED
                                       : find_name(p, "request", ha_request_names, HA_REQUEST_MAX, name);
}

static int find_storage(Play *p, const char *id)
{
        const char *ids[WORLD_STORAGES];

        for (int i = 0; i < p->w->n_storages; i++)
                ids[i] = p->w->storages[i].id;
        return find_name(p, "storage", ids, (size_t) p->w->n_storages, id);
}

static WorldGuest *find_guest(const Play *p, const char *id)
{
        VEC_EACH (g, &p->w->guests)
                if (str_eq(g->id, id))
                        return g;
        return NULL;
}

/* --- building the cluster that the scenario describes */

static void read_nodes(Play *p, json_object *nodes)
{
        if (json_object_object_length(nodes) == 0 || json_object_object_length(nodes) > WORLD_NODES) {
                fail(p, -1, "a scenario needs 1 to %d nodes", WORLD_NODES);
                return;
        }
        json_object_object_foreach (nodes, name, o) {
                WorldNode *n = world_add_node(p->w, name);

                n->memory = json_get_uint(o, "memory", n->memory);
                n->has_power_agent = json_get_bool(o, "power_agent", true);
        }
}

static void read_storages(Play *p, json_object *storages)
{
        World *w = p->w;

        w->storages[w->n_storages++] = (HaStorage) { .id = "shared", .active = UINT64_MAX, .can_fence = UINT64_MAX };
        json_object_object_foreach (storages, id, o) {
                HaStorage s = { id, json_get(o, "nodes") ? read_node_set(p, json_get(o, "nodes")) : UINT64_MAX,
                                json_get_bool(o, "fences", true) ? UINT64_MAX : 0 };

                if (w->n_storages < WORLD_STORAGES)
                        w->storages[w->n_storages++] = s;
                else
                        fail(p, -1, "too many storages");
        }
}

static void read_resource(Play *p, WorldGuest *g, json_object *o)
{
        json_object *fails = json_get(o, "fails"), *storage;
        const char *group = json_get_string(o, "group");

        g->request = find_request(p, json_get_string(o, "request") ?: "started");
        (void) snprintf(g->options, sizeof(g->options), "\tfailback %d\n\tmax_restart %d\n\tmax_relocate %d\n%s%s%s",
                        json_get_bool(o, "failback", true), (int) json_get_int(o, "max_restart", 1),
                        (int) json_get_int(o, "max_relocate", 1), group ? "\tgroup " : "", group ?: "",
                        group ? "\n" : "");
        g->facts.can_migrate = json_get_bool(o, "live", true);
        g->facts.memory = json_get_uint(o, "memory", 0);
        g->facts.start_order = json_get_uint(o, "order", UINT64_MAX);
        g->facts.n_storages = 0;
        EACH_ITEM (storage, json_get(o, "storages"))
                if (g->facts.n_storages < WORLD_STORAGES)
                        g->storages[g->facts.n_storages++] = find_storage(p, json_object_get_string(storage));
        g->facts.n_storages = g->facts.n_storages ?: 1;
        g->starts.times = (unsigned) json_get_uint(fails, "start", 0);
        g->moves.times = (unsigned) json_get_uint(fails, "migrate", 0);
        g->blocked_starts = (unsigned) json_get_uint(fails, "blocked", 0);
        g->facts.unfit = read_node_set(p, json_get(o, "unfit"));
        g->refusing = read_node_set(p, json_get(fails, "targets"));
        g->is_unstoppable = json_get_bool(fails, "stop", false);
        g->fails_on = json_get(fails, "only_on") ? find_node(p, get_text(fails, "only_on")) : HA_NONE;
}

static void read_resources(Play *p, json_object *scenario)
{
        json_object *resources = get_object(p, scenario, "resources"), *step, *event;

        json_object_object_foreach (resources, id, o) {
                WorldGuest *g = world_add_guest(p->w, id);

                read_resource(p, g, o);
                world_enroll(p->w, g, find_node(p, get_text(o, "node")));
        }
        EACH_ITEM (step, json_get(scenario, "steps"))
                EACH_ITEM (event, json_get(step, "events"))
                        if (str_eq(get_text(event, "do"), "add") && !find_guest(p, get_text(event, "resource")))
                                (void) world_add_guest(p->w, get_text(event, "resource"));
}

static void add_nodes_line(const Play *p, StrBuf *b, json_object *o)
{
        json_object *nodes = get_object(p, o, "nodes");

        strbuf_adds(b, "\tnodes ");
        json_object_object_foreach (nodes, name, priority)
                strbuf_addf(b, "%s:%d,", name, json_object_get_int(priority));
        strbuf_addc(b, '\n');
}

static void read_groups_and_rules(Play *p, json_object *scenario)
{
        static const char *const kinds[] = { "nodes", "together", "apart" };
        json_object *groups = get_object(p, scenario, "groups"), *rule, *id;
        StrBuf *b = &p->w->rules;

        json_object_object_foreach (groups, name, o) {
                strbuf_addf(&p->w->groups, "group: %s\n", name);
                add_nodes_line(p, &p->w->groups, o);
                strbuf_addf(&p->w->groups, "\trestricted %d\n\tnofailback %d\n\n",
                            json_get_bool(o, "restricted", false), json_get_bool(o, "nofailback", false));
        }
        EACH_ITEM (rule, json_get(scenario, "rules")) {
                int kind = find_name(p, "kind of rule", kinds, ELEMENTSOF(kinds), get_text(rule, "kind"));

                strbuf_addf(b, "%s-affinity: rule%zu\n\tresources ", kind == 0 ? "node" : "resource", rule_i + 1);
                EACH_ITEM (id, json_get(rule, "resources"))
                        strbuf_addf(b, "vm:%s,", json_object_get_string(id));
                strbuf_addf(b, "\n\taffinity %s\n", kind == 2 ? "negative" : "positive");
                if (kind == 0) {
                        add_nodes_line(p, b, rule);
                        strbuf_addf(b, "\tstrict %d\n", json_get_bool(rule, "strict", false));
                }
                strbuf_addc(b, '\n');
        }
}

static void read_stored_resource(Play *p, HaRecord *r, json_object *o)
{
        const char *state = get_text(o, "state");

        /* Translate Proxmox VE's two states request_start*, which precede a start, because storaged's HA lacks them. */
        if (str_skip(state, "request_start"))
                state = json_get(o, "target") ? "relocate" : "stopped";
        r->state = find_name(p, "state", ha_state_names, HA_STATE_MAX, state);
        r->owner = find_node(p, get_text(o, "node"));
        if (r->state == HA_STATE_MIGRATE || r->state == HA_STATE_RELOCATE)
                r->target = find_node(p, get_text(o, "target"));
        r->is_released = r->state == HA_STATE_IGNORED;
        r->is_guarded = !r->is_released;
}

static void read_stored(Play *p, json_object *stored)
{
        static const char *const states[] = { "online", "unknown", "maintenance", "fence", "gone" };
        json_object *nodes = get_object(p, stored, "nodes"), *resources = get_object(p, stored, "resources");

        json_object_object_foreach (nodes, name, value) {
                const char *state =
                        states[find_name(p, "state", states, ELEMENTSOF(states), json_object_get_string(value))];
                WorldNode *n;

                if (str_eq(state, "gone") || ha_policy_find_node(&p->w->policy, name) == HA_NONE)
                        continue;
                n = &p->w->nodes[find_node(p, name)];
                n->record.state = HA_NODE_UP;
                n->record.is_in_maintenance = str_eq(state, "maintenance");
                n->was_fenced = str_eq(state, "fence");
                if (n->was_fenced)
                        ha_node_set_down(&n->record);
        }
        json_object_object_foreach (resources, id, o)
                if (find_guest(p, id))
                        read_stored_resource(p, &find_guest(p, id)->record, o);
}

static void read_cluster(Play *p, json_object *scenario)
{
        const char *policy = json_get_string(json_get(scenario, "options"), "shutdown_policy");
        char option[64];

        /*
         * Make the power agents slow, so that a lost node with a watchdog is first known to be down by the watchdog's
         * timeout.
         */
        p->w->power_agent_usec = SECONDS(30);
        p->w->stay_off = true;
        (void) snprintf(option, sizeof(option), "shutdown_policy=%s", policy ?: "");
        if (ha_shutdown_policy_parse(policy ? option : NULL, &p->w->shutdown_policy) < 0)
                fail(p, -1, "unknown shutdown policy '%s'", policy ?: "");
        read_nodes(p, get_object(p, scenario, "nodes"));
        if (p->result)
                return;
        read_storages(p, get_object(p, scenario, "storages"));
        read_resources(p, scenario);
        read_groups_and_rules(p, scenario);
        world_begin(p->w);
        read_stored(p, json_get(scenario, "stored"));
        /*
         * Only a mistake in the resources fails the scenario. Invalid groups and rules are ignored, as in a real
         * cluster.
         */
        VEC_EACH (line, &p->w->config.ignored[HA_FILE_RESOURCES])
                fail(p, -1, "%s", line->text);
}

/* --- applying the scenario's events */

typedef struct Event {
        json_object *json;
        const char *name;
        int node;
        WorldGuest *guest;
} Event;

static void power_on(Play *p, const Event *e)
{
        world_set_fault(p->w, e->node, FAULT_ISOLATED, 0);
        world_power_on(p->w, e->node);
}

static void power_off(Play *p, const Event *e)
{
        world_power_off(p->w, e->node);
}

static void shut_down(Play *p, const Event *e)
{
        world_shut_down(p->w, e->node, str_eq(e->name, "reboot"));
}

static void restart_agent(Play *p, const Event *e)
{
        world_set_fault(p->w, e->node, FAULT_STORAGED_DEAD, p->w->now + SECONDS(3));
}

static void set_mode(Play *p, const Event *e)
{
        static const char *const modes[] = { [HA_DISARMED_FREEZE] = "freeze", [HA_DISARMED_IGNORE] = "ignore" };
        enum ha_mode mode = HA_ARMED;

        if (str_eq(e->name, "disarm"))
                mode = find_name(p, "mode", modes, ELEMENTSOF(modes), get_text(e->json, "mode"));
        if (ha_command_check_mode(p->w->mode, mode, NULL) == 0)
                p->w->mode = mode;
        world_note(p->w, "%s", e->name);
}

static void request(Play *p, const Event *e)
{
        e->guest->request = find_request(p, get_text(e->json, "state"));
        world_configure(p->w);
}

static void add(Play *p, const Event *e)
{
        json_object *as = json_get(e->json, "as");
        int node = find_node(p, get_text(as, "node"));
        bool is_running = json_get_bool(e->json, "running", false) && p->w->nodes[node].is_on;

        read_resource(p, e->guest, as);
        memset(e->guest->copies, 0, sizeof(e->guest->copies));
        e->guest->copies[node] = (Copy) { .state = is_running ? HA_COPY_RUNNING : HA_COPY_NONE, .is_defined = true };
        e->guest->is_configured = true;
        world_configure(p->w);
}

static void remove_resource(Play *p, const Event *e)
{
        e->guest->is_configured = false;
        world_configure(p->w);
}

static void move_by_hand(Play *p, const Event *e)
{
        (void) world_move_by_hand(p->w, e->guest, e->node);
}

static void crash(Play *p, const Event *e)
{
        world_crash_guest(p->w, e->guest);
}

static void lose_storage(Play *p, const Event *e)
{
        world_lose_storage(p->w, e->guest, str_eq(e->name, "disks-hang") ? HA_REACH_STUCK : HA_REACH_FAILS);
}

static void wait_seconds(Play *p, const Event *e)
{
        for (uint64_t i = json_get_uint(e->json, "seconds", 0) * (USEC_PER_SEC / TICK); i > 0 && !p->w->broken; i--)
                world_tick(p->w);
}

/* Runs an HA command. A refused command changes nothing, which the scenario's expectations then detect. */
static void command(Play *p, const Event *e)
{
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        struct storaged_error err = STORAGED_ERROR_INIT;
        int manager = world_find_manager(p->w), r;
        const HaCluster *c;

        if (manager == HA_NONE || (e->guest && e->guest->index == HA_NONE))
                return;
        c = world_look(p->w, manager);
        if (!e->guest && str_eq(e->name, "maintenance"))
                r = ha_command_maintenance(c, e->node, json_get_bool(e->json, "on", true), &d, &err);
        else if (!e->guest)
                r = ha_command_confirm_off(c, e->node, &d, &err);
        else if (str_eq(e->name, "stop"))
                r = ha_command_stop(c, e->guest->index, (unsigned) json_get_uint(e->json, "timeout", 0), &d, &err);
        else
                r = ha_command_move(c, e->guest->index, e->node, str_eq(e->name, "migrate"), &d, &err);
        if (r < 0) {
                world_note(p->w, "refused: %s", err.text);
                return;
        }
        world_write(p->w, &d);
        if (e->guest && str_eq(e->name, "stop") && e->guest->request == HA_REQUEST_STARTED) {
                e->guest->request = HA_REQUEST_STOPPED;
                world_configure(p->w);
        }
}

enum { WITH_NODE = 1, WITH_RESOURCE = 2, BEGINS_FAULT = 4, ENDS_FAULT = 8 };

static const struct {
        const char *name;
        unsigned flags;
        void (*run)(Play *p, const Event *e);
        enum fault fault;
} events[] = {
        { "power-on", WITH_NODE, power_on },
        { "power-off", WITH_NODE, power_off },
        { "shutdown", WITH_NODE, shut_down },
        { "reboot", WITH_NODE, shut_down },
        { "restart-agent", WITH_NODE, restart_agent },
        { "isolate", WITH_NODE | BEGINS_FAULT, NULL, FAULT_ISOLATED },
        { "reconnect", WITH_NODE | ENDS_FAULT, NULL, FAULT_ISOLATED },
        { "stop-manager", WITH_NODE | BEGINS_FAULT, NULL, FAULT_MANAGER_STOPPED },
        { "files-fail", WITH_NODE | BEGINS_FAULT, NULL, FAULT_FILES_FAIL },
        { "files-work", WITH_NODE | ENDS_FAULT, NULL, FAULT_FILES_FAIL },
        { "hang-corosync", WITH_NODE | BEGINS_FAULT, NULL, FAULT_COROSYNC_HANGS },
        { "stop-guard", WITH_NODE | BEGINS_FAULT, NULL, FAULT_GUARD_STALLS },
        { "maintenance", WITH_NODE, command },
        { "confirm-off", WITH_NODE, command },
        { "disarm", 0, set_mode },
        { "arm", 0, set_mode },
        { "request", WITH_RESOURCE, request },
        { "stop", WITH_RESOURCE, command },
        { "migrate", WITH_RESOURCE | WITH_NODE, command },
        { "relocate", WITH_RESOURCE | WITH_NODE, command },
        { "move-by-hand", WITH_RESOURCE | WITH_NODE, move_by_hand },
        { "add", WITH_RESOURCE, add },
        { "remove", WITH_RESOURCE, remove_resource },
        { "crash", WITH_RESOURCE, crash },
        { "disks-fail", WITH_RESOURCE, lose_storage },
        { "disks-hang", WITH_RESOURCE, lose_storage },
        { "wait", 0, wait_seconds },
        { "lock", WITH_RESOURCE },
        { "resize", WITH_RESOURCE },
        { "load", WITH_RESOURCE },
};

static void play_event(Play *p, json_object *json, bool *is_waiting)
{
        Event e = { json, get_text(json, "do"), HA_NONE };
        size_t i = 0;

        while (i < ELEMENTSOF(events) && !str_eq(events[i].name, e.name))
                i++;
        if (i == ELEMENTSOF(events)) {
                fail(p, -1, "unknown event '%s'", e.name);
                return;
        }
        if (events[i].flags & WITH_NODE)
                e.node = find_node(p, get_text(json, "node"));
        if (events[i].flags & WITH_RESOURCE && !(e.guest = find_guest(p, get_text(json, "resource"))))
                fail(p, -1, "unknown resource '%s'", get_text(json, "resource"));
        if (p->result)
                return;
        /* A command needs a manager, so first wait for the nodes that this step has powered on. */
        if (events[i].run == command && *is_waiting) {
                world_reconcile(p->w);
                *is_waiting = false;
        }
        if (events[i].flags & (BEGINS_FAULT | ENDS_FAULT))
                world_set_fault(p->w, e.node, events[i].fault, events[i].flags & BEGINS_FAULT ? FOR_EVER : 0);
        else if (events[i].run)
                events[i].run(p, &e);
}

/* --- comparing the final state with the scenario's expectations */

static int find_definition(const World *w, const WorldGuest *g)
{
        for (int i = 0; i < w->n_nodes; i++)
                if (g->copies[i].is_defined)
                        return i;
        return HA_NONE;
}

static void compare_text(Play *p, const WorldGuest *g, json_object *o, const char *key, const char *found)
{
        json_object *expected = json_get(o, key);

        if (expected && !str_eq(json_object_get_string(expected), found))
                fail(p, 1, "%s of %s is %s, not %s", key, g->id, found, json_object_get_string(expected));
}

static void compare_resource(Play *p, const WorldGuest *g, json_object *o)
{
        int running = world_find_running(p->w, g);
        int node = g->record.owner != HA_NONE && !g->record.is_released ? g->record.owner : find_definition(p->w, g);
        bool is_unseen = g->record.state == HA_STATE_NEW && g->request == HA_REQUEST_IGNORED;
        const WorldGuest *earlier = find_guest(p, get_text(o, "started_after"));

        compare_text(p, g, o, "node", node == HA_NONE ? "unknown" : p->w->names[node]);
        compare_text(p, g, o, "state", is_unseen ? "ignored" : ha_state_names[g->record.state]);
        compare_text(p, g, o, "running", running != HA_NONE ? "true" : "false");
        compare_text(p, g, o, "reason", ha_reason_names[g->status.reason]);
        if (running != HA_NONE && running != node)
                fail(p, 1, "%s runs on %s, which is not its node", g->id, p->w->names[running]);
        if (json_get(o, "started_after") && (!earlier || g->last_start_usec <= earlier->last_start_usec))
                fail(p, 1, "%s has not started after %s", g->id, get_text(o, "started_after"));
}

static void compare_nodes(Play *p, json_object *list, bool is_about_resets)
{
        HaNodeSet expected = read_node_set(p, list);

        for (int i = 0; list && i < p->w->n_nodes; i++) {
                bool is_found = is_about_resets ? p->w->nodes[i].resets > 0 : p->w->nodes[i].was_fenced;

                if (is_found != ((expected & ha_node_bit(i)) != 0))
                        fail(p, 1, "%s was %s%s", p->w->names[i], is_found ? "" : "not ",
                             is_about_resets ? "reset" : "fenced");
        }
}

static void compare(Play *p, json_object *expect)
{
        json_object *resources = get_object(p, expect, "resources");

        if (p->compares_fenced) {
                compare_nodes(p, json_get(expect, "fenced"), false);
                compare_nodes(p, json_get(expect, "reset"), true);
        }
        if (!p->compares_resources)
                return;
        json_object_object_foreach (resources, id, o) {
                const WorldGuest *g = find_guest(p, id);

                if (g && g->is_configured)
                        compare_resource(p, g, o);
                else
                        fail(p, 1, "%s is not a resource", id);
        }
}

static void play(Play *p, json_object *scenario)
{
        static const char *const uses[] = { "invariants", "placement", "exact" };
        int use = find_name(p, "use", uses, ELEMENTSOF(uses), get_text(scenario, "use"));
        json_object *step, *event;

        p->compares_resources = use >= 1;
        p->compares_fenced = use == 2;
        if (length(json_get(scenario, "steps")) == 0 || (use > 0 && !json_get(scenario, "expect")))
                fail(p, -1, "'steps' or 'expect' is missing");
        read_cluster(p, scenario);
        EACH_ITEM (step, json_get(scenario, "steps")) {
                bool is_waiting = world_find_manager(p->w) == HA_NONE;

                if (p->result)
                        return;
                p->step = step_i + 1;
                EACH_ITEM (event, json_get(step, "events"))
                        play_event(p, event, &is_waiting);
                world_reconcile(p->w);
                world_check_rest(p->w, false);
                if (p->w->broken)
                        fail(p, 1, "invariant %d: %s", p->w->broken, p->w->complaint);
                compare(p, json_get(step, "expect"));
        }
        if (!p->result)
                compare(p, json_get(scenario, "expect"));
}

int play_text(const char *text, size_t len, bool is_verbose, char *why, size_t size)
{
        AUTO_JSON *scenario = NULL, *empty = json_object_new_object();
        AUTO(world_freep) World *w = world_new();
        Play p = { .w = w, .empty = empty };

        w->is_verbose = is_verbose;
        if (json_parse(text, len, &scenario) < 0)
                fail(&p, -1, "it is not valid JSON");
        else
                play(&p, scenario);
        (void) snprintf(why, size, "%s", p.why);
        return p.result;
}

int play_file(const char *path, bool is_verbose, char *why, size_t size)
{
        AUTO(fclosep) FILE *f = fopen(path, "re");
        AUTO(freep) char *text = f ? malloc(FILE_MAX) : NULL;

        if (!text) {
                (void) snprintf(why, size, "%s", strerror(errno));
                return -1;
        }
        return play_text(text, fread(text, 1, FILE_MAX, f), is_verbose, why, size);
}
