/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a path counts as slow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/top/slow-path.h"

#define BUSY 10000 /* the requests of a LUN that is in use */

static PathMinute path(int group, uint64_t reads, uint64_t msec_each)
{
        return (PathMinute) { group, true, .done.of[IO_READ] = { reads, reads * 4096, reads * msec_each } };
}

#define FAST path(1, 1000, 1)
#define SLOW path(1, 1000, 20)

static bool first_is_slow(uint64_t lun_requests, const PathMinute *paths, size_t n)
{
        SlowPath state = { 0 };

        for (int minute = 0; minute < 10; minute++)
                slow_path_update(&state, paths, n, 0, lun_requests);
        return state.is_slow;
}

#define FIRST_IS_SLOW(lun_requests, ...)                            \
        first_is_slow(lun_requests, (PathMinute[]) { __VA_ARGS__ }, \
                      sizeof((PathMinute[]) { __VA_ARGS__ }) / sizeof(PathMinute))

static void a_path_is_slow_at_four_times_the_median_of_the_others(void **state)
{
        (void) state;
        assert_true(FIRST_IS_SLOW(BUSY, path(1, 1000, 4), FAST));
        assert_false(FIRST_IS_SLOW(BUSY, path(1, 1000, 3), FAST));
        assert_true(FIRST_IS_SLOW(BUSY, SLOW, SLOW, FAST, FAST));
        assert_false(FIRST_IS_SLOW(BUSY, FAST, SLOW, SLOW, FAST));
        assert_false(FIRST_IS_SLOW(BUSY, SLOW, SLOW, SLOW, FAST));
        assert_false(FIRST_IS_SLOW(BUSY, SLOW));
}

static void idle_paths_and_luns_are_never_slow(void **state)
{
        (void) state;
        assert_false(FIRST_IS_SLOW(BUSY, path(1, 0, 0), FAST));
        assert_false(FIRST_IS_SLOW(BUSY, path(1, 9, 500), FAST));
        assert_false(FIRST_IS_SLOW(BUSY, SLOW, path(1, 9, 1)));
        /* A path checker reads from the paths, but not from the LUN's own device. */
        assert_false(FIRST_IS_SLOW(0, path(1, 12, 500), path(1, 12, 1)));
        assert_true(FIRST_IS_SLOW(BUSY, path(1, 12, 500), FAST));
        assert_false(FIRST_IS_SLOW(BUSY, path(1, 12, 10), FAST)); /* one long seek would explain this */
}

static void standby_paths_and_other_groups_do_not_count(void **state)
{
        PathMinute standby = SLOW, failed = FAST;

        (void) state;
        standby.is_active = failed.is_active = false;
        assert_false(FIRST_IS_SLOW(BUSY, standby, FAST));
        assert_false(FIRST_IS_SLOW(BUSY, SLOW, failed));
        assert_false(FIRST_IS_SLOW(BUSY, SLOW, path(2, 100, 1)));
        assert_false(FIRST_IS_SLOW(BUSY, path(2, 12, 500), path(2, 12, 1), FAST, FAST));
}

static void only_like_requests_are_compared(void **state)
{
        PathMinute large = SLOW, slow_writer = FAST, fast_writer = FAST;

        (void) state;
        large.done.of[IO_READ].bytes *= 16;
        slow_writer.done.of[IO_WRITE] = SLOW.done.of[IO_READ];
        fast_writer.done.of[IO_WRITE] = FAST.done.of[IO_READ];
        assert_false(FIRST_IS_SLOW(BUSY, large, FAST));
        assert_false(FIRST_IS_SLOW(BUSY, slow_writer, FAST));
        assert_true(FIRST_IS_SLOW(BUSY, slow_writer, fast_writer));
}

static void the_state_changes_after_three_minutes_in_a_row(void **state)
{
        const char lags[] = "xx.xxx..x...", expected[] = ".....xxxxxx.";
        SlowPath slow = { 0 };

        (void) state;
        for (size_t i = 0; lags[i]; i++) {
                slow_path_update(&slow, (PathMinute[]) { lags[i] == 'x' ? SLOW : FAST, FAST }, 2, 0, BUSY);
                assert_int_equal(slow.is_slow, expected[i] == 'x');
                assert_int_equal((int) slow.lag.msec, 20);
                assert_int_equal((int) slow.lag.others_msec, 1);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_path_is_slow_at_four_times_the_median_of_the_others),
                cmocka_unit_test(idle_paths_and_luns_are_never_slow),
                cmocka_unit_test(standby_paths_and_other_groups_do_not_count),
                cmocka_unit_test(only_like_requests_are_compared),
                cmocka_unit_test(the_state_changes_after_three_minutes_in_a_row),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
