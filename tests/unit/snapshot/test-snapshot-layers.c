/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the conclusions that a snapshot change draws from the layers that a guest has open. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/alloc.h"
#include "modules/snapshot/layers.h"
#include "modules/snapshot/merge-pace.h"

/* The test's image chain. Each layer has a name, a path (a lower-case letter) and a link (a capital). */
static Layer stored[] = { { "current", "t", "T" }, { "new", "n", "N" }, { "old", "o", "O" } };

static Layers make(const char *open)
{
        Layers l = { .stored = { .items = stored, .n = ELEMENTSOF(stored) } };

        assert_true(strlist_split(&l.open, open, " ") >= 0);
        return l;
}

static void the_top_counts_as_unused_only_by_links(void **state)
{
        static const struct {
                const char *open;
                enum layers_match match;
        } cases[] = {
                { "t n o", LAYERS_BY_PATH },         { "T N o", LAYERS_BY_PATH }, { "T N O", LAYERS_PINNED },
                { "T N O template", LAYERS_PINNED }, { "N O", LAYERS_BYPASSED },  { "N O template", LAYERS_BYPASSED },
                { "n o", LAYERS_FOREIGN },           { "T O", LAYERS_FOREIGN },   { "O", LAYERS_FOREIGN },
                { "overlay T N O", LAYERS_FOREIGN }, { "", LAYERS_FOREIGN },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                Layers l = make(cases[i].open);

                assert_int_equal(layers_match(&l), cases[i].match);
                strlist_deinit(&l.open);
        }
        assert_int_equal(layers_match(&(Layers) { 0 }), LAYERS_FOREIGN);
}

static void the_link_that_the_guest_has_open_counts(void **state)
{
        Layer top = { "current", "t", xstrdup("T"), "dm-1" };
        Layers l = make("other");

        (void) state;
        l.stored.items = &top;
        l.stored.n = 1;
        layers_adopt_link(&l, "other", "dm-2");
        assert_int_equal(layers_match(&l), LAYERS_FOREIGN);
        layers_adopt_link(&l, "other", "dm-1");
        assert_int_equal(layers_match(&l), LAYERS_PINNED);
        free(top.link);
        strlist_deinit(&l.open);
}

static void a_child_is_merged_once_the_guest_has_closed_it(void **state)
{
        static const struct {
                const char *open, *snapshot, *child, *above;
        } cases[] = {
                { "T O", "old", "N", "T" },     { "T N O", "old", "N", "none" }, { "T O", "old", NULL, "none" },
                { "T O", "gone", "N", "none" }, { "t n o", "old", "N", "none" }, { "O", "old", "N", "none" },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                Layers l = make(cases[i].open);

                assert_string_equal(layers_find_above_merged(&l, cases[i].snapshot, cases[i].child) ?: "none",
                                    cases[i].above);
                strlist_deinit(&l.open);
        }
}

static void a_merge_hurries_only_across_what_it_does_not_read(void **state)
{
        const uint64_t rate = 50 << 20, half_second = 500000;
        MergePace p = { 0 };
        uint64_t speed = 0;

        (void) state;
        for (int i = 0; i < 100; i++)
                assert_int_equal(merge_pace_next(&p, rate, rate / 2, half_second), rate);
        for (int i = 0; i < 10; i++)
                speed = merge_pace_next(&p, rate, 0, half_second);
        assert_int_equal(speed, 64 * rate);
        assert_int_equal(merge_pace_next(&p, rate, 10 * rate, half_second), rate);
        for (int i = 0; i < 16; i++) /* the speed is not raised until the earlier burst has been compensated */
                assert_int_equal(merge_pace_next(&p, rate, 0, half_second), rate);
        assert_int_equal(merge_pace_next(&p, 0, rate, half_second), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_top_counts_as_unused_only_by_links),
                cmocka_unit_test(the_link_that_the_guest_has_open_counts),
                cmocka_unit_test(a_child_is_merged_once_the_guest_has_closed_it),
                cmocka_unit_test(a_merge_hurries_only_across_what_it_does_not_read),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
