/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sorted lists of strings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/macro.h"
#include "base/sorted.h"

static void each_string_stays_once_and_is_found(void **state)
{
        AUTO(strlist_deinit) StrList list = STRLIST_INIT;
        AUTO(freep) char *joined = NULL;

        (void) state;
        sorted_make_unique(&list);
        assert_false(sorted_has(&list, "a"));
        assert_int_equal(strlist_split(&list, "c a b a c c ab", " "), 0);
        sorted_make_unique(&list);
        assert_null(list.items[list.n]);
        joined = strlist_join(&list, " ");
        assert_string_equal(joined, "a ab b c");
        for (size_t i = 0; i < list.n; i++)
                assert_true(sorted_has(&list, list.items[i]));
        assert_false(sorted_has(&list, "aa"));
        assert_false(sorted_has(&list, NULL));
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(each_string_stays_once_and_is_found) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
