/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How a mirror yields to its guest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/move/pace.h"

/* One second passes. Rates are in MiB/s, and so is the result. */
static uint64_t step(Pace *p, uint64_t copied, uint64_t dirtied, uint64_t write_usec)
{
        MirrorProgress now = p->last;

        now.done += copied << 20;
        now.total += dirtied << 20;
        now.n_writes += 10;
        now.write_ns += 10 * write_usec * 1000;
        pace_update(p, &now, p->last_usec + 1000000);
        return (p->speed + (1 << 19)) >> 20;
}

static void yields_and_recovers(void **state)
{
        Pace p = { .last.is_idle = true };

        (void) state;
        assert_int_equal(step(&p, 0, 10000, 2000), 0);
        assert_int_equal(step(&p, 400, 0, 2500), 0);
        assert_int_equal(step(&p, 400, 0, 9000), 200);
        assert_int_equal(step(&p, 200, 0, 2000), 240);
        assert_int_equal(step(&p, 40, 0, 9000), PACE_MIN >> 20);
        assert_int_equal(step(&p, 32, 50, 9000), 100);
        assert_int_equal(step(&p, 10, 0, 2000), 0);
}

static void ignores_short_latencies(void **state)
{
        Pace p = { .last.is_idle = true };

        (void) state;
        (void) step(&p, 0, 10000, 50);
        assert_int_equal(step(&p, 2000, 0, 500), 0);
}

static void begins_slowly_beside_a_busy_guest(void **state)
{
        Pace p = { 0 };

        (void) state;
        assert_int_equal(step(&p, 0, 10000, 2000), PACE_MIN >> 20);
        assert_int_equal(step(&p, 32, 0, 2000), 64);
        assert_int_equal(step(&p, 64, 0, 2000), 128);
        assert_int_equal(step(&p, 128, 0, 9000), 64);
        assert_int_equal(step(&p, 64, 0, 2000), 77);
}

static void does_not_wait_for_a_guest_that_writes_nothing(void **state)
{
        MirrorProgress now = { .total = 1 << 30, .n_writes = 10, .write_ns = 10000000 };
        Pace p = { 0 };

        (void) state;
        pace_update(&p, &now, 0);
        now.done = PACE_MIN;
        pace_update(&p, &now, 1000000);
        assert_int_equal(p.speed, 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(yields_and_recovers),
                cmocka_unit_test(ignores_short_latencies),
                cmocka_unit_test(begins_slowly_beside_a_busy_guest),
                cmocka_unit_test(does_not_wait_for_a_guest_that_writes_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
