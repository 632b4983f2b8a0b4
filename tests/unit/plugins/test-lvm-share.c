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

static void a_disk_that_fits_well_borrows_its_full_size(void **state)
{
        (void) state;
        assert_int_equal(share_for_temp_extension(20, 0, 720, 800), 720);
        assert_int_equal(share_for_temp_extension(20, 0, 721, 800), 410);
}

static void a_short_temp_extension_grows_only_as_it_is_used(void **state)
{
        (void) state;
        assert_int_equal(share_for_temp_extension(410, 100, 5000, 410), 410);
        assert_int_equal(share_for_temp_extension(410, 400, 5000, 410), 610);
        assert_int_equal(share_ahead(320, 160, 320), 320);
        assert_int_equal(share_ahead(320, 161, 320), 481);
}

static void a_temp_extension_stays_within_the_spare_space_and_the_limit(void **state)
{
        (void) state;
        for (uint64_t end = 0; end <= 40; end++)
                for (uint64_t limit = 32; limit < 100; limit++)
                        for (uint64_t spare = 0; spare < 100; spare++)
                                assert_in_range(share_for_temp_extension(32, end, limit, spare), 32,
                                                MIN(limit, 32 + spare));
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
                cmocka_unit_test(a_disk_that_fits_well_borrows_its_full_size),
                cmocka_unit_test(a_short_temp_extension_grows_only_as_it_is_used),
                cmocka_unit_test(a_temp_extension_stays_within_the_spare_space_and_the_limit),
                cmocka_unit_test(only_large_disks_get_their_tables_at_once),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
