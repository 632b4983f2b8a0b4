/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fencing of nodes. */
#include <unistd.h>

#include "cli/output.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"
#include "wire/json.h"

static const char *watchdog_cell(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_int(row, "watchdog", 0) ? "armed" : "off";
}

static const char *fenced_cell(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_int(row, "fenced", 0) ? json_get_string(row, "method") : "NOT FENCED";
}

static void show_storages(json_object *node)
{
        static const Column columns[] = {
                { "Storage", "storage", .extra = 1, .fits_title = true },
                { "Fenced by", .cell = fenced_cell, .extra = 1, .fits_title = true },
                { "Proof", "proof" },
        };
        AUTO(freep) json_object **rows = NULL;
        char buf[OUTPUT_CELL_SIZE];
        size_t n = 0;

        if (output_rows(json_get(node, "storages"), &rows, &n) < 0 || n == 0)
                return;
        (void) fputs("\nNode ", stdout);
        output_text(stdout, output_scalar(json_get(node, "node"), buf));
        (void) puts(":");
        (void) output_table(stdout, columns, sizeof(columns) / sizeof(columns[0]), rows, n, false);
}

static void show_fencing(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { "Node", "node", .extra = 1, .fits_title = true },
                { "State", "state", .extra = 1, .fits_title = true },
                { "Watchdog", .cell = watchdog_cell, .extra = 1, .fits_title = true },
                { "Addresses", "addresses" },
        };
        const char *error = json_get_string(data, "error");
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        (void) c;
        (void) printf("Fencing: %s\n", str_eq(json_get_string(data, "mode"), "auto") ? "auto" : "manual");
        if (error) {
                output_text(stdout, error);
                (void) putchar('\n');
        }
        if (output_rows(json_get(data, "nodes"), &rows, &n) < 0)
                return;
        (void) output_table(stdout, columns, sizeof(columns) / sizeof(columns[0]), rows, n, false);
        for (size_t i = 0; i < n; i++)
                show_storages(rows[i]);
}

/* A job in the background has the terminal, too, but would be stopped by reading it. */
static bool has_listener(void)
{
        pid_t foreground = tcgetpgrp(STDIN_FILENO);

        return isatty(STDIN_FILENO) && (foreground <= 0 || foreground == getpgrp());
}

static bool is_other_online_node(json_object *rows, const char *node)
{
        json_object *row;

        for (size_t i = 0; (row = json_get_row(rows, i)); i++)
                if (str_eq(json_get_string(row, "type"), "node") && str_eq(json_get_string(row, "name"), node))
                        return json_get_int(row, "online", 0) == 1 && json_get_int(row, "local", 0) == 0;
        return false;
}

static int run_fence(Cli *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        const char *node = args_get(&c->args, "member");
        char word[256] = "";
        bool is_known;

        if (args_get_bool(&c->args, "yes") || !has_listener())
                return run_task(c);
        is_known = cli_try_call(c, &(Request) { .method = "GET", .path = "/cluster/status" }, &a, &err) == 0 &&
                   json_count_rows(a.data) > 0;
        if (is_known && !is_other_online_node(a.data, node))
                return run_task(c);
        (void) fputs("Node ", stderr);
        output_text(stderr, node);
        (void) fprintf(stderr,
                       " %s online. Its guests will get I/O errors, and it will need a reboot. Fence it? [y/N] ",
                       is_known ? "is" : "may be");
        if (fgets(word, sizeof(word), stdin))
                word[strcspn(word, "\n")] = '\0';
        if (strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0 || str_eq(word, node))
                return run_task(c);
        return cli_error("nothing was changed");
}

#define P_MEMBER { .name = "member", .flags = POS, .complete = "node", .text = "Name of the node." }

static const Param fence_params[] = {
        P_MEMBER,
        { .name = "yes",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "On a terminal: don't ask if the node is online." },
        P_END,
};

static const Param unfence_params[] = {
        P_MEMBER,
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .text = "Also if it has not reported a reboot. Make sure that it is powered off." },
        { .name = "dead-node",
          .type = PARAM_LIST,
          .complete = "node",
          .text = "With --force, on the fenced node itself: all unfenced nodes. Make sure that they are powered off." },
        P_END,
};

const Verb fence_verbs[] = {
        { .name = "fence",
          .text = "Cut a node off all shared storages. Its volumes can then be taken over at once with activate "
                  "--force. "
                  "Fails unless every storage proves it.",
          .params = fence_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/fence/{member}",
          .run = run_fence },
        { .name = "fencing list",
          .text = "Show which nodes are fenced, with the proofs.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/fence",
          .show = show_fencing },
        { .name = "unfence",
          .text = "Let a fenced node use the shared storages again. Reboot it first.",
          .params = unfence_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/fence/{member}",
          .run = run_task },
        { 0 },
};
