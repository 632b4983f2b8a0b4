/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the HA scenarios, and checks that the scenario runner reports a failure when it should. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <glob.h>

#include "base/macro.h"
#include "base/str.h"
#include "tests/ha/play.h"

static void all_scenarios_end_as_they_must(void **state)
{
        char why[512];
        glob_t g;

        (void) state;
        assert_int_equal(glob("tests/ha/scenarios/*.json", 0, NULL, &g), 0);
        for (size_t i = 0; i < g.gl_pathc; i++)
                if (play_file(g.gl_pathv[i], false, why, sizeof(why)) != 0)
                        fail_msg("%s: %s", g.gl_pathv[i], why);
        globfree(&g);
}

static void use_decides_what_is_compared(void **state)
{
        static const struct {
                const char *use, *event, *expect;
                int result;
        } cases[] = {
                { "exact", "power-on", "'fenced':[],'resources':{'r':{'node':'a','state':'started','running':true}}",
                  0 },
                { "exact", "power-on", "'fenced':['a']", 1 },
                { "placement", "power-on", "'fenced':['a']", 0 },
                { "placement", "power-on", "'resources':{'r':{'node':'b'}}", 1 },
                { "placement", "power-on", "'resources':{'r':{'state':'stopped'}}", 1 },
                { "placement", "power-on", "'resources':{'r':{'running':false}}", 1 },
                { "placement", "power-on", "'resources':{'other':{}}", 1 },
                { "invariants", "power-on", "'resources':{'r':{'node':'b'}}", 0 },
                { "invariants", "explode", "", -1 },
                { "roughly", "power-on", "", -1 },
                { "exact", "power-on", "}", -1 },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                char text[512], why[512];

                (void) snprintf(text, sizeof(text),
                                "{'use':'%s','nodes':{'a':{}},'resources':{'r':{'node':'a'}},"
                                "'steps':[{'events':[{'do':'%s','node':'a'}]}],'expect':{%s}}",
                                cases[i].use, cases[i].event, cases[i].expect);
                for (char *c = strchr(text, '\''); c; c = strchr(c, '\''))
                        *c = '"';
                assert_int_equal(play_text(text, strlen(text), false, why, sizeof(why)), cases[i].result);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(all_scenarios_end_as_they_must),
                cmocka_unit_test(use_decides_what_is_compared),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
