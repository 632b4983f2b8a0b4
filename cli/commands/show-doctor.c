/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The doctor's findings as text. */
#include <stdlib.h>
#include <string.h>

#include "base/macro.h"
#include "cli/commands/show-cluster.h"
#include "wire/json-rows.h"

static const char *cell_object(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *s = json_get_string(row, "object");

        (void) buf;
        return s ? s : "-";
}

static const char *cell_finding(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *s = json_get_string(row, "summary");

        (void) buf;
        return s ? s : "";
}

bool finding_is_problem(json_object *row)
{
        const char *severity = json_get_string(row, "severity");

        return severity && (strcmp(severity, "warning") == 0 || strcmp(severity, "error") == 0);
}

/* If there is no problem, prints only the rows that say more than "ok", and returns true. */
static bool show_if_well(const Column *columns, size_t n_columns, json_object *data)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0, n_notes = 0;

        if (output_rows(data, &rows, &n) < 0)
                return false;
        for (size_t i = 0; i < n; i++) {
                if (finding_is_problem(rows[i]))
                        return false;
                if (!str_eq(json_get_string(rows[i], "severity"), "ok"))
                        rows[n_notes++] = rows[i];
        }
        if (n_notes > 0 && output_table(stdout, columns, n_columns, rows, n_notes, false) >= 0)
                (void) putchar('\n');
        (void) printf("No problems in %zu check%s.\n", n, n == 1 ? "" : "s");
        return true;
}

void show_doctor(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "Check", .key = "check", .fits_title = true },
                { .title = "Result", .key = "severity", .fits_title = true },
                { .title = "Code", .key = "code", .fits_title = true },
                { .title = "Object", .cell = cell_object, .fits_title = true },
                { .title = "Finding", .cell = cell_finding },
        };
        size_t n = json_object_is_type(data, json_type_array) ? json_object_array_length(data) : 0, n_problems = 0;

        if (output_is_for_people() && !args_get_bool(&c->args, "full") &&
            show_if_well(columns, ELEMENTSOF(columns), data))
                return;
        output_array(columns, ELEMENTSOF(columns), data);
        for (size_t i = 0; i < n; i++) {
                json_object *row = json_object_array_get_idx(data, i);
                const char *action = json_get_string(row, "action"), *object = json_get_string(row, "object");
                AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT;

                if (!finding_is_problem(row))
                        continue;
                n_problems++;
                if (!action)
                        continue;
                strbuf_addf(&line, "%s %s%s%s: %s\n", json_get_string(row, "node"), json_get_string(row, "code"),
                            object ? " " : "", object ? object : "", action);
                if (n_problems == 1)
                        (void) puts("\nWhat to do:");
                output_text(stdout, line.data ? line.data : "");
        }
        (void) printf("\n%zu problem%s\n", n_problems, n_problems == 1 ? "" : "s");
}

void show_upgrade_check(Cli *c, json_object *data)
{
        size_t n = json_object_is_type(data, json_type_array) ? json_object_array_length(data) : 0;
        bool has_problem = false;

        show_doctor(c, data);
        for (size_t i = 0; i < n; i++)
                has_problem |= finding_is_problem(json_object_array_get_idx(data, i));
        (void) puts(has_problem ? "Do not upgrade this node now." : "This node may be upgraded now.");
}
