/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The objects of an error survive quoting and the way to another node, and never outlive their error. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/error-objects.h"
#include "wire/json.h"

static void a_new_error_has_no_objects_of_the_old_one(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        assert_int_equal(error_set_about(&err, -EBUSY, ABOUT(.guest = "my guest", .volume = "a:b"), "busy"), -EBUSY);
        assert_string_equal(error_get_objects(&err).guest, "my guest");
        assert_string_equal(error_get_objects(&err).volume, "a:b");
        assert_null(error_get_objects(&err).storage);
        (void) error_set(&err, -EIO, "something else");
        assert_null(error_objects_to_json(&err));
}

static void the_first_object_of_a_kind_stays(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        (void) error_set_about(&err, -EBUSY, ABOUT(.guest = "100"), "busy");
        error_add_objects(&err, ABOUT(.guest = "101", .storage = "nas"));
        assert_string_equal(error_get_objects(&err).guest, "100");
        assert_string_equal(error_get_objects(&err).storage, "nas");
}

static void an_error_may_quote_itself(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        (void) error_set_about(&err, -EBUSY, ABOUT(.guest = "100"), "busy");
        assert_int_equal(error_quote(&err, -EIO, &err, "can't: %s", err.text), -EIO);
        assert_string_equal(err.text, "can't: busy");
        assert_string_equal(error_get_objects(&err).guest, "100");
}

static void a_node_is_named_once_whatever_the_wording(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        (void) error_set(&err, -EIO, "node names are short");
        assert_int_equal(error_name_node(&err, "n2"), -EIO);
        assert_int_equal(error_name_node(&err, "n2"), -EIO);
        assert_string_equal(err.text, "node n2: node names are short");
}

static void a_name_that_does_not_fit_is_left_out_whole(void **state)
{
        for (size_t len = 1; len < 2 * STORAGED_ERROR_OBJECTS; len++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                char name[2 * STORAGED_ERROR_OBJECTS] = "";

                memset(name, 'x', len);
                (void) error_set_about(&err, -EIO, ABOUT(.volume = name, .guest = "100"), "failed");
                assert_string_equal(error_get_objects(&err).guest, "100");
                if (len + strlen("k100") + strlen("k") + 3 <= STORAGED_ERROR_OBJECTS)
                        assert_string_equal(error_get_objects(&err).volume, name);
                else
                        assert_null(error_get_objects(&err).volume);
        }
        (void) state;
}

static void the_objects_reach_another_node(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT, there = STORAGED_ERROR_INIT;

        (void) state;
        (void) error_set_about(&err, -EIO, ABOUT("s", "s:v", "g", "j", "l", "n"), "failed");
        AUTO_JSON *sent = error_objects_to_json(&err);
        assert_string_equal(json_text(sent), "{\"guest\":\"g\",\"storage\":\"s\",\"volume\":\"s:v\",\"node\":\"n\","
                                             "\"job\":\"j\",\"lun\":\"l\"}");
        error_objects_from_json(&there, sent);
        assert_memory_equal(there.objects, err.objects, sizeof(err.objects));
}

/* A plugin that is built today may run in a worker of 0.6.0. */
static void the_shorter_struct_of_an_older_owner_is_not_overrun(void **state)
{
        struct storaged_error err = { .size = offsetof(struct storaged_error, objects), .objects = "other data" };

        (void) state;
        (void) error_set(&err, -EIO, "failed");
        assert_string_equal(err.objects, "other data");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_new_error_has_no_objects_of_the_old_one),
                cmocka_unit_test(the_first_object_of_a_kind_stays),
                cmocka_unit_test(an_error_may_quote_itself),
                cmocka_unit_test(a_node_is_named_once_whatever_the_wording),
                cmocka_unit_test(a_name_that_does_not_fit_is_left_out_whole),
                cmocka_unit_test(the_objects_reach_another_node),
                cmocka_unit_test(the_shorter_struct_of_an_older_owner_is_not_overrun),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
