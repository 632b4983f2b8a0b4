/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the rules of the HA guard, and of the gate that decides whether a guest may start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/ha-state/rules/agent.h"
#include "modules/ha-state/rules/guard.h"

#define S USEC_PER_SEC
#define T0 (1000 * S)

static HaGuard in_cluster(void)
{
        HaGuard g = HA_GUARD_INIT;

        g.timeout_s = 15;
        assert_false(ha_guard_resume(&g, T0, T0));
        ha_guard_note_quorum_check(&g, T0);
        assert_false(ha_guard_consents(&g, T0, T0));
        assert_true(ha_guard_resume(&g, T0, T0));
        return g;
}

static HaGuardVerdict judge(HaGuard *g, uint64_t now_usec, bool are_guests_paused, bool can_be_fenced)
{
        return ha_guard_judge(g, &(HaGuardFacts) { now_usec, are_guests_paused, can_be_fenced });
}

static void it_feeds_with_a_quorum_check_or_with_harmless_guests(void **state)
{
        HaGuard g = in_cluster();

        (void) state;
        assert_true(judge(&g, T0 + HA_QUORUM_CHECK_AGE_MAX_USEC, false, false).may_feed);
        assert_false(judge(&g, T0 + HA_QUORUM_CHECK_AGE_MAX_USEC + 1, true, true).may_feed);
        assert_false(judge(&g, T0 + 12 * S - 1, false, true).must_pause);
        assert_true(judge(&g, T0 + 12 * S, false, true).must_pause);
        assert_false(judge(&g, T0 + 13 * S, false, true).may_feed);
        assert_false(judge(&g, T0 + 13 * S, true, false).may_feed);
        assert_true(judge(&g, T0 + 13 * S, true, true).may_feed);
}

static void it_never_thaws_by_itself_or_on_an_old_word(void **state)
{
        HaGuard g = in_cluster();

        (void) state;
        (void) judge(&g, T0 + 12 * S, true, true);
        ha_guard_note_quorum_check(&g, T0 + 60 * S);
        assert_true(judge(&g, T0 + 60 * S, false, true).must_pause);
        assert_false(ha_guard_resume(&g, T0, T0 + 60 * S));
        assert_false(ha_guard_resume(&g, T0 + 60 * S, T0 + 62 * S));
        assert_true(ha_guard_resume(&g, T0 + 60 * S, T0 + 61 * S));
        assert_false(ha_guard_consents(&g, T0, T0 + 61 * S));
        assert_true(ha_guard_consents(&g, T0 + 60 * S, T0 + 61 * S));
}

static void disarmed_it_pauses_nothing_and_condemned_it_kills(void **state)
{
        HaGuard g = in_cluster();

        (void) state;
        g.timeout_s = 0;
        assert_false(judge(&g, T0 + 60 * S, false, false).must_pause);
        g = in_cluster();
        g.is_condemned = true;
        assert_true(judge(&g, T0, false, true).must_kill);
        assert_false(judge(&g, T0, true, true).may_feed);
        assert_false(ha_guard_resume(&g, T0, T0));
}

static void the_timeout_must_outlast_corosync_by_four_seconds(void **state)
{
        (void) state;
        assert_int_equal(ha_guard_check_timeout(7, 2500 * USEC_PER_MSEC, NULL), 0);
        assert_int_equal(ha_guard_check_timeout(6, 2500 * USEC_PER_MSEC, NULL), -ERANGE);
        assert_int_equal(ha_guard_check_timeout(15, 30 * S, NULL), -ERANGE);
}

static void the_gate_admits_only_the_owner_and_the_target(void **state)
{
        HaNodeRecord n = { .state = HA_NODE_UP };
        HaRecord r = HA_RECORD_INIT;

        (void) state;
        assert_true(ha_gate_admits(&r, &n, 1, HA_ENTRY_START));
        r.owner = 0;
        for (r.state = HA_STATE_STOPPED; r.state < HA_STATE_MAX; r.state++) {
                assert_int_equal(ha_gate_admits(&r, &n, 0, HA_ENTRY_START), r.state == HA_STATE_STARTED);
                assert_int_equal(ha_gate_admits(&r, &n, 0, HA_ENTRY_MANUAL),
                                 r.state != HA_STATE_MIGRATE && r.state != HA_STATE_RELOCATE &&
                                         r.state != HA_STATE_FENCE && r.state != HA_STATE_RECOVERY &&
                                         r.state != HA_STATE_IGNORED);
                for (int entry = HA_ENTRY_START; entry <= HA_ENTRY_MANUAL; entry++)
                        assert_false(ha_gate_admits(&r, &n, 1, entry));
        }
        r.target = 1;
        r.state = HA_STATE_RELOCATE;
        assert_false(ha_gate_admits(&r, &n, 1, HA_ENTRY_INCOMING));
        r.state = HA_STATE_MIGRATE;
        assert_true(ha_gate_admits(&r, &n, 1, HA_ENTRY_INCOMING));
        assert_true(ha_gate_admits(&r, &n, 0, HA_ENTRY_RESUME));
        r.state = HA_STATE_FENCE;
        assert_false(ha_gate_admits(&r, &n, 0, HA_ENTRY_RESUME));
        r.state = HA_STATE_STARTED;
        n.boots++;
        assert_false(ha_gate_admits(&r, &n, 0, HA_ENTRY_START));
        r.is_released = true;
        assert_true(ha_gate_admits(&r, &n, 2, HA_ENTRY_START));
        n.state = HA_NODE_DOWN;
        assert_false(ha_gate_admits(&r, &n, 2, HA_ENTRY_START));
}

static void a_soft_reboot_counts_as_a_boot(void **state)
{
        HaNodeRecord n = { 0 };

        (void) state;
        assert_int_equal(ha_node_join(&n, "first", 15), HA_JOIN_RESUME);
        ha_node_begin_shutdown(&n, HA_POLICY_CONDITIONAL, true);
        ha_node_leave(&n);
        assert_int_equal(ha_node_join(&n, "first", 15), HA_JOIN_RESUME);
        assert_int_equal(n.boots, 2);
        assert_false(ha_node_is_stopping(&n));
}

static void a_held_guest_goes_on_only_with_a_quorum_check(void **state)
{
        HaGuard g = in_cluster();

        (void) state;
        assert_false(ha_guard_ends_hold(&g, T0, false, T0));
        assert_true(ha_guard_ends_hold(&g, T0, true, T0));
        assert_false(ha_guard_ends_hold(&g, T0, true, T0 + 7 * S));
        ha_guard_note_quorum_check(&g, T0 + 7 * S);
        assert_true(ha_guard_ends_hold(&g, T0, false, T0 + 7 * S));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(it_feeds_with_a_quorum_check_or_with_harmless_guests),
                cmocka_unit_test(it_never_thaws_by_itself_or_on_an_old_word),
                cmocka_unit_test(disarmed_it_pauses_nothing_and_condemned_it_kills),
                cmocka_unit_test(the_timeout_must_outlast_corosync_by_four_seconds),
                cmocka_unit_test(the_gate_admits_only_the_owner_and_the_target),
                cmocka_unit_test(a_held_guest_goes_on_only_with_a_quorum_check),
                cmocka_unit_test(a_soft_reboot_counts_as_a_boot),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
