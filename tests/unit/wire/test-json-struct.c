/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that a struct survives a round trip through JSON, and that errors name the invalid member. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "sample-struct.h"

static int read_text(const char *text, Sample *ret, struct storaged_error *err)
{
        AUTO_JSON *o = json_tokener_parse(text);

        assert_non_null(o);
        return json_struct_read(sample_fields, o, ret, err);
}

static void check_written(const Sample *s, const char *expected)
{
        AUTO_JSON *o = json_struct_new(sample_fields, s);

        assert_string_equal(json_text(o), expected);
}

static void every_type_survives(void **state)
{
        static const char text[] =
                "{\"name\":\"a\",\"tag\":\"abc\",\"level\":-3,\"count\":4294967295,\"time\":-5000000000,\"on\":1,"
                "\"true\":true,\"state\":\"done\",\"words\":[\"x\",\"\"],\"first\":{\"size\":0},"
                "\"parts\":[{\"id\":\"p\"},{\"size\":18446744073709551615}],\"tree\":[{}],\"newer\":{\"a\":null}}";
        AUTO(sample_deinit) Sample s = { 0 };

        (void) state;
        assert_int_equal(read_text(text, &s, NULL), 0);
        assert_true(s.level == -3 && s.state == STATE_DONE && s.words.n == 2 && s.parts.n == 2);
        assert_true(s.first.has_size && !s.parts.items[0].has_size && s.parts.items[1].size == UINT64_MAX);
        check_written(&s, text);
}

static void absent_members_stay_absent(void **state)
{
        AUTO(sample_deinit) Sample s = { 0 };

        (void) state;
        assert_int_equal(read_text("{\"name\":\"\",\"level\":7}", &s, NULL), 0);
        s.level = 0;
        check_written(&s, "{\"name\":\"\",\"on\":0}");
}

static void a_lenient_member_is_kept_until_it_is_set(void **state)
{
        AUTO(sample_deinit) Sample s = { 0 };

        (void) state;
        assert_int_equal(read_text("{\"name\":\"a\",\"mood\":\"odd\"}", &s, NULL), 0);
        assert_int_equal(s.mood, STATE_NONE);
        check_written(&s, "{\"name\":\"a\",\"on\":0,\"mood\":\"odd\"}");
        s.mood = STATE_NEW;
        check_written(&s, "{\"name\":\"a\",\"on\":0,\"mood\":\"new\"}");
}

static void invalid_members_are_named(void **state)
{
        static const char *const cases[][2] = {
                { "tag", "\"abcd\"" }, { "tag", "\"a\\u0000\"" }, { "level", "2147483648" },
                { "count", "-1" },     { "count", "4294967296" }, { "time", "9223372036854775808" },
                { "on", "\"yes\"" },   { "state", "\"odd\"" },    { "words", "[\"a\",1]" },
                { "first", "[]" },     { "parts", "{}" },         { "parts", "[{\"id\":\"a\"},{\"id\":1}]" },
        };
        struct storaged_error err = STORAGED_ERROR_INIT;
        Sample s = { 0 };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                char text[128];

                (void) snprintf(text, sizeof(text), "{\"name\":\"a\",\"%s\":%s}", cases[i][0], cases[i][1]);
                assert_int_equal(read_text(text, &s, &err), -EBADMSG);
                (void) snprintf(text, sizeof(text), "'%s' is invalid", cases[i][0]);
                assert_string_equal(err.text, text);
                assert_true(!s.name && !s.rest && !s.parts.items && s.words.n == 0);
        }
        assert_int_equal(read_text("{}", &s, &err), -EBADMSG);
        assert_string_equal(err.text, "'name' is missing");
        assert_int_equal(read_text("[]", &s, &err), -EBADMSG);
}

static void each_passes_null_and_stops_at_break(void **state)
{
        AUTO_JSON *rows = json_tokener_parse("[1,null,2,3,4]");
        int sum = 0;

        (void) state;
        JSON_EACH (row, rows) {
                if (!row)
                        continue;
                if (row_i == 3)
                        break;
                sum += json_object_get_int(row);
        }
        assert_int_equal(sum, 3);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_type_survives),
                cmocka_unit_test(absent_members_stay_absent),
                cmocka_unit_test(a_lenient_member_is_kept_until_it_is_set),
                cmocka_unit_test(invalid_members_are_named),
                cmocka_unit_test(each_passes_null_and_stops_at_break),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
