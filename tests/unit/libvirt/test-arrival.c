/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what the target node of a migration does with its instance of the guest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/libvirt/arrival.h"

#define NEXT(...) arrival_next(&(ArrivalFacts) { __VA_ARGS__ })

static void a_copy_that_has_run_stays(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_ABANDONED, .has_run = true, .is_running = true), ARRIVAL_END_SOURCE);
        assert_int_equal(NEXT(SOURCE_ABANDONED, .has_run = true), ARRIVAL_END_SOURCE);
        assert_int_equal(NEXT(SOURCE_ABANDONED, .has_run = true, .is_held = true), ARRIVAL_END_SOURCE);
        assert_int_equal(NEXT(SOURCE_RUNNING, .has_run = true, .is_running = true), ARRIVAL_END_SOURCE);
}

static void a_copy_that_never_ran_is_ended(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_ABANDONED), ARRIVAL_END);
        assert_int_equal(NEXT(SOURCE_RUNNING), ARRIVAL_END);
}

static void virsh_gets_time_to_finish(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_PAUSED, ARRIVAL_CONFIRM_USEC - 1, .has_run = true), ARRIVAL_WAIT);
        assert_int_equal(NEXT(SOURCE_PAUSED, ARRIVAL_CONFIRM_USEC, .has_run = true), ARRIVAL_END_SOURCE);
        assert_int_equal(NEXT(SOURCE_PAUSED, UINT64_MAX), ARRIVAL_WAIT);
}

static void a_post_copy_migration_keeps_its_source(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_PAUSED, UINT64_MAX, .has_run = true, .needs_source = true), ARRIVAL_WAIT);
        assert_int_equal(NEXT(SOURCE_ABANDONED, UINT64_MAX, .has_run = true, .needs_source = true), ARRIVAL_WAIT);
}

static void a_running_source_stays_if_it_cannot_be_ended_or_has_newer_memory(void **state)
{
        (void) state;
        assert_int_equal(NEXT(SOURCE_RUNNING, .has_run = true, .is_aborted = true), ARRIVAL_END);
        assert_int_equal(NEXT(SOURCE_RUNNING, .has_run = true, .is_held = true), ARRIVAL_END);
        assert_int_equal(NEXT(SOURCE_ABANDONED, .has_run = true, .is_aborted = true), ARRIVAL_WAIT);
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
                cmocka_unit_test(a_copy_that_has_run_stays),
                cmocka_unit_test(a_copy_that_never_ran_is_ended),
                cmocka_unit_test(virsh_gets_time_to_finish),
                cmocka_unit_test(a_post_copy_migration_keeps_its_source),
                cmocka_unit_test(a_running_source_stays_if_it_cannot_be_ended_or_has_newer_memory),
                cmocka_unit_test(a_silent_source_pauses_it),
                cmocka_unit_test(only_a_source_that_is_gone_resumes_it),
                cmocka_unit_test(a_commit_that_does_not_come_is_made),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
