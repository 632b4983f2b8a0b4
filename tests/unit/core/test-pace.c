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
        Pace p = { .n_disks = 1, .last.is_idle = true };

        (void) state;
        assert_int_equal(step(&p, 0, 10000, 2000), 0);
        assert_int_equal(step(&p, 400, 0, 2500), 0);
        assert_int_equal(step(&p, 400, 0, 9000), 200);
        for (unsigned i = 0; i < 2; i++) /* until the debt is paid */
                assert_int_equal(step(&p, 200, 0, 2000), 200);
        assert_int_equal(step(&p, 200, 0, 2000), 240);
        assert_int_equal(step(&p, 240, 0, 5000), 180);
        assert_int_equal(step(&p, 40, 0, 9000), PACE_MIN >> 20);
        assert_int_equal(step(&p, 32, 50, 9000), 100);
        for (unsigned i = 0; i < 8; i++)
                assert_int_equal(step(&p, 100, 0, 2000), 100);
        assert_int_equal(step(&p, 10, 0, 2000), 0);
}

static void ignores_short_latencies(void **state)
{
        Pace p = { .n_disks = 1, .last.is_idle = true };

        (void) state;
        (void) step(&p, 0, 10000, 50);
        assert_int_equal(step(&p, 2000, 0, 500), 0);
}

static void begins_slowly_beside_a_busy_guest(void **state)
{
        Pace p = { .n_disks = 1 };

        (void) state;
        assert_int_equal(step(&p, 0, 10000, 2000), PACE_MIN >> 20);
        assert_int_equal(step(&p, 32, 0, 2000), 64);
        assert_int_equal(step(&p, 64, 0, 2000), 128);
        assert_int_equal(step(&p, 128, 0, 9000), 64);
        assert_int_equal(step(&p, 64, 0, 2000), 64);
        assert_int_equal(step(&p, 64, 0, 2000), 77);
}

static void does_not_wait_for_a_guest_that_writes_nothing(void **state)
{
        MirrorProgress now = { .total = 1 << 30, .n_writes = 10, .write_ns = 10000000 };
        Pace p = { .n_disks = 1 };

        (void) state;
        pace_update(&p, &now, 0);
        now.done = PACE_MIN;
        pace_update(&p, &now, 1000000);
        assert_int_equal(p.speed, 0);
}

/* At 200 MiB/s the disk is saturated, and a write takes 4 times as long. Writes also vary by half on their own. */
static void uses_what_the_guest_can_spare(void **state)
{
        static const uint64_t percent[] = { 100, 60, 150, 90, 50, 140, 110 };
        uint64_t speed, n = 700, sum_speed = 0, sum_usec = 0;
        Pace p = { .n_disks = 1 };

        (void) state;
        speed = step(&p, 0, 1000000, 10000);
        for (size_t i = 0; i < n; i++) {
                uint64_t copied = speed > 0 && speed < 200 ? speed : 200;
                uint64_t usec = (10000 + 150 * copied) * percent[i % ELEMENTSOF(percent)] / 100;

                speed = step(&p, copied, 0, usec);
                sum_speed += copied;
                sum_usec += usec;
        }
        assert_in_range(sum_usec / n, 10000, 19000);
        assert_in_range(sum_speed / n, 45, 200);
}

static void outruns_a_guest_that_writes_to_one_of_its_disks(void **state)
{
        Pace p = { .n_disks = 4 };

        (void) state;
        (void) step(&p, 0, 10000, 2000);
        for (unsigned i = 0; i < 10; i++)
                assert_int_equal(step(&p, (p.speed >> 20) / 4, 20, 9000) / 4, 40);
}

static void survives_an_unplugged_disk(void **state)
{
        MirrorProgress now = { .total = 1 << 30, .n_writes = 100, .write_ns = 100000000, .is_idle = true };
        Pace p = { .n_disks = 1 };

        (void) state;
        pace_update(&p, &now, 0);
        now.n_writes += 10;
        now.write_ns /= 2;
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
                cmocka_unit_test(uses_what_the_guest_can_spare),
                cmocka_unit_test(outruns_a_guest_that_writes_to_one_of_its_disks),
                cmocka_unit_test(survives_an_unplugged_disk),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
