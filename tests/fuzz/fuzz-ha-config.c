/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes HA's resources.cfg, groups.cfg, rules.cfg and the option `ha`. The input has these four texts, separated by
 * '|'. They must always give a consistent HA policy, for which a plan can be computed.
 */
#include <assert.h>

#include "modules/ha-state/rules/plan.h"

#define NODES 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_policy(const HaPolicy *p)
{
        for (int i = 0; i < p->n_resources; i++) {
                const HaBundle *bundle = p->resources[i].bundle;
                const char *id = p->resources[i].section->id;

                assert(ha_policy_find_resource(p, id) == i && !strchr(id, '/') && bundle->members.n > 0);
                VEC_EACH (member, &bundle->members)
                        assert(p->resources[*member].bundle == bundle);
                VEC_EACH (other, &bundle->apart)
                        assert(p->resources[*other].bundle != bundle);
        }
}

static void check_plan(const HaPolicy *p)
{
        AUTO(freep) HaRecord *records = calloc(p->n_resources + 1, sizeof(*records));
        AUTO(freep) HaFacts *facts = calloc(p->n_resources + 1, sizeof(*facts));
        AUTO(ha_plan_deinit) HaPlan plan = { 0 };
        HaNodeRecord nodes[NODES];
        HaNodeFacts node_facts[NODES];
        const HaCluster c = {
                .policy = p, .nodes = nodes, .node_facts = node_facts, .records = records, .facts = facts
        };

        for (int i = 0; i < NODES; i++) {
                nodes[i] = (HaNodeRecord) { .state = HA_NODE_UP, .watchdog_s = 15 };
                node_facts[i] = (HaNodeFacts) { .is_member = true, .is_answering = true };
        }
        for (int i = 0; i < p->n_resources; i++) {
                records[i] = HA_RECORD_INIT;
                records[i].state = HA_STATE_STARTED;
                records[i].owner = facts[i].found_on = i % NODES;
                records[i].is_guarded = true;
                facts[i].report.outcome = HA_OUTCOME_RUNNING;
        }
        assert(ha_plan_failure(&c, ha_node_bit(0), &plan) == 0);
        VEC_EACH (fate, &plan.fates) {
                const HaNodeRule *rule = p->resources[fate->resource].bundle->rule;
                char text[256];

                assert(fate->to == HA_NONE || !rule || rule->allowed & ha_node_bit(fate->to));
                assert(*ha_status_describe(&c, fate->resource, fate->status, text, sizeof(text)) || !fate->is_lost);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static const char *const nodes[NODES] = { "n1", "n2", "n3", "n4" };
        AUTO(ha_config_deinit) HaConfig config = { 0 };
        AUTO(ha_policy_deinit) HaPolicy policy = { 0 };
        AUTO(freep) char *option = NULL;
        const char *text = size > 0 ? (const char *) data : "";
        enum ha_shutdown_policy shutdown_policy = HA_POLICY_CONDITIONAL;

        for (int file = 0; file < HA_FILE_MAX; file++) {
                const char *end = memchr(text, '|', size);
                size_t len = end ? (size_t) (end - text) : size;

                assert(ha_config_parse(&config, file, text, len) == 0);
                text += len + !!end;
                size -= len + !!end;
        }
        option = strndup(text, size);
        (void) ha_shutdown_policy_parse(option, &shutdown_policy);
        assert(shutdown_policy < HA_POLICY_MAX);
        assert(ha_policy_init(&policy, &config, nodes, NODES, NULL) == 0);
        check_policy(&policy);
        check_plan(&policy);
        return 0;
}
