/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm lun test, which tests an array on an empty LUN, and pvesm lun-test, which manages the results. */
#include "cli/cli.h"
#include "cli/commands/show-lun-test.h"
#include "cli/follow.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

/* --continue and --abort act on a test that has begun, so they have routes of their own. */
static int call_begun_test(Cli *c, bool is_abort, Answer *ret)
{
        static const char *const only_at_start[] = { "confirm", "nodes", "hold" };
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        if (is_abort && args_get_bool(&c->args, "continue"))
                return cli_param_error(c, "abort", "use either --continue or --abort");
        for (size_t i = 0; i < sizeof(only_at_start) / sizeof(only_at_start[0]); i++)
                if (args_get(&c->args, only_at_start[i]))
                        return cli_param_error(c, only_at_start[i], "this is for a new test: leave it out with --%s",
                                               is_abort ? "abort" : "continue");
        strbuf_adds(&path, "/cluster/lun-tests/");
        client_add_encoded(&path, args_get(&c->args, "wwid"), "");
        strbuf_adds(&path, is_abort ? "/abort" : "");
        return strbuf_error(&path) < 0 ? cli_oom() : cli_call(c, "POST", path.data, NULL, ret);
}

static bool is_failure(json_object *result)
{
        const char *verdict = json_get_string(result, "verdict");

        return str_eq(verdict, "cannot-fence") || str_eq(verdict, "unsafe");
}

/* Whether the test has failed, or has left an earlier failure in force. */
static bool has_failure(json_object *outcome)
{
        JSON_EACH (earlier, json_get(outcome, "remaining"))
                if (is_failure(earlier))
                        return true;
        return is_failure(json_get(outcome, "result"));
}

static int run_lun_test(Cli *c)
{
        const bool is_abort = args_get_bool(&c->args, "abort");
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *outcome = NULL;
        int r = is_abort || args_get_bool(&c->args, "continue") ? call_begun_test(c, is_abort, &a)
                                                                : cli_call_verb(c, &a);

        if (r == CLI_OK)
                r = follow_answer(c, a.data, follow_log_file(c), &outcome);
        if (r == CLI_OK)
                r = cli_show(c, outcome);
        if (r == CLI_OK && has_failure(outcome))
                return CLI_FOUND;
        return r;
}

static const Param lun_test_params[] = {
        { .name = "continue", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Continue a held test." },
        { .name = "abort",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "End a test without a result, and clean the LUN." },
        P_END,
};

static const Verb lun_test_verbs[] = {
        { .name = "lun test",
          .text = "Test on an empty LUN whether its array can fence a node. The test removes each node's key in turn, "
                  "on that LUN only, and leaves the LUN empty. It exits with 1 if the array can't fence or is unsafe.",
          .arguments = "wwid",
          .params = lun_test_params,
          .flags = VERB_EXACT | VERB_DATA,
          .method = "POST",
          .path = "/cluster/lun-tests",
          .show = show_lun_test_outcome,
          .run = run_lun_test },
        { .name = "lun-test list",
          .text = "List the results of `lun test`.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/lun-tests",
          .show = show_lun_tests,
          .empty = "No array was tested.",
          .subject = SUBJECT_NODES },
        { .name = "lun-test show",
          .text = "Show the test result that applies to a LUN.",
          .arguments = "wwid",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/lun-tests/{wwid}",
          .show = show_lun_test },
        { .name = "lun-test acknowledge",
          .text = "End the warning about the weaknesses that a LUN's test has found.",
          .arguments = "wwid",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/lun-tests/{wwid}/acknowledge" },
        { .name = "lun-test remove",
          .text = "Remove the result of a LUN's test. Its verdict then no longer applies to the array.",
          .arguments = "wwid",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/lun-tests/{wwid}" },
        { 0 },
};

const CommandTable lun_test_commands[] = { { PROGRAM_PVESM, lun_test_verbs }, { 0 } };
