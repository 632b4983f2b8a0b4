/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the comparison of a device's table with LVM's metadata. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <storaged/cleanup.h>

#include "common-lvm/extents.c"

#define ID(c) c "aaaaa-bbbb-cccc-dddd-eeee-ffff-gggggg"
#define BARE(c) c "aaaaabbbbccccddddeeeeffffgggggg"
#define SEGMENT(n, start, count, pv, at)                                                              \
        "segment" #n " {\nstart_extent = " #start "\nextent_count = " #count "\ntype = \"striped\"\n" \
        "stripe_count = 1\nstripes = [\n\"" pv "\", " #at "\n]\n}\n"

/* clang-format off */
static const char metadata[] =
        "san {\nseqno = 7\nextent_size = 100\nphysical_volumes {\n"
        "pv0 {\nid = \"" ID("P") "\"\npe_start = 2048\n}\n"
        "pv1 {\nid = \"" ID("Q") "\"\npe_start = 4096\n}\n"
        "}\nlogical_volumes {\n"
        "disk {\nid = \"" ID("D") "\"\ntags = [\"a\"]\n" SEGMENT(1, 0, 2, "pv0", 5) SEGMENT(2, 2, 3, "pv1", 1) "}\n"
        "moving {\nid = \"" ID("M") "\"\n" SEGMENT(1, 0, 2, "pvmove0", 0) "}\n"
        "thin {\nid = \"" ID("T") "\"\nsegment1 {\nstart_extent = 0\nextent_count = 2\ntype = \"thin\"\n}\n}\n"
        "}\n}\ncontents = \"Text Format Volume Group\"\n";
/* clang-format on */

static enum extent_verdict judge(const char *lv, ExtentRange range)
{
        AUTO(extent_map_freep) ExtentMap *map = extent_map_parse(metadata);

        assert_non_null(map);
        return extent_map_judge(map, lv, &range);
}

static void sectors_are_found_and_free_space_is_told_from_used(void **state)
{
        AUTO(extent_map_freep) ExtentMap *map = extent_map_parse(metadata);
        ExtentRange piece;

        (void) state;
        assert_true(extent_map_find_sector(map, BARE("D"), 250, &piece));
        assert_string_equal(piece.pv_uuid, ID("Q"));
        assert_int_equal(piece.offset, 4246);
        assert_int_equal(piece.length, 250);
        assert_false(extent_map_find_sector(map, BARE("D"), 500, &piece));
        assert_false(extent_map_find_sector(map, BARE("M"), 0, &piece));
        assert_true(extent_map_is_used(map, &(ExtentRange) { 0, 501, ID("P"), 2048 }));
        assert_false(extent_map_is_used(map, &(ExtentRange) { 0, 500, ID("P"), 2048 }));
        assert_false(extent_map_is_used(map, &(ExtentRange) { 0, 500, ID("P"), 2748 }));
}

static void only_pvmove_counts_as_the_author_of_a_move(void **state)
{
        static const struct {
                const char *description;
                bool is_pvmove;
        } cases[] = {
                { "Write from pvmove -i1 /dev/sdb", true },
                { "Write[2] from pvmove -i1 /dev/sdb", true }, /* the last commit of a move */
                { "Write from /sbin/pvmove", true },
                { "Write[12] from lvpoll --interval 15 --polloperation pvmove ibm/pvmove0", true },
                { "Write from vgcfgrestore -f before-pvmove ibm", false },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO(extent_map_freep) ExtentMap *map = NULL;
                char text[sizeof(metadata) + 128];

                (void) snprintf(text, sizeof(text), "%sdescription = \"%s.\"\n", metadata, cases[i].description);
                map = extent_map_parse(text);
                assert_int_equal(extent_map_is_from_pvmove(map), cases[i].is_pvmove);
        }
}

static void a_device_may_map_all_or_the_beginning_of_its_volume(void **state)
{
        (void) state;
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 0, 200, ID("P"), 2548 }), EXTENTS_OWN);
        assert_int_equal(judge(BARE("D") "-real", (ExtentRange) { 200, 300, ID("Q"), 4196 }), EXTENTS_OWN);
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 200, 50, ID("Q"), 4196 }), EXTENTS_OWN);
}

static void a_restore_has_taken_growth_or_the_volume_back(void **state)
{
        (void) state;
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 200, 400, ID("Q"), 4196 }), EXTENTS_BEYOND);
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 500, 100, ID("P"), 2048 }), EXTENTS_BEYOND);
        assert_int_equal(judge(BARE("X"), (ExtentRange) { 0, 100, ID("P"), 2048 }), EXTENTS_NO_VOLUME);
}

static void a_move_has_left_the_device_behind(void **state)
{
        (void) state;
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 0, 200, ID("P"), 2648 }), EXTENTS_ELSEWHERE);
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 0, 200, ID("Q"), 4596 }), EXTENTS_ELSEWHERE);
        assert_int_equal(judge(BARE("D"), (ExtentRange) { 0, 500, ID("P"), 2548 }), EXTENTS_ELSEWHERE);
}

static void other_layouts_and_running_moves_are_not_judged(void **state)
{
        (void) state;
        assert_int_equal(judge(BARE("M"), (ExtentRange) { 0, 200, ID("P"), 2048 }), EXTENTS_MOVING);
        assert_int_equal(judge(BARE("T"), (ExtentRange) { 0, 200, ID("P"), 2048 }), EXTENTS_UNKNOWN);
}

static void only_a_volume_in_one_piece_within_its_device_is_located(void **state)
{
        /* clang-format off */
        AUTO(extent_map_freep) ExtentMap *map = extent_map_parse(
                "san {\nextent_size = 100\nphysical_volumes {\n"
                "pv0 {\nid = \"" ID("P") "\"\npe_start = 2048\npe_count = 10\n}\n"
                "pv1 {\nid = \"" ID("Q") "\"\npe_start = 4096\npe_count = 10\n}\n"
                "}\nlogical_volumes {\n"
                "whole {\nid = \"" ID("W") "\"\nsegment_count = 1\n" SEGMENT(1, 0, 3, "pv1", 7) "}\n"
                "beyond {\nid = \"" ID("B") "\"\nsegment_count = 1\n" SEGMENT(1, 0, 3, "pv0", 8) "}\n"
                "moving {\nid = \"" ID("M") "\"\nsegment_count = 1\n" SEGMENT(1, 0, 2, "pvmove0", 0) "}\n"
                "split {\nid = \"" ID("S") "\"\nsegment_count = 2\n"
                SEGMENT(1, 0, 1, "pv0", 0) SEGMENT(2, 1, 1, "pv0", 2) "}\n}\n}\n");
        /* clang-format on */
        ExtentRange range;

        (void) state;
        assert_true(extent_map_locate(map, ID("W"), &range));
        assert_string_equal(range.pv_uuid, ID("Q"));
        assert_int_equal(range.offset, 4796);
        assert_int_equal(range.length, 300);
        assert_false(extent_map_locate(map, ID("B"), &range));
        assert_false(extent_map_locate(map, ID("M"), &range));
        assert_false(extent_map_locate(map, ID("S"), &range));
        assert_false(extent_map_locate(map, ID("X"), &range));
}

static void damaged_metadata_is_refused(void **state)
{
        (void) state;
        assert_null(extent_map_parse(""));
        assert_null(extent_map_parse("san {\nextent_size = 100\n}\n"));
        assert_null(extent_map_parse("san {\nextent_size = 100\nphysical_volumes {\npv0 {\n"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(sectors_are_found_and_free_space_is_told_from_used),
                cmocka_unit_test(only_pvmove_counts_as_the_author_of_a_move),
                cmocka_unit_test(a_device_may_map_all_or_the_beginning_of_its_volume),
                cmocka_unit_test(a_restore_has_taken_growth_or_the_volume_back),
                cmocka_unit_test(a_move_has_left_the_device_behind),
                cmocka_unit_test(other_layouts_and_running_moves_are_not_judged),
                cmocka_unit_test(only_a_volume_in_one_piece_within_its_device_is_located),
                cmocka_unit_test(damaged_metadata_is_refused),
        };

        return cmocka_run_group_tests_name("lvm-extents", tests, NULL, NULL);
}
