/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm drain and undrain. */
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

static void print_member(const char *label, json_object *o, const char *key)
{
        if (!json_get_string(o, key))
                return;
        (void) fputs(label, stdout);
        output_text(stdout, json_get_string(o, key));
        (void) putchar('\n');
}

static const char *cell_loses(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%s%s%s%s", json_get(row, "loses_snapshots") ? ", snapshots" : "",
                        json_get(row, "loses_nodes") ? ", nodes" : "",
                        json_get(row, "loses_failover") ? ", failover" : "",
                        json_get(row, "loses_backups") ? ", backups" : "");
        return buf[0] ? buf + strlen(", ") : "-";
}

static void show_plan(Cli *c, json_object *plan)
{
        static const Column columns[] = {
                { .title = "Volid", .key = "volid", .fits_title = true },
                { .title = "Size", .key = "size", .is_bytes = true, .fits_title = true, .is_right = true },
                { .title = "Target", .key = "target", .fits_title = true },
                { .title = "Format", .key = "format", .fits_title = true },
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "Method", .key = "method", .fits_title = true },
                { .title = "Loses", .cell = cell_loses },
        };
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        (void) c;
        for (size_t i = 0; i < json_count_rows(json_get(plan, "blocked")); i++) {
                json_object *item = json_get_row(json_get(plan, "blocked"), i);

                if (json_get(item, "volid"))
                        print_member("can't move ", item, "volid");
                else if (json_get(item, "guest"))
                        print_member("can't move all that is needed by guest ", item, "guest");
                else
                        print_member("can't list the volumes on node ", item, "node");
                print_member("  reason: ", item, "reason");
                print_member("  remedy: ", item, "remedy");
        }
        if (output_rows(json_get(plan, "moves"), &rows, &n) >= 0 && n > 0)
                (void) output_table(stdout, columns, sizeof(columns) / sizeof(columns[0]), rows, n, false);
        for (size_t i = 0; i < json_count_rows(json_get(plan, "old")); i++)
                print_member("has moved and will be deleted: ", json_get_row(json_get(plan, "old"), i), "volid");
        print_member("state: ", plan, "state");
        print_member("task:  ", plan, "upid");
        print_member("error: ", plan, "error");
}

static bool is_idle(json_object *plan)
{
        return str_eq(json_get_string(plan, "state"), "open") && json_count_rows(json_get(plan, "blocked")) == 0 &&
               json_count_rows(json_get(plan, "moves")) == 0 && json_count_rows(json_get(plan, "old")) == 0;
}

/* Returns whether the storage is known to have no volumes on this node. */
static bool has_no_volumes(Cli *c, const char *storage)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        cli_add_node(c, &path);
        strbuf_addf(&path, "/storage/%s/content", storage);
        return strbuf_error(&path) == 0 &&
               cli_try_call(c, &(Request) { .method = "GET", .path = path.data }, &a, &err) >= 0 && a.status == 200 &&
               json_count_rows(a.data) == 0;
}

/* Explains why there is nothing to move, instead of printing an empty plan. */
static int explain_idle(Cli *c)
{
        const char *storage = args_get(&c->args, "storage");

        if (args_get(&c->args, "to"))
                (void) printf("Storage '%s' has no volumes to move. A drain would only disable it.\n", storage);
        else if (has_no_volumes(c, storage))
                (void) printf("Storage '%s' has no volumes on this node. Add --to STORAGE to check all nodes.\n",
                              storage);
        else
                (void) printf("Storage '%s' is not being drained. Add --to STORAGE to see what a drain would move.\n",
                              storage);
        return CLI_OK;
}

static int run_drain(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r;

        if (!args_get_bool(&c->args, "dry-run"))
                return run_task(c);
        r = cli_build_dry_run(c, &path, &params);
        if (r == 0)
                r = cli_call(c, "GET", path.data, &params, &a);
        if (r == 0 && output_is_for_people() && is_idle(a.data))
                return explain_idle(c);
        if (r == 0)
                r = cli_show(c, a.data);
        return r == 0 && json_count_rows(json_get(a.data, "blocked")) > 0 ? CLI_FOUND : r;
}

static const Param drain_params[] = {
        { .name = "to",
          .flags = PARAM_OPTIONAL | PARAM_ALSO_OPTION,
          .text = "Storages that get the volumes, as in --to A B." },
        P_BWLIMIT,
        { .name = "dry-run",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_LOCAL,
          .text = "Only print the plan; without --to, what is left of an unfinished drain. The exit code is 1 if a "
                  "volume can't move." },
        P_HUMAN,
        P_END,
};

static const Verb drain_verbs[] = {
        { .name = "drain",
          .text = "Move all volumes away and disable the storage. Guests keep running.",
          .arguments = "storage [to]",
          .params = drain_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = STORAGE "/drain",
          .show = show_plan,
          .run = run_drain,
          .subject = SUBJECT_MOVING },
        { .name = "undrain",
          .text = "Stop a drain and enable the storage. Volumes do not move back.",
          .arguments = "storage",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = STORAGE "/drain",
          .subject = SUBJECT_MOVING },
        { 0 },
};

const CommandTable drain_commands[] = { { PROGRAM_PVESM, drain_verbs }, { 0 } };
