/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Filling a struct from the parameters of a request. */
#include "api/params-decode.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

typedef struct Order {
        const char *name, *colour;
        bool is_urgent, skips_check, has_limit;
        uint32_t vmid, copies;
        int32_t offset;
        int64_t any;
        uint64_t size, limit;
} Order;

static const char *const colours[] = { "red", "blue", NULL };

static const ParamSpec specs[] = {
        OPTION(Order, name, "name", PARAM_NAME, "Name.", .max_length = 8),
        OPTION(Order, colour, "colour", PARAM_ENUM, "Colour.", .values = colours),
        OPTION(Order, is_urgent, "urgent", PARAM_BOOLEAN, "Urgent."),
        OPTION(Order, skips_check, "check", PARAM_BOOLEAN, "Check.", OPTION_NEGATED),
        OPTION(Order, vmid, "vmid", PARAM_VMID, "Guest."),
        OPTION(Order, any, "any", PARAM_INTEGER, "Any number."),
        OPTION(Order, size, "size", PARAM_SIZE, "Size."),
        OPTION_INTEGER(Order, offset, "offset", -10, 10, "Offset."),
        OPTION_INTEGER(Order, copies, "copies", 1, UINT32_MAX, "Copies."),
        OPTION_INTEGER(Order, limit, "limit", 0, INT64_MAX, "Limit.", OPTION_GIVEN(Order, has_limit)),
        { .name = "other" },
        { 0 },
};

static int check_form(Params *params, const char *form)
{
        assert_int_equal(params_add_form(params, form, strlen(form), NULL), 0);
        return params_check(params, specs, false, NULL);
}

static void each_type_reaches_its_member(void **state)
{
        AUTO(params_deinit) Params params = PARAMS_INIT;
        Order order = { 0 };

        (void) state;
        assert_int_equal(check_form(&params, "name=a&colour=red&urgent=yes&check=0&vmid=100&any=-5000000000&size=8G&"
                                             "offset=-3&copies=4294967295&limit=5000000000&other=x"),
                         0);
        PARAMS_DECODE(&params, specs, Order, &order);
        assert_string_equal(order.name, "a");
        assert_string_equal(order.colour, "red");
        assert_true(order.is_urgent);
        assert_true(order.skips_check);
        assert_int_equal(order.vmid, 100);
        assert_true(order.any == -INT64_C(5000000000));
        assert_int_equal(order.size, UINT64_C(8) << 30);
        assert_true(order.offset == -3);
        assert_int_equal(order.copies, UINT32_MAX);
        assert_int_equal(order.limit, UINT64_C(5000000000));
}

static void absent_parameters_leave_the_defaults(void **state)
{
        AUTO(params_deinit) Params params = PARAMS_INIT;
        Order order = { .name = "default", .is_urgent = true, .copies = 3, .limit = 7 };

        (void) state;
        assert_int_equal(check_form(&params, "vmid=100"), 0);
        PARAMS_DECODE(&params, specs, Order, &order);
        assert_string_equal(order.name, "default");
        assert_true(order.is_urgent);
        assert_false(order.skips_check);
        assert_false(order.has_limit);
        assert_int_equal(order.copies, 3); /* follows vmid in the struct */
        assert_int_equal(order.limit, 7);
}

static void zero_replaces_a_default(void **state)
{
        AUTO(params_deinit) Params params = PARAMS_INIT;
        Order order = { .is_urgent = true, .skips_check = true, .limit = 7 };

        (void) state;
        assert_int_equal(check_form(&params, "urgent=0&check=1&limit=0"), 0);
        PARAMS_DECODE(&params, specs, Order, &order);
        assert_false(order.is_urgent);
        assert_false(order.skips_check);
        assert_true(order.has_limit);
        assert_int_equal(order.limit, 0);
}

static void rows_check_their_values(void **state)
{
        static const char *const forms[] = { "offset=11", "copies=0", "copies=4294967296", "name=123456789" };

        (void) state;
        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
                AUTO(params_deinit) Params params = PARAMS_INIT;

                assert_true(check_form(&params, forms[i]) < 0);
        }
}

/* A row does not compile if its condition is false. */
static void members_of_other_types_do_not_fit(void **state)
{
        const Order *order = &(Order) { 0 };

        (void) state;
        assert_false(OPTION_HAS_TYPE(order->name, PARAM_BOOLEAN));
        assert_false(OPTION_HAS_TYPE(order->is_urgent, PARAM_INTEGER));
        assert_false(OPTION_HAS_TYPE(order->vmid, PARAM_INTEGER));
        assert_false(OPTION_HAS_TYPE(order->size, PARAM_STRING));
        assert_false(OPTION_HOLDS(order->copies, -1, 10));
        assert_false(OPTION_HOLDS(order->offset, 0, UINT32_MAX));
        assert_false(OPTION_HOLDS(order->copies, 0, 0)); /* stands for "no limits" */
        assert_false(OPTION_HOLDS(order->is_urgent, 0, 1));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_type_reaches_its_member),
                cmocka_unit_test(absent_parameters_leave_the_defaults),
                cmocka_unit_test(zero_replaces_a_default),
                cmocka_unit_test(rows_check_their_values),
                cmocka_unit_test(members_of_other_types_do_not_fit),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
