/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how a volume group's scarce free space is divided among guests and jobs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lvm/share.c"

static void a_guest_leaves_space_for_the_others(void **state)
{
        (void) state;
        assert_int_equal(share_for_guest(100, 1000, 25), 100);
        assert_int_equal(share_for_guest(100, 200, 25), 50);
        assert_int_equal(share_for_guest(100, 40, 25), 25);
        assert_int_equal(share_for_guest(100, 10, 25), 10);
}

static void leads_take_a_quarter_of_the_spare_space_at_most(void **state)
{
        uint64_t spare = 8000;

        (void) state;
        assert_int_equal(share_for_lead(160, 8000, 1, 10), 160);
        assert_int_equal(share_for_lead(160, 400, 1, 10), 100);
        assert_int_equal(share_for_lead(160, 8000, 20, 10), 100);
        assert_int_equal(share_for_lead(160, 790, 20, 10), 0);
        assert_int_equal(share_for_lead(160, 400, 0, 10), 100);
        for (int i = 0; i < 20; i++)
                spare -= share_for_lead(UINT64_MAX, spare, 20, 10);
        assert_in_range(spare, 6000, 7999);
}

static void a_task_begins_with_at_most_a_quarter_of_the_spare_space(void **state)
{
        (void) state;
        assert_int_equal(share_for_task(20, 220, 800), 220);
        assert_int_equal(share_for_task(20, 5000, 800), 220);
        assert_int_equal(share_for_task(20, 10, 800), 20);
}

static void loans_use_up_the_spare_space_and_no_more(void **state)
{
        (void) state;
        assert_int_equal(share_for_loan(800, 32, 4), 400);
        assert_int_equal(share_for_loan(50, 32, 4), 32);
        assert_int_equal(share_for_loan(18, 32, 4), 16);
        assert_int_equal(share_for_loan(3, 32, 4), 0);
}

static void only_large_disks_get_their_tables_at_once(void **state)
{
        const uint64_t small = 128 << 10, mib = 1 << 20, gib = 1 << 30;

        (void) state;
        assert_int_equal(share_for_tables(small, 256 * gib, gib), 0);
        assert_int_equal(share_for_tables(small, 256 * gib + 512, gib), 257 * small);
        assert_int_equal(share_for_tables(small, 4096 * gib, gib), 512 * mib);
        assert_int_equal(share_for_tables(small, 4097 * gib, gib), 0);
        assert_int_equal(share_for_tables(small, 8192 * gib, 2 * gib), gib);
        assert_int_equal(share_for_tables(mib, 32768 * gib, gib), 512 * mib);
        assert_int_equal(share_for_tables(mib, 32769 * gib, gib), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_guest_leaves_space_for_the_others),
                cmocka_unit_test(leads_take_a_quarter_of_the_spare_space_at_most),
                cmocka_unit_test(a_task_begins_with_at_most_a_quarter_of_the_spare_space),
                cmocka_unit_test(loans_use_up_the_spare_space_and_no_more),
                cmocka_unit_test(only_large_disks_get_their_tables_at_once),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
