/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the problems that `pvesm doctor` has found as text. */
#include <stdlib.h>
#include <string.h>

#include "base/macro.h"
#include "cli/commands/show-cluster.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define GUESTS_SHOWN 20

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

/* --- human-readable output, which groups the findings into one paragraph for each cause */

static bool has_same(json_object *a, json_object *b, const char *key)
{
        return str_eq(json_get_string(a, key) ?: "", json_get_string(b, key) ?: "");
}

/* Returns whether two findings describe one problem, which several nodes may report. */
static bool is_same(json_object *a, json_object *b)
{
        return has_same(a, b, "summary") && has_same(a, b, "object") && has_same(a, b, "severity") &&
               has_same(a, b, "action") && has_same(a, b, "member");
}

static bool is_repeated(json_object *rows, json_object *finding)
{
        JSON_EACH (row, rows)
                if (is_same(row, finding))
                        return row != finding;
        return false;
}

static bool has_code(json_object *row, const char *code)
{
        return str_eq(json_get_string(row, "code"), code);
}

static bool follows_from(json_object *finding, json_object *row)
{
        bool is_silent = has_code(row, "NODE_UNREACHABLE"), is_stuck = has_code(row, "CLUSTER_DIRECTORY_READ_ONLY");

        if (has_code(finding, "HA_NODE_SILENT"))
                return (is_silent || is_stuck) &&
                       str_eq(json_get_string(row, "node"), json_get_string(finding, "member"));
        if (!has_same(row, finding, "node"))
                return false;
        if (has_code(finding, "IDENTITY_DIFFERS"))
                return is_silent || ((has_code(row, "INACTIVE") || has_code(row, "UNRESPONSIVE")) &&
                                     has_same(row, finding, "object"));
        return is_stuck && has_code(finding, "CHECK_FAILED") && !json_get(finding, "object");
}

/*
 * Returns the finding that is the cause of `finding`. All findings about an offline node are caused by its
 * NODE_OFFLINE. Most other findings are their own cause.
 */
static json_object *find_cause(json_object *rows, json_object *finding)
{
        const char *node = json_get_string(finding, has_code(finding, "NODE_UNREACHABLE") ? "node" : "member");

        JSON_EACH (row, rows)
                if (node && has_code(row, "NODE_OFFLINE") && str_eq(json_get_string(row, "member"), node))
                        return row;
        JSON_EACH (row, rows)
                if (follows_from(finding, row))
                        return row;
        return finding;
}

/*
 * Collects the guests that a finding affects. For a storage, each node reports its own guests, so the lists are joined.
 * For an offline node, all nodes report the same guests.
 */
static json_object *list_guests(json_object *rows, json_object *finding)
{
        json_object *guests = json_array();

        JSON_EACH (row, rows)
                if (json_get(finding, "member") ? row == finding : is_same(row, finding))
                        JSON_EACH (guest, json_get(row, "affects"))
                                /* If memory is short, the problem is shown without this guest. */
                                json_array_append(guests, json_object_get(guest));
        return guests;
}

static const char *get_guest_label(json_object *guest)
{
        const char *label = json_get_string(guest, "name");

        if (!label)
                label = json_get_string(guest, "guest");
        if (!label)
                label = json_object_get_string(json_get(guest, "vmid"));
        return label ?: "?";
}

static void add_guests(StrBuf *b, json_object *guests, const char *fate, const char *label)
{
        size_t n = 0;

        JSON_EACH (guest, guests) {
                if (!str_eq(json_get_string(guest, "fate") ?: "", fate) || n++ >= GUESTS_SHOWN)
                        continue;
                strbuf_addf(b, "%s%s", n == 1 ? label : ", ", get_guest_label(guest));
        }
        if (n > GUESTS_SHOWN)
                strbuf_addf(b, " and %zu more", n - GUESTS_SHOWN);
        if (n > 0)
                strbuf_addc(b, '\n');
}

static void add_finding(StrBuf *b, json_object *rows, json_object *row, const char *indent)
{
        const char *object = json_get_string(row, "object"), *action = json_get_string(row, "action");
        AUTO_JSON *guests = *indent ? NULL : list_guests(rows, row);
        size_t n = 0;

        strbuf_addf(b, "%s%s %s%s%s", indent, json_get_string(row, "severity"), json_get_string(row, "code") ?: "",
                    object ? " " : "", object ?: "");
        JSON_EACH (other, rows)
                if (!json_get(row, "member") && json_get_string(other, "node") && is_same(other, row))
                        strbuf_addf(b, "%s%s", other == row ? " on " : ", ", json_get_string(other, "node"));
        strbuf_addf(b, ": %s\n", json_get_string(row, "summary") ?: "");
        add_guests(b, guests, "", "  Affects: ");
        add_guests(b, guests, "restarted", "  Restarted: ");
        add_guests(b, guests, "waiting", "  Waiting for a restart: ");
        add_guests(b, guests, "stranded", "  Not restarted: ");
        if (action)
                strbuf_addf(b, "%s  What to do: %s\n", indent, action);
        JSON_EACH (guest, guests)
                if (json_get_string(guest, "action") && n++ < GUESTS_SHOWN)
                        strbuf_addf(b, "%s    %s\n", n == 1 ? "  Then, to start a guest on this node:\n" : "",
                                    json_get_string(guest, "action"));
}

static bool is_consequence(json_object *rows, json_object *row, json_object *cause)
{
        return row != cause && finding_is_problem(row) && json_get(row, "member") && find_cause(rows, row) == cause;
}

static void show_cause(json_object *rows, json_object *cause)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        add_finding(&b, rows, cause, "");
        JSON_EACH (row, has_code(cause, "NODE_OFFLINE") ? rows : NULL)
                if (is_consequence(rows, row, cause) && !is_repeated(rows, row))
                        add_finding(&b, rows, row, "  ");
        strbuf_addc(&b, '\n');
        output_text(stdout, b.data ?: "");
}

size_t show_causes(json_object *rows)
{
        size_t n_causes = 0;

        JSON_EACH (row, rows)
                if (!finding_is_problem(row) && !str_eq(json_get_string(row, "severity"), "ok") &&
                    !is_repeated(rows, row))
                        show_cause(rows, row);
        JSON_EACH (row, rows)
                if (finding_is_problem(row) && find_cause(rows, row) == row && !is_repeated(rows, row)) {
                        show_cause(rows, row);
                        n_causes++;
                }
        return n_causes;
}

static void show_briefly(json_object *rows)
{
        const size_t n = json_count_rows(rows), n_causes = show_causes(rows);

        if (n_causes > 0)
                (void) printf("%zu problem%s\n", n_causes, n_causes == 1 ? "" : "s");
        else
                (void) printf("No problems in %zu check%s.\n", n, n == 1 ? "" : "s");
}

/* --- the output callbacks that the commands use */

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

        if (output_is_for_people() && !args_get_bool(&c->args, "full")) {
                show_briefly(data);
                return;
        }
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
