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
        Pace p = { 0 };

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
        Pace p = { 0 };

        (void) state;
        (void) step(&p, 0, 10000, 50);
        assert_int_equal(step(&p, 2000, 0, 500), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(yields_and_recovers),
                                            cmocka_unit_test(ignores_short_latencies) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
