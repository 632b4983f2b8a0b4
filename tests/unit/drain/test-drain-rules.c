/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a drain may move or delete now, and how long it keeps trying. test-drain-plan.c covers the choice of targets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/drain/plan.h"

static char base[] = "base-900-disk-0", other_base[] = "base-901-disk-0";

static void only_a_complete_plan_is_empty(void **state)
{
        DrainVolume v = { 0 };
        DrainObstacle o = { 0 };
        DrainMove m = { 0 };

        (void) state;
        assert_false(drain_plan_is_empty(&(DrainPlan) { 0 }));
        assert_true(drain_plan_is_empty(&(DrainPlan) { .is_complete = true }));
        assert_false(drain_plan_is_empty(&(DrainPlan) { .is_complete = true, .old = { &v, 1 } }));
        assert_false(drain_plan_is_empty(&(DrainPlan) { .is_complete = true, .blocked = { &o, 1 } }));
        assert_false(drain_plan_is_empty(&(DrainPlan) { .is_complete = true, .moves = { &m, 1 } }));
}

static void old_template_stays_while_a_clone_is_left(void **state)
{
        DrainVolume template = { .template = base }, clone = { .base = base }, plain = { 0 };
        DrainVolume unrelated[] = { { .base = other_base }, plain };
        DrainObstacle o = { .volume = clone };
        DrainMove m = { .volume = clone };

        (void) state;
        assert_false(drain_may_delete(&(DrainPlan) { .is_complete = true, .moves = { &m, 1 } }, &template));
        assert_false(drain_may_delete(&(DrainPlan) { .is_complete = true, .blocked = { &o, 1 } }, &template));
        assert_false(drain_may_delete(&(DrainPlan) { .is_complete = true, .old = { &clone, 1 } }, &template));
        assert_true(drain_may_delete(&(DrainPlan) { .is_complete = true, .old = { unrelated, 2 } }, &template));
        assert_true(drain_may_delete(&(DrainPlan) { .is_complete = true, .old = { unrelated, 2 } }, &plain));
}

static void clone_starts_only_after_its_template_has_moved(void **state)
{
        DrainMove moves[] = { { .volume.template = base }, { .volume.base = base }, { .volume.base = other_base } };
        const DrainPlan plan = { .moves = { moves, 3 } };

        (void) state;
        for (unsigned s = DRAIN_MOVE_WAITING; s <= DRAIN_MOVE_FAILED; s++) {
                moves[0].state = s;
                assert_int_equal(drain_may_start(&plan, &moves[0]), s == DRAIN_MOVE_WAITING);
                assert_int_equal(drain_may_start(&plan, &moves[1]), s == DRAIN_MOVE_DONE);
                assert_true(drain_may_start(&plan, &moves[2]));
        }
}

static void guest_has_one_move_at_a_time(void **state)
{
        DrainMove moves[] = { { .volume.vmid = 101, .state = DRAIN_MOVE_RUNNING },
                              { .state = DRAIN_MOVE_RUNNING },
                              { .volume.vmid = 101 },
                              { .volume.vmid = 102 },
                              { .volume.vmid = 0 } };
        const DrainPlan plan = { .moves = { moves, 5 } };

        (void) state;
        assert_false(drain_may_start(&plan, &moves[2]));
        assert_true(drain_may_start(&plan, &moves[3]));
        assert_true(drain_may_start(&plan, &moves[4]));
        moves[0].state = DRAIN_MOVE_FAILED;
        assert_true(drain_may_start(&plan, &moves[2]));
}

static void place(DrainPlan *plan, const char *node, bool is_shared)
{
        AUTO(drain_offers_deinit) DrainOffers offers = { 0 };
        DrainVolume v = { .volid = strdup("old:a"), .node = strdup(node) };
        DrainOffer o = { .target = strdup("new"),
                         .mover = strdup(node),
                         .is_shared = is_shared,
                         .is_possible = true,
                         .needed = 60,
                         .avail = 100,
                         .has_avail = true };

        assert_int_equal(VEC_PUSH(&offers, o), 0);
        assert_int_equal(drain_place(plan, &v, &offers, false), 0);
}

static void each_node_has_its_own_room_on_a_local_target(void **state)
{
        AUTO(drain_plan_deinit) DrainPlan local = { 0 }, shared = { 0 };

        (void) state;
        place(&local, "n1", false);
        place(&local, "n2", false);
        assert_int_equal(local.moves.n, 2);
        place(&shared, "n1", true);
        place(&shared, "n2", true);
        assert_int_equal(shared.moves.n, 1);
        assert_non_null(drain_find_obstacle(&shared, CAUSE_SPACE));
}

static void drain_waits_for_a_node_or_a_move(void **state)
{
        DrainObstacle all[] = { { .refusal.cause = CAUSE_SPACE },
                                { .refusal.cause = CAUSE_MOVING },
                                { .refusal.cause = CAUSE_UNREACHABLE } };

        (void) state;
        assert_null(drain_find_transient_obstacle(&(DrainPlan) { .blocked = { all, 1 } }));
        assert_ptr_equal(drain_find_transient_obstacle(&(DrainPlan) { .blocked = { all, 2 } }), &all[1]);
        assert_ptr_equal(drain_find_transient_obstacle(&(DrainPlan) { .blocked = { all, 3 } }), &all[2]);
}

static void limit_is_shared_by_the_moves_that_can_run(void **state)
{
        (void) state;
        assert_int_equal(drain_share_rate(0, 5, 2), 0);
        assert_int_equal(drain_share_rate(12 * 1024, 5, 2), 6);
        assert_int_equal(drain_share_rate(12 * 1024, 3, 4), 4);
        assert_int_equal(drain_share_rate(1024, 4, 4), 1); /* The rate is at least 1, because 0 would mean no limit. */
}

static void drain_gives_up_after_three_rounds_in_vain(void **state)
{
        DrainBackoff p = { 0 };

        (void) state;
        assert_int_equal(drain_next_pause(&p, ROUND_NO_PROGRESS), 1);
        assert_int_equal(drain_next_pause(&p, ROUND_NO_PROGRESS), 2);
        for (int i = 1; i < 100; i++)
                assert_int_equal(drain_next_pause(&p, ROUND_HELD_UP), i < 15 ? i : 15);
        assert_int_equal(drain_next_pause(&p, ROUND_NO_PROGRESS), 16);
        assert_int_equal(drain_next_pause(&p, ROUND_ADVANCED), 0);
        assert_int_equal(drain_next_pause(&p, ROUND_NO_PROGRESS), 1);
        assert_int_equal(drain_next_pause(&p, ROUND_NO_PROGRESS), 2);
        assert_int_equal(drain_next_pause(&p, ROUND_NO_PROGRESS), -1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_complete_plan_is_empty),
                cmocka_unit_test(old_template_stays_while_a_clone_is_left),
                cmocka_unit_test(clone_starts_only_after_its_template_has_moved),
                cmocka_unit_test(guest_has_one_move_at_a_time),
                cmocka_unit_test(each_node_has_its_own_room_on_a_local_target),
                cmocka_unit_test(drain_waits_for_a_node_or_a_move),
                cmocka_unit_test(limit_is_shared_by_the_moves_that_can_run),
                cmocka_unit_test(drain_gives_up_after_three_rounds_in_vain),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
