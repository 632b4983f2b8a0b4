/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parameters of a command follow from its route, and its row agrees with that route. */
#include "cli/api-route.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "wire/command-name.h"

#define MOVE_PATH CLI_NODE "/storage/{storage}/content/{volume}/move"

static void paths_find_their_routes(void **state)
{
        (void) state;
        assert_string_equal(api_route_find("GET", CLI_NODE "/scan/nfs")->path, "/nodes/{node}/scan/{kind}");
        assert_string_equal(api_route_find("GET", "/cluster/resources?type=node")->path, "/cluster/resources");
        assert_string_equal(api_route_find("GET", CLI_NODE "/moves")->path, "/nodes/{node}/moves");
        assert_null(api_route_find("PUT", CLI_NODE "/moves"));
        assert_null(api_route_find("GET", CLI_NODE "/moves/more"));
        assert_null(api_route_find("GET", "/versio"));
}

static void a_bare_row_offers_what_its_route_takes(void **state)
{
        static const Verb verb = { "bare", .method = "POST", .path = MOVE_PATH };

        (void) state;
        for (const Param *declared = api_route_find("POST", MOVE_PATH)->params; declared->name; declared++)
                assert_string_equal(verb_find_param(&verb, declared->name)->text, declared->text);
        assert_int_equal(verb_find_param(&verb, "delete")->type, PARAM_BOOLEAN);
        assert_int_equal(verb_find_param(&verb, "with")->type, PARAM_LIST);
        assert_int_equal(verb_find_param(&verb, "target-storage")->flags, PARAM_REQUIRED);
        assert_string_equal(verb_find_param(&verb, "target-storage")->complete, "storage");
        assert_string_equal(verb_find_param(&verb, "format")->complete, "raw qcow2 vmdk");
        assert_int_equal(verb_find_param(&verb, "node")->flags, PARAM_LOCAL);
        assert_null(verb_find_param(&verb, "volume"));
}

static void a_row_changes_only_what_it_names(void **state)
{
        static const Param changes[] = {
                { "bwlimit", PARAM_KIB },
                { "target-storage", .flags = PARAM_OPTIONAL },
                { "quiet", .flags = PARAM_LOCAL, .text = "Print nothing." },
                { 0 },
        };
        static const Verb verb = { "changed",
                                   .arguments = "volume [format]",
                                   .omits = "verify, node",
                                   .params = changes,
                                   .method = "POST",
                                   .path = MOVE_PATH };
        const Param *params = verb_get_params(&verb);

        (void) state;
        assert_string_equal(params[0].name, "volume");
        assert_int_equal(params[0].flags, PARAM_POSITIONAL);
        assert_string_equal(params[0].complete, "volume");
        assert_string_equal(params[1].name, "format");
        assert_int_equal(params[1].flags, PARAM_POSITIONAL | PARAM_OPTIONAL);
        assert_null(param_find(params + 2, "format"));
        assert_null(param_find(params, "verify"));
        assert_null(param_find(params, "node"));
        assert_int_equal(param_find(params, "target-storage")->flags, 0);
        assert_int_equal(param_find(params, "bwlimit")->type, PARAM_KIB);
        assert_non_null(strstr(param_find(params, "bwlimit")->text, "100M"));
        assert_int_equal(param_find(params, "quiet")->type, PARAM_STRING);
}

static void check_omitted_names(const Verb *v, const ApiRoute *route)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        assert_true(strlist_split(&names, v->omits ?: "", ", ") >= 0);
        VEC_EACH (name, &names)
                if (!param_find(route->params, *name) && !str_eq(*name, "node"))
                        fail_msg("%s omits '%s', which its route lacks", v->name, *name);
}

/* A parameter that the route declares has no second description with the same words. */
static void check_no_copies(const Verb *v, const ApiRoute *route)
{
        for (const Param *own = v->params; own && own->name; own++) {
                const Param *declared = param_find(route->params, own->name);

                if (declared && own->text && str_eq(own->text, declared->text))
                        fail_msg("%s repeats the description of '%s'", v->name, own->name);
        }
}

static void check_row(const Verb *v)
{
        const ApiRoute *route = v->path ? api_route_find(v->method, v->path) : NULL;

        PARAM_EACH (p, v)
                if (!p->text && !(p->flags & PARAM_PROPERTY))
                        fail_msg("%s names '%s', which neither its route nor its row describes", v->name, p->name);
        if (v->path && !route)
                fail_msg("%s: no route answers %s %s", v->name, v->method, v->path);
        if (!route)
                return;
        check_omitted_names(v, route);
        check_no_copies(v, route);
}

static void rows_agree_with_their_routes(void **state)
{
        static const char *const programs[] = { "pvecm", "pveum", "ha-manager", "pvesm" };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(programs); i++) {
                program_invocation_short_name = (char *) programs[i];
                VERB_EACH (v)
                        check_row(v);
        }
}

static void each_first_word_has_one_place_in_the_overview(void **state)
{
        (void) state;
        VERB_EACH (v) {
                AUTO(freep) char *word = xstrndup(v->name, strcspn(v->name, " "));
                int places = 0;

                VERB_EACH (other)
                        if (str_eq(other->name, word) || verb_is_in_group(other->name, word))
                                places += !!other->subject + !!other->group_text;
                if (places != 1)
                        fail_msg("'%s': set .subject or .group_text in one row, not in %d", word, places);
        }
}

static void the_daemon_knows_each_first_word(void **state)
{
        (void) state;
        VERB_EACH (v) {
                AUTO(freep) char *word = xasprintf(" %.*s ", (int) strcspn(v->name, " "), v->name);

                assert_non_null(strstr(command_words, word));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(paths_find_their_routes),
                cmocka_unit_test(a_bare_row_offers_what_its_route_takes),
                cmocka_unit_test(a_row_changes_only_what_it_names),
                cmocka_unit_test(rows_agree_with_their_routes),
                cmocka_unit_test(each_first_word_has_one_place_in_the_overview),
                cmocka_unit_test(the_daemon_knows_each_first_word),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
