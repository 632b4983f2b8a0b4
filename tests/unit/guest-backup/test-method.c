/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The choice between a full, a compared and a tracked backup. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/guest-backup/method.h"

static ManifestLayer layers[] = { { .file_size = 100 }, { .file_size = 60 }, { .file_size = 40 }, { .file_size = 1 } };

static enum backup_reason choose(int64_t length, int64_t compare_every, ManifestDisk parent, MethodFacts facts)
{
        facts.parent = &parent;
        parent.layers.items = layers;
        return method_choose(&(ChainOptions) { length, compare_every }, &facts);
}

static void a_new_chain_begins_whatever_the_bitmap_says(void **state)
{
        const MethodFacts recorded = { .bitmap = REASON_RECORDED };
        const ManifestDisk three = { .layers.n = 3 };

        (void) state;
        assert_int_equal(choose(1, 7, three, recorded), REASON_NONE);
        assert_int_equal(method_choose(&(ChainOptions) { 30, 7 }, &recorded), REASON_NO_PARENT);
        assert_int_equal(choose(30, 7, (ManifestDisk) { 0 }, recorded), REASON_NO_PARENT);
        assert_int_equal(choose(3, 7, three, recorded), REASON_CHAIN_AT_LIMIT);
        assert_int_equal(choose(4, 7, three, recorded), REASON_RECORDED);
        assert_int_equal(choose(30, 7, (ManifestDisk) { .layers.n = 4 }, recorded), REASON_CHAIN_OUTGROWN);
        assert_int_equal(choose(30, 7, three, (MethodFacts) { .is_chain_damaged = true, .bitmap = REASON_RECORDED }),
                         REASON_CHAIN_DAMAGED);
        assert_int_equal(choose(30, 7, three, (MethodFacts) { .is_encrypted = true, .bitmap = REASON_STOPPED }),
                         REASON_OTHER_ENCRYPTION);
}

static void any_doubt_means_comparing(void **state)
{
        const MethodFacts recorded = { .bitmap = REASON_RECORDED };
        const ManifestDisk after_two_tracked = { .layers.n = 3, .n_unread = 2 };

        (void) state;
        assert_int_equal(choose(30, 4, after_two_tracked, recorded), REASON_RECORDED);
        assert_int_equal(choose(30, 3, after_two_tracked, recorded), REASON_COMPARISON_DUE);
        assert_int_equal(choose(30, 7, (ManifestDisk) { .layers.n = 2, .has_found_bypass = true }, recorded),
                         REASON_EARLIER_BYPASS);
        assert_int_equal(choose(30, 7, after_two_tracked, (MethodFacts) { .bitmap = REASON_NO_BITMAP }),
                         REASON_NO_BITMAP);
}

static void only_a_recording_bitmap_means_tracking(void **state)
{
        (void) state;
        for (enum backup_reason reason = REASON_NONE + 1; reason < BACKUP_REASONS; reason++) {
                assert_non_null(backup_reasons[reason]);
                assert_non_null(backup_methods[backup_reason_get_method(reason)]);
                assert_int_equal(backup_reason_get_method(reason) == BACKUP_TRACKED, reason == REASON_RECORDED);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_new_chain_begins_whatever_the_bitmap_says),
                cmocka_unit_test(any_doubt_means_comparing),
                cmocka_unit_test(only_a_recording_bitmap_means_tracking),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
