/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which portals a storage should connect to, when it tries them, and how it reports their state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common-san/attempt.c"
#include "common-san/dirs.c"
#include "common-san/portal.c"
#include "common-san/routes.c"
#include "common-san/target.c"
#include "iscsi/settings.c"

static void a_portal_has_one_spelling(void **state)
{
        static const char *const same[][2] = {
                { "10.0.0.1", "10.0.0.1:3260" },       { "10.0.0.1:03261", "10.0.0.1:3261" },
                { "NAS.example", "nas.example:3260" }, { "FD00:0:0::1", "[fd00::1]:3260" },
                { "[fd00::0001]:9", "[fd00::1]:9" },   { "[fd00::1]", "[fd00::1]:3260" },
        };
        static const char *const invalid[] = { "",   ":1", "a:",  "a:0", "a:65536", "[::1", "[::1]1",
                                               "-o", "..", "a/b", "a,b", "a\nb",    "a:b:c" };
        Portal p;

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(same); i++) {
                assert_int_equal(portal_parse(same[i][0], 3260, &p), 0);
                assert_string_equal(p.text, same[i][1]);
        }
        for (size_t i = 0; i < ELEMENTSOF(invalid); i++)
                assert_int_equal(portal_parse(invalid[i], 3260, &p), -EINVAL);
}

static void a_name_is_no_path_and_no_option(void **state)
{
        static const char *const invalid[] = { "", "-T", "..", "iqn/x", "nqn,hostnqn=x", "iqn\nnode.startup", "a b" };

        (void) state;
        assert_true(target_name_is_valid("iqn.2000-01.com.synology:NAS_1.Target-1"));
        for (size_t i = 0; i < ELEMENTSOF(invalid); i++)
                assert_false(target_name_is_valid(invalid[i]));
}

static void the_pause_depends_on_the_last_result(void **state)
{
        static const struct {
                enum route_state state;
                int code;
                unsigned seconds;
        } cases[] = { { ROUTE_DOWN, 0, 3 },
                      { ROUTE_DOWN, -EHOSTUNREACH, 3 },
                      { ROUTE_DOWN, -EKEYREJECTED, 10 },
                      { ROUTE_UP, 0, 30 },
                      { ROUTE_REFERRAL, -EKEYREJECTED, 30 } };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                Route r = { .state = cases[i].state, .last = { .end_usec = 1, .code = cases[i].code } };

                assert_false(route_is_due(&r, cases[i].seconds * USEC_PER_SEC));
                assert_true(route_is_due(&r, cases[i].seconds * USEC_PER_SEC + 1));
        }
        assert_true(route_is_due(&(Route) { 0 }, 1));
        assert_false(route_is_due(&(Route) { .last.is_running = true }, UINT64_MAX));
}

static void causes_are_grouped_and_a_refusal_counts_most(void **state)
{
        Route items[] = {
                { { "a" }, ROUTE_DOWN, { .code = -EHOSTUNREACH, .cause = "silent" } },
                { { "b" }, ROUTE_UP, { .code = -EHOSTUNREACH, .cause = "silent" } },
                { { "c" }, ROUTE_DOWN, { .code = -EKEYREJECTED, .cause = "refused" } },
                { { "d" }, ROUTE_DOWN, { .code = -EHOSTUNREACH, .cause = "silent" } },
                { { "e" }, ROUTE_DOWN },
        };
        char text[256];

        (void) state;
        assert_int_equal(routes_explain(&(Routes) { items, ELEMENTSOF(items) }, text, sizeof(text)), -EKEYREJECTED);
        assert_string_equal(text, "portal a, d: silent; portal c: refused; portal e: connecting");
        assert_int_equal(routes_explain(&(Routes) { items + 1, 1 }, text, sizeof(text)), 0);
        assert_string_equal(text, "");
}

static void the_last_setting_applies(void **state)
{
        static const char text[] = "user = a\n\n  user=b c#\r\n#user = c\nuser_in = d\nempty =\nlong = 12345678";
        char value[8];

        (void) state;
        assert_true(settings_find(text, "user", value, sizeof(value)));
        assert_string_equal(value, "b c#");
        assert_false(settings_find(text, "empty", value, sizeof(value)));
        assert_false(settings_find(text, "long", value, sizeof(value)));
        assert_false(settings_find(NULL, "user", value, sizeof(value)));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_portal_has_one_spelling),
                cmocka_unit_test(a_name_is_no_path_and_no_option),
                cmocka_unit_test(the_pause_depends_on_the_last_result),
                cmocka_unit_test(causes_are_grouped_and_a_refusal_counts_most),
                cmocka_unit_test(the_last_setting_applies),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
