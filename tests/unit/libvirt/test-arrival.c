/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what the target node of a migration does with its instance of the guest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/libvirt/arrival.h"

#define NEXT(...) arrival_next(&(ArrivalFacts) { __VA_ARGS__ })

static void a_source_that_runs_ends_the_copy(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_RUNNING, .is_running = true), ARRIVAL_END);
        assert_int_equal(NEXT(SOURCE_RUNNING), ARRIVAL_END);
        assert_int_equal(NEXT(SOURCE_RUNNING, .is_held = true), ARRIVAL_END);
}

static void a_silent_source_pauses_it(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_SILENT, ARRIVAL_SILENCE_USEC - 1, .is_running = true), ARRIVAL_WAIT);
        assert_int_equal(NEXT(SOURCE_SILENT, ARRIVAL_SILENCE_USEC, .is_running = true), ARRIVAL_PAUSE);
        assert_int_equal(NEXT(SOURCE_SILENT, UINT64_MAX, .is_held = true), ARRIVAL_WAIT);
}

static void only_a_source_that_is_gone_resumes_it(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_PAUSED, UINT64_MAX, .is_held = true), ARRIVAL_WAIT);
        assert_int_equal(NEXT(SOURCE_ENDED, .is_held = true), ARRIVAL_RESUME);
        assert_int_equal(NEXT(SOURCE_DEAD, .is_held = true), ARRIVAL_RESUME);
        assert_int_equal(NEXT(SOURCE_ENDED), ARRIVAL_WAIT); /* somebody else has paused the guest */
}

static void a_commit_that_does_not_come_is_made(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_ENDED, ARRIVAL_COMMIT_USEC - 1, .is_running = true), ARRIVAL_WAIT);
        assert_int_equal(NEXT(SOURCE_ENDED, ARRIVAL_COMMIT_USEC, .is_running = true), ARRIVAL_COMMIT);
        assert_int_equal(NEXT(SOURCE_PAUSED, UINT64_MAX, .is_running = true), ARRIVAL_WAIT);
}

static void the_list_of_the_source_says_what_became_of_its_copy(void **state)
{
        (void) state;
        assert_int_equal(arrival_judge_copy(&(Guest) { 0 }), SOURCE_ENDED);
        assert_int_equal(arrival_judge_copy(&(Guest) { .is_running = true }), SOURCE_SILENT);
        assert_int_equal(arrival_judge_copy(&(Guest) { .is_running = true, .state = "paused" }), SOURCE_PAUSED);
        assert_int_equal(arrival_judge_copy(&(Guest) { .is_running = true, .state = "running" }), SOURCE_RUNNING);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_list_of_the_source_says_what_became_of_its_copy),
                cmocka_unit_test(a_source_that_runs_ends_the_copy),
                cmocka_unit_test(a_silent_source_pauses_it),
                cmocka_unit_test(only_a_source_that_is_gone_resumes_it),
                cmocka_unit_test(a_commit_that_does_not_come_is_made),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
