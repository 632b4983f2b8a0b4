/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which of two clusterfs daemons in a cluster with a quorum device may write without the other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "clusterfs/engine/pair.h"

static void the_survivor_needs_only_a_quorate_ring(void **state)
{
        PairRole role = pair_next_role(PAIR_TOGETHER, 1, false);

        (void) state;
        assert_true(pair_may_write_alone(role, true, false));
        assert_false(pair_may_write_alone(role, false, false));
}

static void a_partner_without_a_promise_leaves_no_survivor(void **state)
{
        (void) state;
        assert_false(pair_may_write_alone(pair_next_role(PAIR_NONE, 1, false), true, false));
}

static void a_split_after_the_partners_return_leaves_no_survivor(void **state)
{
        PairRole role = pair_next_role(pair_next_role(PAIR_SURVIVOR, 2, false), 1, true);

        (void) state;
        assert_false(pair_may_write_alone(role, true, false));
        assert_true(pair_may_write_alone(role, true, true));
}

static void a_meeting_without_a_term_does_not_end_the_wait(void **state)
{
        PairRole role = pair_next_role(pair_next_role(PAIR_WAITING, 2, false), 1, false);

        (void) state;
        assert_false(pair_may_write_alone(role, true, true));
}

static void only_the_loser_of_a_split_waits_after_a_loss_of_quorum(void **state)
{
        (void) state;
        assert_false(pair_may_write_alone(pair_role_when_behind(pair_next_role(PAIR_TOGETHER, 1, true)), true, true));
        assert_true(pair_may_write_alone(pair_role_when_behind(PAIR_SURVIVOR), true, true));
        assert_true(pair_may_write_alone(pair_role_when_behind(PAIR_NONE), true, true));
}

static void a_standstill_raises_doubts_for_a_while(void **state)
{
        PairClock clock = { 0 };
        uint64_t now = 50 * PAIR_TICK_USEC;

        (void) state;
        assert_false(pair_clock_tick(&clock, now));
        assert_false(pair_clock_tick(&clock, now += 2 * PAIR_TICK_USEC));
        assert_true(pair_clock_tick(&clock, now += 20 * PAIR_TICK_USEC));
        for (int i = 0; i < 200; i++)
                assert_true(pair_clock_tick(&clock, now += PAIR_TICK_USEC));
        for (int i = 0; i < 100; i++)
                (void) pair_clock_tick(&clock, now += PAIR_TICK_USEC);
        assert_false(pair_clock_tick(&clock, now));
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_survivor_needs_only_a_quorate_ring),
                cmocka_unit_test(a_standstill_raises_doubts_for_a_while),
                cmocka_unit_test(a_partner_without_a_promise_leaves_no_survivor),
                cmocka_unit_test(a_split_after_the_partners_return_leaves_no_survivor),
                cmocka_unit_test(a_meeting_without_a_term_does_not_end_the_wait),
                cmocka_unit_test(only_the_loser_of_a_split_waits_after_a_loss_of_quorum),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
