/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm lun-copy list, show and restore. */
#include <string.h>
#include <time.h>

#include "cli/output.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

#define COPIES NODE "/lun-copies"

static const char *join_names(json_object *names, char buf[OUTPUT_CELL_SIZE])
{
        buf[0] = '\0';
        JSON_EACH (name, names)
                (void) snprintf(buf + strlen(buf), OUTPUT_CELL_SIZE - strlen(buf), "%s%s", buf[0] ? "," : "",
                                json_object_get_string(name));
        return buf[0] ? buf : "-";
}

static const char *format_time(json_object *row, const char *key, char buf[OUTPUT_CELL_SIZE])
{
        const time_t time = (time_t) json_get_int(row, key, 0);
        struct tm tm;

        if (time <= 0 || !localtime_r(&time, &tm) || strftime(buf, OUTPUT_CELL_SIZE, "%Y-%m-%d %H:%M", &tm) == 0)
                return "-";
        return buf;
}

static const char *format_flag(json_object *row, const char *key)
{
        if (!json_get(row, key))
                return "-";
        return json_get_bool(row, key, false) ? "yes" : "no";
}

static void print_reasons(json_object *rows)
{
        JSON_EACH (row, rows) {
                if (!json_get_string(row, "reason"))
                        continue;
                output_text(stdout, json_get_string(row, "reason"));
                (void) putchar('\n');
        }
}

static const char *cell_storages(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return join_names(json_get(row, "storages"), buf);
}

static const char *cell_complete(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        if (json_get_bool(row, "complete", true))
                return format_flag(row, "complete");
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "1 of %d LUNs", (int) json_get_int(row, "pvs", 0));
        return buf;
}

static const char *cell_changed(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_time(row, "time", buf);
}

static void show_copies(Cli *c, json_object *rows)
{
        static const Column columns[] = {
                { .title = "WWID", .key = "wwid", .fits_title = true },
                { .title = "Copy of", .cell = cell_storages, .fits_title = true },
                { .title = "Complete", .cell = cell_complete, .fits_title = true },
                { .title = "Last change of the group", .cell = cell_changed },
        };

        (void) c;
        if (json_count_rows(rows) > 0)
                output_array(columns, sizeof(columns) / sizeof(columns[0]), rows);
        print_reasons(rows);
}

static const char *cell_snapshots(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return join_names(json_get(row, "snapshots"), buf);
}

static const char *cell_created(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_time(row, "ctime", buf);
}

static const char *cell_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get(row, "reason") ? "refused" : "ok";
}

static const char *cell_exists(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return format_flag(row, "exists");
}

static void show_copy(Cli *c, json_object *copy)
{
        static const Column columns[] = {
                { .title = "Volume", .key = "volume", .fits_title = true },
                { .title = "Size", .key = "size", .is_bytes = true, .fits_title = true, .is_right = true },
                { .title = "Created", .cell = cell_created, .fits_title = true },
                { .title = "Snapshots", .cell = cell_snapshots, .fits_title = true },
                { .title = "State", .cell = cell_state, .fits_title = true },
                { .title = "Exists now", .cell = cell_exists },
        };

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), json_get(copy, "volumes"));
        print_reasons(json_get(copy, "volumes"));
}

static void show_plan(Cli *c, json_object *plan)
{
        static const Column columns[] = {
                { .title = "Volume", .key = "volume", .fits_title = true },
                { .title = "Storage", .key = "storage", .fits_title = true },
                { .title = "Format", .key = "format", .fits_title = true },
                { .title = "Needs", .key = "needed", .is_bytes = true, .fits_title = true, .is_right = true },
                { .title = "Replaces", .key = "replaces" },
        };

        if (args_get_bool(&c->args, "dry-run"))
                output_array(columns, sizeof(columns) / sizeof(columns[0]), json_get(plan, "volumes"));
}

static int run_restore(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r;

        if (!args_get_bool(&c->args, "dry-run"))
                return run_task(c);
        r = cli_call_verb(c, &a);
        if (r != 0)
                return r;
        run_print_warnings(a.data);
        return cli_show(c, a.data);
}

static const Param size_params[] = { P_HUMAN, P_END };

static const Verb lun_copy_verbs[] = {
        { .name = "lun-copy list",
          .text = "List the node's LUNs that have a copy of a storage's volume group, such as an array's snapshot.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = COPIES,
          .show = show_copies,
          .empty = "This node sees no copy of a storage's LUN. Map one to it, and run `pvesm lun scan`.",
          .subject = SUBJECT_BACKUPS },
        { .name = "lun-copy show",
          .text = "List the volumes on a copy.",
          .arguments = "luns",
          .params = size_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = COPIES "/{luns}",
          .show = show_copy },
        { .name = "lun-copy restore",
          .text = "Restore volumes, or a guest's disks, from a copy into new volumes. Nothing is overwritten, and the "
                  "copy is only read.",
          .arguments = "luns",
          .params = size_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = COPIES "/{luns}/restore",
          .show = show_plan,
          .run = run_restore },
        { 0 },
};

const CommandTable lun_copy_commands[] = { { PROGRAM_PVESM, lun_copy_verbs }, { 0 } };
