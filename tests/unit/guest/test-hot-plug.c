/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which hot-plugged disks are taken away from their guest, and in which steps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/guest-domain/hot-plug/rules.h"

#define JUDGE(...) plug_judge(&(PlugFacts) { .is_hot_plugged = true, __VA_ARGS__ })
#define NEXT(...) removal_next(&(RemovalFacts) { __VA_ARGS__ })

static void a_second_writer_and_a_wrong_format_are_unsafe(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.is_held_elsewhere = true), PLUG_HELD_ELSEWHERE);
        assert_int_equal(JUDGE(.is_raw = true, .is_qcow2 = true), PLUG_QCOW2_AS_RAW);
        assert_int_equal(JUDGE(.is_raw = true, .is_qcow2 = true, .has_lost_first_disk = true), PLUG_QCOW2_AS_RAW);
}

static void everything_else_is_left_alone(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(), PLUG_LEAVE);
        assert_int_equal(JUDGE(.is_raw = true), PLUG_LACKS_HEADER);
        assert_int_equal(JUDGE(.is_held_elsewhere = true, .is_shared = true), PLUG_LEAVE);
        assert_int_equal(JUDGE(.is_held_elsewhere = true, .is_in_transit = true), PLUG_LEAVE);
        assert_int_equal(JUDGE(.is_held_elsewhere = true, .has_lost_first_disk = true), PLUG_LEAVE);
        assert_int_equal(plug_judge(&(PlugFacts) { .is_held_elsewhere = true, .is_raw = true, .is_qcow2 = true }),
                         PLUG_LEAVE);
}

static void a_guest_is_never_resumed_with_a_writable_disk(void **state)
{
        (void) state;
        for (unsigned bits = 0; bits < 32; bits++)
                assert_int_equal(NEXT(true, bits & 1, bits & 2, bits & 4, bits & 8, bits & 16), REMOVAL_CUT_OFF);
}

static void only_our_own_pause_is_ended(void **state)
{
        (void) state;
        assert_int_equal(NEXT(.has_awaited = true, .is_paused_by_us = true), REMOVAL_RESUME);
        assert_int_equal(NEXT(.is_paused_by_us = true), REMOVAL_RESUME);
        assert_int_equal(NEXT(.has_awaited = true), REMOVAL_WAIT);
        assert_int_equal(NEXT(.is_running = false), REMOVAL_DONE);
}

static void a_guest_that_keeps_the_device_is_paused_once(void **state)
{
        (void) state;
        assert_int_equal(NEXT(.has_awaited = true, .is_running = true), REMOVAL_ASK);
        assert_int_equal(NEXT(.has_awaited = true, .is_running = true, .is_overdue = true), REMOVAL_GIVE_UP);
        assert_int_equal(NEXT(.has_kept = true, .is_paused_by_us = true), REMOVAL_WAIT);
        assert_int_equal(NEXT(.has_kept = true, .is_running = true, .is_overdue = true), REMOVAL_ASK);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_second_writer_and_a_wrong_format_are_unsafe),
                cmocka_unit_test(everything_else_is_left_alone),
                cmocka_unit_test(a_guest_is_never_resumed_with_a_writable_disk),
                cmocka_unit_test(only_our_own_pause_is_ended),
                cmocka_unit_test(a_guest_that_keeps_the_device_is_paused_once),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
