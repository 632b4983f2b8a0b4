/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands for fencing nodes, and for fence devices. */
#include <unistd.h>

#include "cli/commands/run-setup.h"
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
        (void) fputs("Fencing: ", stdout);
        output_text(stdout, json_get_string(data, "mode") ?: "manual");
        (void) putchar('\n');
        if (output_is_for_people())
                (void) output_object(stdout, json_get(data, "options"));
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

/*
 * Returns whether a user can answer on the terminal. A background job has the terminal, too, but reading would stop it.
 */
static bool is_interactive(void)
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

        if (args_get_bool(&c->args, "yes") || !is_interactive())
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

static const char *remark_cell(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *error = json_get_string(row, "error");

        (void) buf;
        if (error)
                return error;
        return json_get_string(row, "comment") ?: "";
}

static void show_devices(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { "Node", "node", .extra = 1, .fits_title = true },
                { "Agent", "agent", .extra = 1, .fits_title = true },
                { "Address", "ip", .extra = 1, .fits_title = true },
                { "Plug", "plug", .extra = 1, .fits_title = true },
                { "Comment", .cell = remark_cell },
        };
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        (void) c;
        if (output_rows(data, &rows, &n) >= 0)
                (void) output_table(stdout, columns, sizeof(columns) / sizeof(columns[0]), rows, n, false);
}

static void show_device(Cli *c, json_object *data)
{
        char buf[OUTPUT_CELL_SIZE];

        (void) c;
        if (!json_object_is_type(data, json_type_object))
                return;
        json_object_object_foreach (data, key, value) {
                output_text(stdout, key);
                (void) fputs(": ", stdout);
                output_text(stdout, output_scalar(value, buf));
                (void) putchar('\n');
        }
}

#define DEVICES "/cluster/ha/fence-devices"

static const Param fence_params[] = {
        { .name = "yes",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "On a terminal: don't ask if the node is online." },
        P_END,
};

static const Param device_params[] = {
        { .name = "community", .type = PARAM_SECRET },
        { .name = "password", .type = PARAM_SECRET },
        P_END,
};

static const Param setup_params[] = {
        { .name = "host", .flags = PARAM_LOCAL, .text = "The server's address for SSH. Default: that of the storage." },
        { .name = "port", .type = PARAM_INTEGER, .flags = PARAM_LOCAL, .text = "Its port for SSH. Default: 22." },
        P_END,
};

static const Param unfence_params[] = { { .name = "dead-node", .type = PARAM_LIST }, P_END };

static const Verb fence_verbs[] = {
        { .name = "fence",
          .text = "Cut a node off all shared storages. Its volumes can then be taken over at once with activate "
                  "--force. "
                  "Fails unless every storage proves it.",
          .arguments = "member",
          .params = fence_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/fence/{member}",
          .run = run_fence,
          .subject = SUBJECT_NODES },
        { .name = "fence-device add",
          .text = "Give a node a fence device, with which HA switches it off when it is lost.",
          .arguments = "member",
          .params = device_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = DEVICES,
          .run = run_add,
          .subject = SUBJECT_NODES },
        { .name = "fence-device list",
          .text = "List the fence devices.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = DEVICES,
          .show = show_devices,
          .empty = "No node has a fence device." },
        { .name = "fence-device remove",
          .text = "Remove a node's fence device.",
          .arguments = "member",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = DEVICES "/{member}" },
        { .name = "fence-device set",
          .text = "Change a node's fence device.",
          .arguments = "member",
          .params = device_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = DEVICES "/{member}",
          .run = run_add },
        { .name = "fence-device show",
          .text = "Show a node's fence device, without its secrets.",
          .arguments = "member",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = DEVICES "/{member}",
          .show = show_device },
        { .name = "fence-device test",
          .text = "Ask a node's fence device whether the power is on. It switches nothing.",
          .arguments = "member",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = DEVICES "/{member}/test",
          .show = show_device },
        { .name = "fencing list",
          .text = "Show which nodes are fenced, with the proofs.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/fence",
          .show = show_fencing,
          .subject = SUBJECT_NODES },
        { .name = "fencing set",
          .text = "Turn automatic fencing on or off, and set its options.",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/fence" },
        { .name = "fencing prepare",
          .text = "Set up fencing on an NFS server. It logs in there as root with ssh, installs the fence script, and "
                  "adds a key that can only run that script. It exits with 1 unless all nodes can fence then.",
          .arguments = "storage",
          .params = setup_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/fence-logins/{storage}",
          .show = show_readiness,
          .run = run_fencing_prepare },
        { .name = "unfence",
          .text = "Let a fenced node use the shared storages again. Reboot it first.",
          .arguments = "member",
          .params = unfence_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/fence/{member}",
          .run = run_task,
          .subject = SUBJECT_NODES },
        { 0 },
};

const CommandTable fencing_commands[] = { { PROGRAM_PVESM, fence_verbs }, { 0 } };
