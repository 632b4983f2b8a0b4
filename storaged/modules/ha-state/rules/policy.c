/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the placement policy from the configuration. Groups and node rules are applied first, and then the rules
 * between resources in file order. If two rules conflict, only the later one is left out, so that a mistake never lifts
 * a restriction that was in force.
 */
#include "modules/ha-state/rules/policy.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"

#define ignore_rule(p, s, format, ...)                                                                         \
        ({                                                                                                     \
                VEC_APPEND(&(p)->ignored_rules, (s)->line);                                                    \
                ignored_add(&(p)->ignored[HA_FILE_RULES], (s)->line, "rule '%s' is ignored: " format, (s)->id, \
                            __VA_ARGS__);                                                                      \
        })

typedef VEC(int) Indexes;

static void indexes_deinit(Indexes *list)
{
        VEC_DEINIT(list);
}

static const char *get_id(const HaPolicy *p, int resource)
{
        return p->resources[resource].section->id;
}

int ha_policy_find_node(const HaPolicy *p, const char *name)
{
        for (int i = 0; i < p->n_nodes; i++)
                if (str_eq(p->nodes[i], name))
                        return i;
        return HA_NONE;
}

static int compare_with_id(const void *id, const void *resource)
{
        return strcmp(id, ((const HaResource *) resource)->section->id);
}

int ha_policy_find_resource(const HaPolicy *p, const char *id)
{
        const HaResource *found = bsearch(id, p->resources, (size_t) p->n_resources, sizeof(*found), compare_with_id);

        return found ? (int) (found - p->resources) : HA_NONE;
}

static HaNodeSet all_nodes(const HaPolicy *p)
{
        return p->n_nodes == HA_NODES_MAX ? UINT64_MAX : ha_node_bit(p->n_nodes) - 1;
}

static int read_node_rule(HaPolicy *p, const HaSection *s, enum ha_file file, HaNodeRule *rule)
{
        HaNodeSet named = 0;

        rule->section = s;
        VEC_EACH (entry, &s->nodes) {
                int node = ha_policy_find_node(p, entry->name);

                if (node != HA_NONE)
                        rule->ranks[node] = (uint16_t) (entry->priority + 1);
                else if (ignored_add(&p->ignored[file], s->line,
                                     MSG(NODE_IGNORED_NOT_CLUSTER,
                                         "node '%s' in '%s' is ignored: it is not in the cluster"),
                                     entry->name, s->id) < 0)
                        return -ENOMEM;
                named |= ha_node_bit(node);
        }
        if (s->is_negative) {
                named = all_nodes(p) & ~named;
                for (int i = 0; i < p->n_nodes; i++)
                        rule->ranks[i] = !rule->ranks[i];
        }
        rule->allowed = s->is_strict ? named : all_nodes(p);
        return 0;
}

static int find_resources(HaPolicy *p, const HaSection *s, Indexes *ret)
{
        for (size_t i = 0; i < s->resources.n; i++) {
                int resource = ha_policy_find_resource(p, s->resources.items[i]);

                if (resource != HA_NONE)
                        VEC_APPEND(ret, resource);
                else
                        TRY(ignored_add(&p->ignored[HA_FILE_RULES], s->line,
                                        MSG(RULE_IGNORED_NOT_HA_RESOURCE,
                                            "'%s' in rule '%s' is ignored: it is not an HA resource"),
                                        s->resources.items[i], s->id));
        }
        return 0;
}

static int add_node_rule(HaPolicy *p, const HaSection *s, HaNodeRule *rule)
{
        AUTO(indexes_deinit) Indexes list = { 0 };

        TRY(find_resources(p, s, &list));
        TRY(read_node_rule(p, s, HA_FILE_RULES, rule));
        if (s->is_negative && s->is_strict && !rule->allowed)
                return ignore_rule(p, s, MSG(FORBIDS_ALL_NODES, "it forbids all %d nodes; remove one from it"),
                                   p->n_nodes);
        VEC_EACH (i, &list)
                if (p->bundles[*i].rule)
                        return ignore_rule(
                                p, s,
                                MSG(ALSO_NODE_RULE, "%s is also in the node rule '%s'; remove it from one of them"),
                                get_id(p, *i), p->bundles[*i].rule->section->id);
        VEC_EACH (i, &list)
                p->bundles[*i].rule = rule;
        return 0;
}

/* Applies a resource's group. p->rules begins with the groups, in their configured order. */
static int join_group(HaPolicy *p, const HaConfig *config, int resource)
{
        const HaSection *s = p->resources[resource].section, *group = ha_config_find(config, HA_FILE_GROUPS, s->group);
        IgnoredLines *ignored = &p->ignored[HA_FILE_RESOURCES];
        HaBundle *bundle = &p->bundles[resource];

        if (!group)
                return ignored_add(ignored, s->line,
                                   MSG(GROUP_IGNORED, "group '%s' of %s is ignored: there is no such group"), s->group,
                                   s->id);
        if (bundle->rule)
                return ignored_add(
                        ignored, s->line,
                        MSG(GROUP_IGNORED_NODE_RULE_REPLACES,
                            "group '%s' of %s is ignored: the node rule '%s' replaces it; keep only one of them"),
                        s->group, s->id, bundle->rule->section->id);
        bundle->rule = &p->rules[group - config->files[HA_FILE_GROUPS].items];
        p->resources[resource].has_failback &= group->has_failback;
        return 0;
}

static bool is_same_placement(const HaNodeRule *a, const HaNodeRule *b)
{
        return a->allowed == b->allowed && memcmp(a->ranks, b->ranks, sizeof(a->ranks)) == 0;
}

static bool is_apart_from(const HaPolicy *p, const HaBundle *a, const HaBundle *b)
{
        VEC_EACH (other, &a->apart)
                if (p->resources[*other].bundle == b)
                        return true;
        return false;
}

static void merge(HaPolicy *p, HaBundle *to, HaBundle *from)
{
        VEC_EACH (member, &from->members) {
                VEC_APPEND(&to->members, *member);
                p->resources[*member].bundle = to;
        }
        VEC_EACH (other, &from->apart)
                if (!is_apart_from(p, to, p->resources[*other].bundle))
                        VEC_APPEND(&to->apart, *other);
        to->rule = to->rule ?: from->rule;
        VEC_DEINIT(&from->members);
        VEC_DEINIT(&from->apart);
}

static int keep_together(HaPolicy *p, const HaSection *s, const Indexes *list)
{
        const HaNodeRule *rule = NULL;

        VEC_EACH (i, list) {
                const HaBundle *bundle = p->resources[*i].bundle;

                if (rule && bundle->rule && !is_same_placement(rule, bundle->rule))
                        return ignore_rule(p, s,
                                           MSG(NAME_DIFFERENT_NODES_RESOURCES,
                                               "'%s' and '%s' name different nodes for its resources; use one of them"),
                                           rule->section->id, bundle->rule->section->id);
                rule = rule ?: bundle->rule;
                for (const int *j = list->items; bundle->apart.n > 0 && j < i; j++)
                        if (is_apart_from(p, bundle, p->resources[*j].bundle))
                                return ignore_rule(p, s,
                                                   MSG(OTHER_RULES_KEEP_APART,
                                                       "other rules keep %s and %s apart; change one of the rules"),
                                                   get_id(p, *j), get_id(p, *i));
        }
        VEC_EACH (i, list) {
                HaBundle *to = p->resources[list->items[0]].bundle, *from = p->resources[*i].bundle;

                if (to != from)
                        merge(p, to, from);
        }
        return 0;
}

static int keep_apart(HaPolicy *p, const HaSection *s, const Indexes *list)
{
        HaNodeSet allowed = 0;

        VEC_EACH (i, list)
                allowed |= p->resources[*i].bundle->rule ? p->resources[*i].bundle->rule->allowed : all_nodes(p);
        if (list->n > (size_t) __builtin_popcountll(allowed))
                return ignore_rule(
                        p, s,
                        MSG(RESOURCES_ONLY_NODES_RUN,
                            "its %zu resources have only %d nodes to run on; name fewer, or allow more nodes"),
                        list->n, __builtin_popcountll(allowed));
        VEC_EACH (i, list)
                for (const int *j = list->items; j < i; j++)
                        if (p->resources[*i].bundle == p->resources[*j].bundle)
                                return ignore_rule(p, s,
                                                   MSG(OTHER_RULES_KEEP_TOGETHER,
                                                       "other rules keep %s and %s together; change one of the rules"),
                                                   get_id(p, *j), get_id(p, *i));
        VEC_EACH (i, list) {
                HaBundle *bundle = p->resources[*i].bundle;

                VEC_EACH (j, list)
                        if (i != j && !is_apart_from(p, bundle, p->resources[*j].bundle))
                                VEC_APPEND(&bundle->apart, *j);
        }
        return 0;
}

static int add_resource_rule(HaPolicy *p, const HaSection *s)
{
        AUTO(indexes_deinit) Indexes list = { 0 };

        TRY(find_resources(p, s, &list));
        return s->is_negative ? keep_apart(p, s, &list) : keep_together(p, s, &list);
}

static int add_rules(HaPolicy *p, const HaConfig *config)
{
        HaNodeRule *next = p->rules;

        VEC_EACH (s, &config->files[HA_FILE_GROUPS])
                TRY(read_node_rule(p, s, HA_FILE_GROUPS, next++));
        VEC_EACH (s, &config->files[HA_FILE_RULES])
                if (s->type == HA_TYPE_NODE_AFFINITY && !s->is_disabled)
                        TRY(add_node_rule(p, s, next++));
        for (int i = 0; i < p->n_resources; i++)
                if (p->resources[i].section->group)
                        TRY(join_group(p, config, i));
        VEC_EACH (s, &config->files[HA_FILE_RULES])
                if (s->type == HA_TYPE_RESOURCE_AFFINITY && !s->is_disabled)
                        TRY(add_resource_rule(p, s));
        return 0;
}

int ha_policy_init(HaPolicy *p, const HaConfig *config, const char *const *nodes, size_t n_nodes,
                   struct storaged_error *err)
{
        const HaSections *resources = &config->files[HA_FILE_RESOURCES];

        *p = (HaPolicy) { .nodes = nodes, .n_nodes = (int) n_nodes };
        if (n_nodes > HA_NODES_MAX)
                return error_set(
                        err, -E2BIG,
                        MSG(CLUSTER_HAS_NODES, "the cluster has %zu nodes: high availability supports up to %d"),
                        n_nodes, HA_NODES_MAX);
        p->resources = calloc(resources->n + 1, sizeof(*p->resources));
        p->bundles = calloc(resources->n + 1, sizeof(*p->bundles));
        p->rules = calloc(config->files[HA_FILE_GROUPS].n + config->files[HA_FILE_RULES].n + 1, sizeof(*p->rules));
        if (!p->resources || !p->bundles || !p->rules)
                return error_oom(err);
        VEC_EACH (s, resources) {
                int i = p->n_resources++;

                p->resources[i] = (HaResource) { s, &p->bundles[i], s->has_failback };
                VEC_APPEND(&p->bundles[i].members, i);
        }
        return add_rules(p, config) < 0 ? error_oom(err) : 0;
}

void ha_policy_deinit(HaPolicy *p)
{
        for (int i = 0; i < p->n_resources; i++) {
                VEC_DEINIT(&p->bundles[i].members);
                VEC_DEINIT(&p->bundles[i].apart);
        }
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                ignored_deinit(&p->ignored[i]);
        VEC_DEINIT(&p->ignored_rules);
        free(p->resources);
        free(p->bundles);
        free(p->rules);
        *p = (HaPolicy) { 0 };
}

static bool has_text(const IgnoredLines *list, const char *text)
{
        VEC_EACH (line, list)
                if (str_eq(line->text, text))
                        return true;
        return false;
}

int ha_policy_check_change(const HaPolicy *before, const HaPolicy *after, struct storaged_error *err)
{
        for (size_t i = 0; i < HA_FILE_MAX; i++)
                VEC_EACH (line, &after->ignored[i])
                        if (!has_text(&before->ignored[i], line->text))
                                return error_set(err, -EINVAL, MSG(WITH_THIS_CHANGE, "with this change, %s"),
                                                 line->text);
        return 0;
}
