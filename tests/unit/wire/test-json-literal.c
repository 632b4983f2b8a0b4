/* SPDX-License-Identifier: GPL-2.0-or-later */
/* JSON that is built as one expression keeps the order of its members, and leaves out those without a value. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/json-literal.h"

static void members_keep_their_order_and_type(void **state)
{
        AUTO_JSON *o = JSON_OBJECT(J_STRING("z", ""), J_INT("a", -1), J_UINT("m", UINT64_MAX), J_BOOL01("b", 256),
                                   J_BOOLEAN("c", 2));

        (void) state;
        assert_string_equal(json_text(o), "{\"z\":\"\",\"a\":-1,\"m\":18446744073709551615,\"b\":1,\"c\":true}");
}

static void members_without_a_value_are_left_out(void **state)
{
        int n_evaluated = 0;
        AUTO_JSON *o = JSON_OBJECT(J_STRING("a", NULL), J_TEXT("b", ""), J_IF(false, J_INT("c", ++n_evaluated)),
                                   J_COPY("d", NULL), J_INT("last", 1));

        (void) state;
        assert_string_equal(json_text(o), "{\"last\":1}");
        assert_int_equal(n_evaluated, 0);
}

static void set_replaces_only_members_with_a_value(void **state)
{
        AUTO_JSON *o = JSON_OBJECT(J_INT("a", 1), J_INT("b", 2));

        (void) state;
        JSON_SET(o, J_INT("a", 3), J_STRING("b", NULL), J_INT("c", 4));
        assert_string_equal(json_text(o), "{\"a\":3,\"b\":2,\"c\":4}");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(members_keep_their_order_and_type),
                cmocka_unit_test(members_without_a_value_are_left_out),
                cmocka_unit_test(set_replaces_only_members_with_a_value),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
