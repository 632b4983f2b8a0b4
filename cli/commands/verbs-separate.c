/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that separate a node from the cluster. */
#include <unistd.h>

#include "cli/follow.h"
#include "cli/run.h"
#include "cli/commands/show-separate.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

static int run_plan(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = run_take_secrets(c);

        if (r == 0)
                r = cli_call_verb(c, &a);
        if (r == 0)
                r = cli_show(c, a.data);
        return r == 0 && json_count_rows(json_get(a.data, "blockers")) > 0 ? CLI_FOUND : r;
}

static int get_status(Cli *c, bool is_quiet, Answer *ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        const char *node = args_get(&c->args, "member");
        Request rq = { .method = "GET" };

        strbuf_adds(&path, node ? "/cluster/separate/" : "/cluster/separate");
        client_add_encoded(&path, node ? node : "", "");
        if (strbuf_error(&path) < 0)
                return cli_oom();
        rq.path = path.data;
        return is_quiet ? cli_try_call(c, &rq, ret, &err) : cli_request(c, &rq, ret);
}

static int run_status(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = get_status(c, false, &a);

        return r != 0 ? r : cli_show(c, a.data);
}

/*
 * Runs a separation step that tests storage access, and prints the test results. They are also printed if the task
 * fails, because the user needs them most in that case.
 */
static int run_proof(Cli *c)
{
        AUTO(answer_deinit) Answer task = ANSWER_INIT, status = ANSWER_INIT;
        int r = run_take_secrets(c);

        if (r != 0)
                return r;
        r = cli_call_verb(c, &task);
        if (r != 0)
                return r;
        r = follow_answer(c, task.data, follow_log_file(c), NULL);
        if (get_status(c, true, &status) == 0 && json_object_equal(json_get(status.data, "upid"), task.data))
                (void) cli_show(c, status.data);
        return r;
}

static int run_confirmed(Cli *c, const char *reason, const char *warning)
{
        char name[256];

        if (args_get(&c->args, "confirm"))
                return run_task(c);
        if (!isatty(STDIN_FILENO))
                return cli_param_error(c, "confirm", "%s: repeat its name with --confirm", reason);
        (void) fprintf(stderr, "%s. Type its name to continue: ", warning);
        if (!fgets(name, sizeof(name), stdin))
                return cli_error("nothing was changed");
        name[strcspn(name, "\n")] = '\0';
        return args_set(&c->args, "confirm", name, NULL) < 0 ? cli_oom() : run_task(c);
}

static int run_isolate(Cli *c)
{
        return run_confirmed(c, "isolating a node can't be undone", "The node leaves the cluster for good");
}

static int run_release(Cli *c)
{
        return run_confirmed(c, "the node can write to the LUNs again unless they are unmapped from it",
                             "The node can write to the LUNs again unless they are unmapped from it");
}

static const Param target_params[] = {
        { .name = "member", .text = "The node that leaves." },
        { .name = "keyring", .type = PARAM_FILE, .text = "With --type rbd: the keyring file." },
        P_BWLIMIT,
        P_END,
};

static const Param separate_move_params[] = {
        { .name = "member", .text = "The node that leaves." },
        P_BWLIMIT,
        P_END,
};

static const Param member_params[] = {
        { .name = "member", .text = "The node that leaves." },
        P_END,
};

static const Param confirm_params[] = {
        { .name = "member", .text = "The node that leaves." },
        { .name = "confirm",
          .flags = PARAM_OPTIONAL,
          .text = "The node's name again, instead of typing it when asked." },
        P_END,
};

static const Param separate_status_params[] = {
        { .name = "member", .complete = "node", .text = "The node; default: list all separations." },
        P_END,
};

#define COMMAND(word) .name = "separate " word, .method = "POST", .path = "/cluster/separate/{member}/" word

static const Verb separate_verbs[] = {
        { COMMAND("plan"),
          .text = "Show what separating a node would do. Changes nothing; exits with 1 if there are blockers.",
          .arguments = "member", .omits = "content", .params = target_params, .flags = VERB_EXACT | VERB_OPEN,
          .show = show_separate_plan, .run = run_plan, .subject = SUBJECT_NODES },
        { COMMAND("prepare"), .text = "Create the node's own storage. Proves that nothing else reaches it.",
          .arguments = "member", .omits = "content", .params = target_params, .flags = VERB_EXACT | VERB_OPEN,
          .show = show_separate_proof, .run = run_proof },
        { COMMAND("move"), .text = "Move its guests' volumes to that storage. The guests keep running.",
          .arguments = "member", .params = separate_move_params, .flags = VERB_EXACT, .run = run_task },
        { COMMAND("detach"), .text = "Take all shared storages away from the node.", .arguments = "member",
          .params = member_params, .flags = VERB_EXACT, .run = run_task },
        { COMMAND("verify"), .text = "Try every storage from both sides. Fails if one side can write to the other's.",
          .arguments = "member", .params = member_params, .flags = VERB_EXACT, .show = show_separate_proof,
          .run = run_proof },
        { COMMAND("isolate"), .text = "Take the node out of the cluster, for good. Run it on a node that stays.",
          .arguments = "member", .params = confirm_params, .flags = VERB_EXACT, .run = run_isolate },
        { COMMAND("release"),
          .text = "End the reservations of the LUNs, once they are unmapped from the node that has left.",
          .arguments = "member", .params = confirm_params, .flags = VERB_EXACT, .run = run_release },
        { COMMAND("abort"), .text = "Undo a separation. Works until isolate has told the node to leave.",
          .arguments = "member", .params = separate_move_params, .flags = VERB_EXACT, .run = run_task },
        { .name = "separate status",
          .text = "Show the steps of a separation, and the next command.",
          .arguments = "[member]",
          .params = separate_status_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/separate",
          .show = show_separate_status,
          .run = run_status },
        { 0 },
};

const CommandTable separate_commands[] = { { PROGRAM_PVESM, separate_verbs }, { 0 } };
