/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the order of the steps that give a thin disk its full size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lvm/layers/inflate-rules.c"

#define THIN(size) { .allocated = (size), .full = 100, .is_thin = true }

static void expect(const InflateLayer *layers, size_t n, bool has_begun, enum inflate_action action, size_t layer)
{
        const InflateStep step = inflate_next(layers, n, has_begun);

        assert_int_equal(step.action, action);
        assert_int_equal(step.layer, layer);
}

static void all_layers_grow_before_one_is_finished(void **state)
{
        InflateLayer layers[] = { THIN(10), THIN(100), THIN(30) };

        (void) state;
        assert_int_equal(inflate_count_needed(layers, 3), 160);
        expect(layers, 3, false, INFLATE_BEGIN, 2);
        expect(layers, 3, true, INFLATE_EXTEND, 2);
        layers[2].allocated = 100;
        expect(layers, 3, true, INFLATE_EXTEND, 0);
        layers[0].allocated = 100;
        assert_int_equal(inflate_count_needed(layers, 3), 0);
        assert_true(inflate_can_abort(layers, 3));
        for (size_t i = 0; i < 3; i++) {
                expect(layers, 3, true, INFLATE_FINISH, i);
                layers[i].is_thin = false;
                assert_false(inflate_can_abort(layers, 3));
        }
        expect(layers, 3, false, INFLATE_DONE, 2);
}

static void a_short_device_is_refreshed_before_the_end(void **state)
{
        InflateLayer layers[] = { { .allocated = 100, .full = 100 }, THIN(100) };

        (void) state;
        layers[0].is_behind = true;
        expect(layers, 2, true, INFLATE_REFRESH, 0);
}

static void a_thin_snapshot_below_a_full_size_top_is_inflated(void **state)
{
        InflateLayer layers[] = { THIN(100), { .allocated = 100, .full = 100 } };

        (void) state;
        expect(layers, 2, false, INFLATE_BEGIN, 1);
        layers[0].is_thin = false;
        expect(layers, 2, true, INFLATE_FINISH, 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(all_layers_grow_before_one_is_finished),
                cmocka_unit_test(a_short_device_is_refreshed_before_the_end),
                cmocka_unit_test(a_thin_snapshot_below_a_full_size_top_is_inflated),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
