/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which definition of a guest may start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/guest-record/rules.h"

#define JUDGE(...) copy_judge(&(CopyFacts) { .has_record = true, __VA_ARGS__ })

static void the_same_disks_always_start_unless_the_guest_was_recovered(void **state)
{
        (void) state;
        assert_int_equal(copy_judge(&(CopyFacts) { 0 }), COPY_CURRENT);
        assert_int_equal(JUDGE(.has_same_disks = true, .age = COPY_AGE_OLDER), COPY_CURRENT);
        assert_int_equal(JUDGE(.has_same_disks = true, .is_superseded = true), COPY_SUPERSEDED);
}

static void an_edit_of_the_latest_disks_starts(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.is_publisher = true, .has_switched = true), COPY_CURRENT);
        assert_int_equal(JUDGE(.age = COPY_AGE_LATEST, .has_switched = true), COPY_CURRENT);
        assert_int_equal(JUDGE(.age = COPY_AGE_RETURNED), COPY_CURRENT);
}

static void an_older_copy_with_other_disks_is_refused(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.age = COPY_AGE_OLDER), COPY_OUTDATED);
        assert_int_equal(JUDGE(.age = COPY_AGE_OLDER, .is_running = true), COPY_OUTDATED);
        assert_int_equal(JUDGE(.age = COPY_AGE_OLDER, .is_released = true), COPY_OUTDATED);
        assert_int_equal(JUDGE(.age = COPY_AGE_OLDER, .is_derived = true, .is_unrelated = true), COPY_OUTDATED);
        assert_int_equal(JUDGE(.age = COPY_AGE_RETURNED, .has_switched = true), COPY_OUTDATED);
        assert_int_equal(JUDGE(.has_switched = true), COPY_OUTDATED);
}

static void the_administrator_can_choose_a_copy(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.age = COPY_AGE_OLDER, .is_released = true, .is_defined_since_release = true),
                         COPY_CURRENT);
        assert_int_equal(JUDGE(.age = COPY_AGE_OLDER, .is_running = true, .is_record_idle = true), COPY_CURRENT);
        assert_int_equal(JUDGE(.has_switched = true, .is_running = true), COPY_CURRENT);
        assert_int_equal(JUDGE(.age = COPY_AGE_LATEST, .has_switched = true, .is_unrelated = true), COPY_UNRELATED);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_same_disks_always_start_unless_the_guest_was_recovered),
                cmocka_unit_test(an_edit_of_the_latest_disks_starts),
                cmocka_unit_test(an_older_copy_with_other_disks_is_refused),
                cmocka_unit_test(the_administrator_can_choose_a_copy),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
