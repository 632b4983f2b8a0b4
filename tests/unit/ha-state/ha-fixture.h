/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A stable cluster for testing HA's decisions. The resources are assigned round-robin to the nodes n00, n01 and so on.
 */
#include "base/macro.h"
#include "modules/ha-state/rules/decide.h"

#define S USEC_PER_SEC
#define T0 (1000 * S)
#define RESOURCES_MAX 1000

typedef struct Fixture {
        char names[HA_NODES_MAX][16];
        const char *nodes[HA_NODES_MAX];
        HaConfig config;
        HaPolicy policy;
        HaNodeRecord node_records[HA_NODES_MAX];
        HaNodeFacts node_facts[HA_NODES_MAX];
        HaRecord records[RESOURCES_MAX];
        HaFacts facts[RESOURCES_MAX];
        HaStorage storages[2];
        HaCluster c;
        HaDecision d;
} Fixture;

static const int both_storages[] = { 0, 1 };

static inline void fixture_free(Fixture *f)
{
        ha_decision_deinit(&f->d);
        ha_policy_deinit(&f->policy);
        ha_config_deinit(&f->config);
        free(f);
}
DEFINE_CLEANUP(Fixture *, fixture_free)

static inline Fixture *fixture_new(int n_nodes, const char *resources, const char *groups, const char *rules)
{
        const char *texts[HA_FILE_MAX] = { resources, groups, rules };
        Fixture *f = calloc(1, sizeof(*f));

        assert_non_null(f);
        for (int i = 0; i < n_nodes; i++) {
                (void) snprintf(f->names[i], sizeof(f->names[i]), "n%02d", i);
                f->nodes[i] = f->names[i];
                f->node_records[i] =
                        (HaNodeRecord) { .number = 1, .state = HA_NODE_UP, .boot_id = "first", .watchdog_s = 15 };
                f->node_facts[i] =
                        (HaNodeFacts) { .is_member = true, .is_answering = true, .memory = 1000, .votes = 1 };
        }
        for (int i = 0; i < HA_FILE_MAX; i++)
                assert_int_equal(ha_config_parse(&f->config, i, texts[i], strlen(texts[i])), 0);
        assert_int_equal(ha_policy_init(&f->policy, &f->config, f->nodes, (size_t) n_nodes, NULL), 0);
        for (int i = 0; i < f->policy.n_resources; i++) {
                HaRecord *r = &f->records[i];

                *r = HA_RECORD_INIT;
                r->number = r->order = 1;
                r->state = HA_STATE_STARTED;
                r->owner = i % n_nodes;
                r->is_guarded = true;
                f->facts[i] = (HaFacts) { .report = { 1, HA_OUTCOME_RUNNING },
                                          .found_on = r->owner,
                                          .storages = both_storages,
                                          .n_storages = 1,
                                          .memory = 1,
                                          .can_migrate = true,
                                          .start_order = UINT64_MAX };
        }
        f->storages[0] = (HaStorage) { "san", UINT64_MAX, UINT64_MAX };
        f->storages[1] = (HaStorage) { "plain", UINT64_MAX, 0 };
        f->c = (HaCluster) { .policy = &f->policy,
                             .fence_delay_s = 13,
                             .quorum = (unsigned) n_nodes / 2 + 1,
                             .nodes = f->node_records,
                             .node_facts = f->node_facts,
                             .records = f->records,
                             .facts = f->facts,
                             .storages = f->storages,
                             .manager_usec = S };
        return f;
}
