/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster size of a thin disk, and what follows from it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/image/layout.h"

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)
#define TIB (UINT64_C(1) << 40)

static void larger_disks_get_larger_clusters(void **state)
{
        static const uint64_t rows[][2] = {
                { 0, 128 * KIB },        { TIB, 128 * KIB },           { TIB + 512, 256 * KIB },
                { 4 * TIB, 256 * KIB },  { 4 * TIB + 512, 512 * KIB }, { 16 * TIB, 512 * KIB },
                { 16 * TIB + 512, MIB }, { INT64_MAX, MIB },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
                assert_int_equal(layout_choose_cluster(rows[i][0]), rows[i][1]);
}

/* These are the sizes that 0.6.0 has chosen. */
static void the_largest_clusters_are_those_of_earlier_disks(void **state)
{
        static const uint64_t rows[][2] = {
                { 0, 128 * KIB },       { TIB, 128 * KIB },           { TIB + 512, 256 * KIB },
                { 2 * TIB, 256 * KIB }, { 2 * TIB + 512, 512 * KIB }, { 8 * TIB, 512 * KIB },
                { 8 * TIB + 512, MIB }, { UINT64_MAX, MIB },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                assert_int_equal(layout_get_largest_cluster(rows[i][0]), rows[i][1]);
                assert_int_equal(layout_inherit_cluster(rows[i][1], rows[i][0]), rows[i][1]);
        }
}

static void a_further_layer_keeps_the_disks_layout(void **state)
{
        (void) state;
        assert_int_equal(layout_inherit_cluster(128 * KIB, 16 * TIB), 128 * KIB);
        assert_int_equal(layout_inherit_cluster(512 * KIB, 4 * TIB), 512 * KIB);
        assert_int_equal(layout_inherit_cluster(512 * KIB, 16 * TIB), 512 * KIB);
}

static void a_layer_above_a_foreign_image_gets_one_of_our_layouts(void **state)
{
        (void) state;
        assert_int_equal(layout_inherit_cluster(0, 16 * TIB), 128 * KIB);
        assert_int_equal(layout_inherit_cluster(64 * KIB, 16 * TIB), 128 * KIB);
        assert_int_equal(layout_inherit_cluster(2 * MIB, 16 * TIB), MIB);
        assert_int_equal(layout_inherit_cluster(2 * MIB, GIB), 128 * KIB);
}

static void the_tables_shrink_as_the_clusters_grow(void **state)
{
        char options[LAYOUT_OPTIONS_SIZE];

        (void) state;
        assert_int_equal(layout_get_tables_size(128 * KIB, GIB + 512), 256 * KIB);
        assert_int_equal(layout_get_tables_size(128 * KIB, 16 * TIB), 2 * GIB);
        assert_int_equal(layout_get_tables_size(MIB, 16 * TIB), 256 * MIB);
        assert_int_equal(layout_get_table_coverage(512 * KIB), 16 * GIB);
        layout_print_options(MIB, options);
        assert_string_equal(options, "cluster_size=1024k,extended_l2=on");
}

/* Existing full-size volumes are recognized by this size. */
static void the_full_size_of_the_old_layout_is_unchanged(void **state)
{
        (void) state;
        assert_int_equal(layout_get_full_size(128 * KIB, GIB), GIB + 9 * (128 * KIB));
        assert_int_equal(layout_get_full_size(128 * KIB, TIB), TIB + 1160 * (128 * KIB));
}

/* A volume's limit follows from the smallest clusters. Each of its 64 bitmaps may take two larger clusters more. */
static void a_full_image_of_any_layout_fits_where_the_old_one_does(void **state)
{
        (void) state;
        for (uint64_t bytes = TIB + 512; bytes < 1024 * TIB; bytes += bytes / 64)
                for (uint64_t cluster = 256 * KIB; cluster <= layout_get_largest_cluster(bytes); cluster *= 2)
                        assert_true(layout_get_full_size(cluster, bytes) + 64 * 2 * cluster <=
                                    layout_get_full_size(128 * KIB, bytes));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(larger_disks_get_larger_clusters),
                cmocka_unit_test(the_largest_clusters_are_those_of_earlier_disks),
                cmocka_unit_test(a_further_layer_keeps_the_disks_layout),
                cmocka_unit_test(a_layer_above_a_foreign_image_gets_one_of_our_layouts),
                cmocka_unit_test(the_tables_shrink_as_the_clusters_grow),
                cmocka_unit_test(the_full_size_of_the_old_layout_is_unchanged),
                cmocka_unit_test(a_full_image_of_any_layout_fits_where_the_old_one_does),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
