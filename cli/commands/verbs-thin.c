/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm thin-disk list, and pvesm inflate. */
#include <string.h>

#include "base/alloc.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

static void show_thin_disks(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Guest", .key = "guest", .fits_title = true },
                { .title = "Volume", .key = "volid", .fits_title = true },
                { .title = "Error", .key = "error" },
        };

        (void) c;
        if (json_object_array_length(data) > 0)
                output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static void print_member(const char *label, json_object *o, const char *key)
{
        if (!json_get_string(o, key))
                return;
        (void) fputs(label, stdout);
        output_text(stdout, json_get_string(o, key));
        (void) putchar('\n');
}

static const char *cell_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        if (json_get(row, "reason"))
                return "blocked";
        return json_get_bool(row, "unfinished", false) ? "unfinished" : "ready";
}

static void show_inflation(Cli *c, json_object *plan)
{
        static const Column columns[] = {
                { .title = "Volume", .key = "volid", .fits_title = true },
                { .title = "Snapshots", .key = "snapshots", .fits_title = true, .is_right = true },
                { .title = "Needs", .key = "needs", .is_bytes = true, .fits_title = true, .is_right = true },
                { .title = "State", .cell = cell_state },
        };
        json_object *disks = json_get(plan, "disks");
        char needs[OUTPUT_CELL_SIZE], available[OUTPUT_CELL_SIZE];

        if (!args_get_bool(&c->args, "dry-run"))
                return;
        if (json_count_rows(disks) == 0) {
                (void) puts("There is no thin disk to inflate.");
                return;
        }
        output_array(columns, sizeof(columns) / sizeof(columns[0]), disks);
        progress_format_bytes(needs, sizeof(needs), json_get_uint(plan, "needs", 0));
        progress_format_bytes(available, sizeof(available), json_get_uint(plan, "available", 0));
        (void) printf("needs %s; %s are available\n", needs, available);
        JSON_EACH (disk, disks) {
                print_member("", disk, "reason");
                print_member("  ", disk, "remedy");
        }
        if (!json_get(json_get(plan, "error_objects"), "volume")) /* the reason of a disk is printed above */
                print_member("", plan, "error");
}

/* Makes the argument the parameter `storage` if it is no volume id, which always has a colon. */
static void take_storage_argument(Cli *c)
{
        VEC_EACH (arg, &c->args.list) {
                if (str_eq(arg->name, "volume") && !strchr(arg->value, ':')) {
                        free(arg->name);
                        arg->name = xstrdup("storage");
                }
        }
}

static int run_inflate(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r;

        take_storage_argument(c);
        if (!args_get_bool(&c->args, "dry-run"))
                return run_task(c);
        r = cli_call_verb(c, &a);
        if (r != 0)
                return r;
        run_print_warnings(a.data);
        r = cli_show(c, a.data);
        return r == CLI_OK && json_get(a.data, "error") ? CLI_FOUND : r;
}

static const Param inflate_params[] = {
        { .name = "volume", .text = "A volume id, or a storage's id for all its volumes." },
        { .name = "dry-run",
          .text = "Only show the space that is needed, and the disks that can't be inflated. The exit code is 1 if the "
                  "command would fail." },
        P_HUMAN,
        P_END,
};

static const Verb thin_verbs[] = {
        { .name = "inflate",
          .text = "Turn a thin disk, or all those of a storage, into full-size disks in place. Guests keep running, "
                  "and "
                  "snapshots stay. It is safe to repeat.",
          .arguments = "volume",
          .params = inflate_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = STORAGE "/inflate",
          .show = show_inflation,
          .run = run_inflate,
          .subject = SUBJECT_VOLUMES },
        { .name = "thin-disk list",
          .text = "List the thin disks of a node's guests, which need storaged in order to grow. If a storage does not "
                  "answer, all its qcow2 disks are listed, with the error.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/thin-disks",
          .show = show_thin_disks,
          .empty = "No guest of the node has a thin disk.",
          .subject = SUBJECT_GUESTS },
        { 0 },
};

const CommandTable thin_commands[] = { { PROGRAM_PVESM, thin_verbs }, { 0 } };
