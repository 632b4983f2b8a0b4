/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the node for an HA resource. First, requirements remove nodes from the candidates, and may leave none.
 * Preferences then narrow the remaining set, but never empty it.
 *
 * A bundle is a set of resources that must run on the same node. Its members are placed one by one, each with the
 * requirements of all members. Once one member moves, the others follow it.
 *
 * A resource "holds" the nodes where it may be running or is moving to. A resource that is about to start only "claims"
 * its node. A claim keeps other resources off that node if they can run elsewhere, but never displaces a running
 * resource.
 */
#include "modules/ha-state/rules/place.h"

#define HOLDER_WEIGHT (UINT64_C(1) << 32) /* a running resource outweighs any number of starting ones */

/* The constraints on the placement of one resource. */
typedef struct Constraints {
        int resource;
        const HaRecord *record;
        const HaBundle *bundle;

        /* These node sets are combined over the bundle, that is, over all resources that must run together. */
        HaNodeSet held, tried, homes, name_conflicts, without_data;
        /*
         * The nodes where a start is predicted to fail. A resource's own node is included only after a start has failed
         * there.
         */
        HaNodeSet unfit;
        /*
         * The destinations of the other resources that must run together with this one, and the nodes of those that
         * can't move.
         */
        HaNodeSet heading, stuck;
        bool has_failback;
        uint64_t memory, memory_on[HA_NODES_MAX];
        /* How strongly each node is preferred because of the resources that must run together with this one. */
        uint64_t weights[HA_NODES_MAX];

        /* The nodes that are used, being left, or claimed by resources that must run apart from this resource. */
        HaNodeSet taken, vacated, claimed;
} Constraints;

static bool wants_to_run(const HaPlacer *p, int i, const HaRecord *r)
{
        return p->cluster->policy->resources[i].section->request == HA_REQUEST_STARTED && !r->is_released &&
               r->owner != HA_NONE && r->state != HA_STATE_ERROR;
}

static HaNodeSet holds(const HaRecord *r, bool is_to_run)
{
        const bool is_at_rest = r->state == HA_STATE_STOPPED || (r->state == HA_STATE_FREEZE && !is_to_run);

        if (r->is_released || r->state == HA_STATE_RECOVERY)
                return 0;
        if (is_at_rest && !r->is_unstoppable)
                return is_to_run ? ha_node_bit(r->wish) : 0;
        return ha_node_bit(r->owner) | ha_node_bit(r->target) | ha_node_bit(r->wish);
}

static HaNodeSet claims(const HaRecord *r, bool is_to_run)
{
        return r->state == HA_STATE_STOPPED && is_to_run ? ha_node_bit(r->owner) : 0;
}

static bool is_wanted(const HaPlacer *p, int i)
{
        return wants_to_run(p, i, &p->records[i]);
}

static HaNodeSet get_held(const HaPlacer *p, int i)
{
        return holds(&p->records[i], is_wanted(p, i));
}

static HaNodeSet get_destination(const HaRecord *r)
{
        return ha_node_bit(r->wish != HA_NONE ? r->wish : r->target);
}

static void count(HaPlacer *p, int i, const HaRecord *r, int sign)
{
        HaNodeSet held = holds(r, wants_to_run(p, i, r)), counted = held | claims(r, wants_to_run(p, i, r));
        uint64_t memory = r->state == HA_STATE_ERROR && !r->is_unstoppable ? 0 : p->cluster->facts[i].memory;

        p->n_moving += get_destination(r) ? sign : 0;
        HA_EACH_NODE (n, counted)
                p->guests[n] += sign;
        HA_EACH_NODE (n, held)
                p->used[n] = sign > 0 ? p->used[n] + memory : p->used[n] - memory;
}

void ha_placer_update(HaPlacer *p, int resource, const HaRecord *before)
{
        count(p, resource, before, -1);
        count(p, resource, &p->records[resource], 1);
}

void ha_placer_init(HaPlacer *p, const HaCluster *c, const HaNodeRecord *nodes, const HaRecord *records)
{
        *p = (HaPlacer) { .cluster = c, .records = records };
        for (int n = 0; n < c->policy->n_nodes; n++) {
                if (ha_node_is_online(&nodes[n], &c->node_facts[n]))
                        p->online |= ha_node_bit(n);
                if (nodes[n].is_in_maintenance || nodes[n].shutdown != HA_SHUTDOWN_NONE)
                        p->draining |= ha_node_bit(n);
        }
        for (int i = 0; i < c->policy->n_resources; i++)
                count(p, i, &records[i], 1);
}

static void add_member_constraints(const HaPlacer *p, int i, bool is_holding, Constraints *s)
{
        const HaRecord *r = &p->records[i];
        HaNodeSet held = get_held(p, i);
        uint64_t memory = is_wanted(p, i) ? p->cluster->facts[i].memory : 0;

        s->held |= held;
        s->tried |= r->tried;
        s->without_data |= p->cluster->facts[i].is_tied ? ~ha_node_bit(r->owner) : 0;
        s->name_conflicts |= p->cluster->facts[i].name_conflicts;
        s->unfit |= p->cluster->facts[i].unfit &
                    (r->state == HA_STATE_RECOVERY ? UINT64_MAX : r->tried | ~ha_node_bit(r->owner));
        s->homes |= ha_node_bit(r->home);
        s->has_failback &= p->cluster->policy->resources[i].has_failback;
        s->memory += memory;
        HA_EACH_NODE (n, held)
                s->memory_on[n] += memory;
        if (i == s->resource || r->state == HA_STATE_RECOVERY)
                return;
        s->heading |= get_destination(r);
        if (r->failed_moves > HA_MOVE_REPEATS)
                s->stuck |= ha_node_bit(r->owner);
        if (held || !is_holding)
                s->weights[r->owner] += held ? HOLDER_WEIGHT : 1;
}

static void gather_constraints(const HaPlacer *p, int resource, Constraints *s)
{
        const HaResource *resources = p->cluster->policy->resources;
        bool is_holding = get_held(p, resource) != 0;

        *s = (Constraints) { .resource = resource,
                             .record = &p->records[resource],
                             .bundle = resources[resource].bundle,
                             .has_failback = true };
        VEC_EACH (i, &s->bundle->members)
                if (*i == resource || is_wanted(p, *i))
                        add_member_constraints(p, *i, is_holding, s);
        VEC_EACH (other, &s->bundle->apart) {
                VEC_EACH (i, &resources[*other].bundle->members) {
                        HaNodeSet held = get_held(p, *i), kept = held & get_destination(&p->records[*i]) ?: held;

                        s->taken |= kept;
                        s->vacated |= held & ~kept;
                        s->claimed |= claims(&p->records[*i], is_wanted(p, *i));
                }
        }
}

/* Returns a resource that must run apart from this resource and uses a node of the set, or HA_NONE. */
static int find_conflict(const HaPlacer *p, const Constraints *s, HaNodeSet set)
{
        VEC_EACH (other, &s->bundle->apart)
                VEC_EACH (i, &p->cluster->policy->resources[*other].bundle->members)
                        if (get_held(p, *i) & set)
                                return *i;
        return HA_NONE;
}

/*
 * Removes the nodes on which a required storage is not active. A running guest's own node stays allowed while the guest
 * reaches its disks, whatever status the storage reports there.
 */
static HaStatus require_storages(const HaPlacer *p, const Constraints *s, HaNodeSet *set)
{
        VEC_EACH (i, &s->bundle->members) {
                const HaFacts *f = &p->cluster->facts[*i];
                const HaRecord *r = &p->records[*i];
                HaNodeSet own = r->state == HA_STATE_STARTED && !r->is_queued ? ha_node_bit(r->owner) : 0;

                for (size_t k = 0; k + f->n_optional < f->n_storages && (*i == s->resource || is_wanted(p, *i)); k++) {
                        HaNodeSet active = p->cluster->storages[f->storages[k]].active;

                        *set &= *i == s->resource && f->reach != HA_REACH_OK ? active & ~own : active | own;
                        if (!*set)
                                return (HaStatus) { HA_REASON_STORAGE, f->storages[k] };
                }
        }
        return (HaStatus) { 0 };
}

static HaNodeSet with_memory(const HaPlacer *p, const Constraints *s, HaNodeSet set)
{
        HaNodeSet fitting = 0;

        HA_EACH_NODE (n, set) {
                uint64_t needed = s->memory - s->memory_on[n];

                if (needed == 0 || p->used[n] + needed <= p->cluster->node_facts[n].memory)
                        fitting |= ha_node_bit(n);
        }
        return fitting;
}

/* Removes the nodes on which the resource must not run. Returns the reason that removed the last node. */
static HaStatus require(const HaPlacer *p, const Constraints *s, HaNodeSet *set)
{
        HaNodeSet before;
        HaStatus status;

        *set &= p->online & ~p->draining;
        if (!*set)
                return (HaStatus) { HA_REASON_NO_NODE };
        *set &= s->bundle->rule ? s->bundle->rule->allowed : UINT64_MAX;
        if (!*set)
                return (HaStatus) { HA_REASON_RULE };
        before = *set;
        *set &= ~s->name_conflicts;
        if (!*set)
                return (HaStatus) { HA_REASON_NAME_CONFLICT, ha_first_node(before) };
        status = require_storages(p, s, set);
        if (!*set)
                return status;
        before = *set;
        *set &= ~(s->unfit & s->tried) & ~s->without_data;
        if (!*set)
                return (HaStatus) { HA_REASON_UNFIT, ha_first_node(before & ha_node_bit(s->record->owner) ?: before) };
        before = *set;
        *set &= ~s->taken & ~(s->vacated & ~ha_node_bit(s->record->owner));
        if (!*set)
                return (HaStatus) { HA_REASON_APART, find_conflict(p, s, before) };
        /*
         * Require enough free memory. If no node has it, the owner is still allowed: guests that have shared a node by
         * ballooning or overcommitting must be able to start there again.
         */
        before = *set;
        *set = with_memory(p, s, before);
        if (!*set)
                *set = p->cluster->may_overcommit ? before : before & ha_node_bit(s->record->owner);
        return (HaStatus) { *set ? HA_REASON_NONE : HA_REASON_MEMORY };
}

static HaNodeSet prefer(HaNodeSet set, HaNodeSet better)
{
        return set & better ?: set;
}

static HaNodeSet prefer_priority(const Constraints *s, HaNodeSet set)
{
        const HaNodeRule *rule = s->bundle->rule;
        HaNodeSet best = 0;
        unsigned top = 0;

        if (!rule)
                return set;
        HA_EACH_NODE (n, set) {
                if (rule->ranks[n] >= top)
                        best = (rule->ranks[n] == top ? best : 0) | ha_node_bit(n);
                top = rule->ranks[n] > top ? rule->ranks[n] : top;
        }
        return best;
}

/*
 * Returns the nodes of the set that have the most resources that must run together with this resource. The result is
 * empty if no node has any.
 */
static HaNodeSet with_most_members(const Constraints *s, HaNodeSet set)
{
        HaNodeSet best = 0;
        uint64_t top = 1;

        HA_EACH_NODE (n, set) {
                if (s->weights[n] >= top)
                        best = (s->weights[n] == top ? best : 0) | ha_node_bit(n);
                top = s->weights[n] > top ? s->weights[n] : top;
        }
        return best;
}

static int pick_emptiest(const HaPlacer *p, HaNodeSet set)
{
        const char *const *names = p->cluster->policy->nodes;
        int best = ha_first_node(set);

        HA_EACH_NODE (n, set)
                if ((p->guests[n] - p->guests[best] ?: strcmp(names[n], names[best])) < 0)
                        best = n;
        return best;
}

static int pick(const HaPlacer *p, const Constraints *s, HaNodeSet set)
{
        HaNodeSet own = ha_node_bit(s->record->owner);

        set = prefer(set, ~s->unfit);
        set = prefer(set, ~s->record->tried);
        set = prefer(set, ~s->tried);
        set = prefer(set, s->heading);
        set = prefer(set, ~s->claimed | s->held);
        if (!s->has_failback)
                set = prefer(set, own | with_most_members(s, set));
        set = prefer_priority(s, set);
        set = prefer(set, s->stuck);
        set = prefer(set, s->homes);
        set = prefer(set, with_most_members(s, set));
        return pick_emptiest(p, prefer(set, own));
}

HaChoice ha_place(const HaPlacer *p, int resource)
{
        HaNodeSet set = UINT64_MAX;
        HaChoice choice = { HA_NONE };
        Constraints s;

        gather_constraints(p, resource, &s);
        choice.status = require(p, &s, &set);
        if (!set)
                return choice;
        choice.node = pick(p, &s, set);
        set = ha_node_bit(choice.node);
        if (s.vacated & set)
                return (HaChoice) { choice.node, { HA_REASON_APART, find_conflict(p, &s, set) } };
        if (!(s.held & ~set))
                return choice;
        VEC_EACH (i, &s.bundle->members)
                if (*i != resource && is_wanted(p, *i) && get_held(p, *i) & ~set)
                        return (HaChoice) { choice.node, { HA_REASON_TOGETHER, *i } };
        return choice;
}

HaStatus ha_place_check(const HaPlacer *p, int resource, int node)
{
        HaNodeSet set = ha_node_bit(node);
        Constraints s;

        gather_constraints(p, resource, &s);
        s.taken |= s.vacated;
        return require(p, &s, &set);
}

HaStatus ha_place_check_command(const HaPlacer *p, int resource, int node)
{
        HaStatus status = ha_place_check(p, resource, node);
        HaNodeSet set = UINT64_MAX;
        Constraints s;

        if (status.reason != HA_REASON_NONE)
                return status;
        gather_constraints(p, resource, &s);
        (void) require(p, &s, &set); /* the set keeps at least `node` */
        if (s.has_failback && !(prefer_priority(&s, set) & ha_node_bit(node)))
                return (HaStatus) { HA_REASON_PRIORITY };
        return status;
}
