/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/strmap.h"

#define N 5000

static struct {
        char key[40];
        StrMapEntry entry;
} items[N];

static void fill(StrMap *m)
{
        for (int i = 0; i < N; i++) {
                (void) snprintf(items[i].key, sizeof(items[i].key), "customer-storage-%d", i);
                assert_null(strmap_get(m, items[i].key));
                strmap_add(m, &items[i].entry, items[i].key, &items[i]);
                assert_ptr_equal(strmap_get(m, items[0].key), &items[0]);
        }
}

static void test_add_and_remove(void **state)
{
        StrMap m = { 0 };

        (void) state;
        fill(&m);
        for (int i = 0; i < N; i += 2)
                strmap_remove(&m, &items[i].entry);
        for (int i = 0; i < N; i++)
                assert_ptr_equal(strmap_get(&m, items[i].key), i % 2 ? &items[i] : NULL);
        assert_null(strmap_get(&m, NULL));
        strmap_deinit(&m);
}

static void test_similar_keys_are_spread(void **state)
{
        StrMap m = { 0 };

        (void) state;
        fill(&m);
        for (int i = 0; i < N; i++) {
                unsigned length = 0;

                for (const StrMapEntry *e = &items[i].entry; e; e = e->next)
                        length++;
                assert_in_range(length, 1, 10);
        }
        strmap_deinit(&m);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_add_and_remove),
                cmocka_unit_test(test_similar_keys_are_spread),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
