/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How resources, groups and rules fit together. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/ha-state/ha-fixture.h"

#define FOUR "vm: a\n\nvm: b\n\nvm: c\n\nvm: d\n"
#define NODES(id, resources, more) "node-affinity: " id "\n\tresources " resources "\n\tnodes " more "\n\n"
#define TOGETHER(id, resources) "resource-affinity: " id "\n\taffinity positive\n\tresources " resources "\n\n"
#define APART(id, resources) "resource-affinity: " id "\n\taffinity negative\n\tresources " resources "\n\n"

static void rules_to_keep_together_are_joined_with_all_their_rules(void **state)
{
        AUTO(fixture_freep)
        Fixture *f = fixture_new(3, FOUR, "",
                                 APART("x", "vm:c,vm:d") TOGETHER("y", "vm:a,vm:b") TOGETHER("z", "vm:b,vm:c")
                                         NODES("n", "vm:c", "n01\n\tstrict 1"));
        const HaBundle *bundle = f->policy.resources[0].bundle;

        (void) state;
        assert_int_equal(f->policy.ignored[HA_FILE_RULES].n, 0);
        assert_int_equal(bundle->members.n, 3);
        assert_int_equal(bundle->rule->allowed, ha_node_bit(1));
        assert_true(bundle->apart.n == 1 && bundle->apart.items[0] == 3);
}

static void a_negative_node_rule_prefers_the_others(void **state)
{
        AUTO(fixture_freep)
        Fixture *f = fixture_new(3, FOUR, "",
                                 NODES("n", "vm:a", "n01\n\taffinity negative")
                                         NODES("m", "vm:b", "n01\n\taffinity negative\n\tstrict 1"));
        const HaNodeRule *rule = f->policy.resources[0].bundle->rule;

        (void) state;
        assert_true(rule->allowed == 7 && rule->ranks[0] > rule->ranks[1]);
        assert_int_equal(f->policy.resources[1].bundle->rule->allowed, 5);
}

static void the_later_of_two_conflicting_rules_is_ignored(void **state)
{
        static const struct {
                const char *rules, *words;
        } cases[] = {
                { NODES("x", "vm:a", "n00") NODES("y", "vm:a,vm:b", "n01"),
                  "'y' is ignored: vm:a is also in the node rule 'x'" },
                { TOGETHER("x", "vm:a,vm:b") TOGETHER("y", "vm:b,vm:c") APART("z", "vm:a,vm:c"),
                  "'z' is ignored: other rules keep vm:a and vm:c together" },
                { APART("x", "vm:a,vm:c") TOGETHER("y", "vm:a,vm:b") TOGETHER("z", "vm:b,vm:c"),
                  "'z' is ignored: other rules keep vm:b and vm:c apart" },
                { APART("x", "vm:a,vm:b,vm:c,vm:d"), "4 resources have only 3 nodes" },
                { NODES("x", "vm:a,vm:b", "n00\n\tstrict 1") APART("y", "vm:a,vm:b"),
                  "'y' is ignored: its 2 resources" },
                { NODES("x", "vm:a", "n00") NODES("y", "vm:b", "n01") TOGETHER("z", "vm:a,vm:b"),
                  "'z' is ignored: 'x' and 'y'" },
                { NODES("x", "vm:a", "n00,n01,n02\n\taffinity negative\n\tstrict 1"), "forbids all 3 nodes" },
                { NODES("x", "vm:a", "n00,n9"), "node 'n9' in 'x' is ignored" },
                { NODES("x", "vm:a,ct:5", "n00"), "'ct:5' in rule 'x' is ignored" },
        };
        AUTO(fixture_freep) Fixture *before = fixture_new(3, FOUR, "", APART("x", "vm:a,vm:b,vm:c,vm:d\n\tdisable 1"));

        (void) state;
        assert_int_equal(before->policy.ignored[HA_FILE_RULES].n, 0);
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                AUTO(fixture_freep) Fixture *f = fixture_new(3, FOUR, "", cases[i].rules);
                struct storaged_error err = STORAGED_ERROR_INIT;

                assert_int_equal(f->policy.ignored[HA_FILE_RULES].n, 1);
                assert_int_equal(ha_policy_check_change(&before->policy, &f->policy, &err), -EINVAL);
                if (!strstr(err.text, cases[i].words))
                        fail_msg("%s", err.text);
                assert_int_equal(ha_policy_check_change(&f->policy, &f->policy, &err), 0);
        }
}

static void a_node_rule_replaces_the_group(void **state)
{
        AUTO(fixture_freep)
        Fixture *f = fixture_new(3, "vm: a\n\tgroup g\n\nvm: b\n\tgroup g\n\nvm: c\n\tgroup h\n",
                                 "group: g\n\tnodes n00\n\tnofailback 1\n", NODES("x", "vm:b", "n01"));
        const HaResource *r = f->policy.resources;

        (void) state;
        assert_true(str_eq(r[0].bundle->rule->section->id, "g") && !r[0].has_failback);
        assert_true(str_eq(r[1].bundle->rule->section->id, "x") && r[1].has_failback);
        assert_null(r[2].bundle->rule);
        assert_int_equal(f->policy.ignored[HA_FILE_RESOURCES].n, 2);
}

static void too_many_nodes_are_refused(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(HA_NODES_MAX, FOUR, "", NODES("x", "vm:a", "n63"));
        AUTO(ha_policy_deinit) HaPolicy p = { 0 };

        (void) state;
        assert_true(f->policy.resources[0].bundle->rule->allowed == UINT64_MAX);
        assert_int_equal(ha_policy_init(&p, &f->config, f->nodes, HA_NODES_MAX + 1, NULL), -E2BIG);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(rules_to_keep_together_are_joined_with_all_their_rules),
                cmocka_unit_test(a_negative_node_rule_prefers_the_others),
                cmocka_unit_test(the_later_of_two_conflicting_rules_is_ignored),
                cmocka_unit_test(a_node_rule_replaces_the_group),
                cmocka_unit_test(too_many_nodes_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
