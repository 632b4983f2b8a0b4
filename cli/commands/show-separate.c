/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/commands/show-separate.h"

#include "cli/progress.h"
#include "wire/json-rows.h"

#define COLUMN(title_, key_) { .title = (title_), .key = (key_), .extra = 1, .fits_title = true }
#define CELL(title_, cell_) { .title = (title_), .cell = (cell_), .extra = 1, .fits_title = true }
#define TABLE(columns, rows) print_table(columns, sizeof(columns) / sizeof((columns)[0]), rows)

static const char *text_of(json_object *o, const char *key)
{
        return json_get(o, key) ? json_object_get_string(json_get(o, key)) : "-";
}

static __attribute__((format(printf, 1, 2))) void print(const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        va_list ap;

        va_start(ap, fmt);
        if (str_vprintf(&text, fmt, ap) >= 0)
                output_text(stdout, text);
        va_end(ap);
}

static void print_table(const Column *columns, size_t n_columns, json_object *array)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(array, &rows, &n) < 0 || n == 0)
                return;
        print("\n");
        (void) output_table(stdout, columns, n_columns, rows, n, false);
}

static const char *bytes_of(json_object *o, const char *key, char buf[OUTPUT_CELL_SIZE])
{
        progress_format_bytes(buf, OUTPUT_CELL_SIZE, json_get_uint(o, key, 0));
        return json_get(o, key) ? buf : "unknown";
}

static const char *cell_size(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return bytes_of(row, "size", buf);
}

static const char *cell_running(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "running", false) ? "running" : "stopped";
}

static const char *cell_action(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%s%s", text_of(row, "action"),
                        json_get_bool(row, "live", false) ? " live" : "");
        return buf;
}

static const char *cell_shared(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        json_object *item;

        for (size_t i = 0; (item = json_get_row(json_get(row, "shared_with"), i)); i++)
                strbuf_addf(&b, "%s%s", i > 0 ? "," : "", json_object_get_string(item));
        return b.data ? str_show(b.data, b.len, buf, OUTPUT_CELL_SIZE) : "-";
}

static const char *cell_undo(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "undoable", false) ? "yes" : "no";
}

static const char *cell_verdict(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        if (!json_get_bool(row, "ok", false))
                return "FAILED";
        return json_get_bool(row, "owner", false) ? "works" : "refused";
}

static const char *cell_found(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return text_of(row, json_get(row, "found") ? "found" : "title");
}

static void print_findings(const char *label, json_object *rows)
{
        json_object *row;

        for (size_t i = 0; (row = json_get_row(rows, i)); i++)
                print("%s%s: %s\n  remedy: %s\n", i == 0 ? "\n" : "", label, text_of(row, "text"),
                      text_of(row, "remedy"));
}

void show_separate_plan(Cli *c, json_object *plan)
{
        static const Column guests[] = { COLUMN("Guest", "id"), COLUMN("Type", "type"), CELL("State", cell_running),
                                         COLUMN("Name", "name") };
        static const Column volumes[] = {
                COLUMN("Volume", "volid"),   COLUMN("Guest", "vmid"),          CELL("Size", cell_size),
                CELL("Action", cell_action), COLUMN("Snapshots", "snapshots"), CELL("Shared with", cell_shared),
                COLUMN("Base", "base")
        };
        static const Column storages[] = { COLUMN("Storage", "storage"), COLUMN("Type", "type"),
                                           CELL("Stays with", cell_shared) };
        static const Column steps[] = { COLUMN("Command", "phase"), COLUMN("Run by", "side"), CELL("Undo", cell_undo),
                                        COLUMN("Step", "title") };
        char bytes[OUTPUT_CELL_SIZE], rate[OUTPUT_CELL_SIZE], avail[OUTPUT_CELL_SIZE];
        json_object *votes = json_get(plan, "votes");

        (void) c;
        print("Separate node %s onto storage %s\n", text_of(plan, "node"), text_of(plan, "storage"));
        if (votes) {
                TABLE(guests, json_get(plan, "guests"));
                TABLE(volumes, json_get(plan, "volumes"));
                TABLE(storages, json_get(plan, "storages"));
                print("\nTo move: %s, about %s s at %s/s. Free on the target: %s\n", bytes_of(plan, "bytes", bytes),
                      text_of(plan, "seconds"), bytes_of(plan, "rate", rate), bytes_of(plan, "avail", avail));
                print("HA entries: %zu. Replication jobs: %zu\n", json_count_rows(json_get(plan, "ha")),
                      json_count_rows(json_get(plan, "replication")));
                print("Votes: %s now, %s afterwards, with a quorum of %s\n", text_of(votes, "before"),
                      text_of(votes, "after"), text_of(votes, "quorum"));
                TABLE(steps, json_get(plan, "steps"));
        }
        print_findings("warning", json_get(plan, "warnings"));
        print_findings("BLOCKER", json_get(plan, "blockers"));
        if (json_count_rows(json_get(plan, "blockers")) == 0)
                print("\nNo blockers. Next: %s separate prepare, with the same arguments\n", verb_program());
}

void show_separate_proof(Cli *c, json_object *status)
{
        static const Column columns[] = { COLUMN("Storage", "storage"), COLUMN("Side", "side"),
                                          COLUMN("Node", "node"),       CELL("Verdict", cell_verdict),
                                          COLUMN("Tried", "tried"),     COLUMN("Answer", "result") };
        json_object *row;

        (void) c;
        TABLE(columns, json_get(status, "proof"));
        for (size_t i = 0; (row = json_get_row(json_get(status, "proof"), i)); i++)
                if (json_get(row, "remedy"))
                        print("%s on %s: %s\n", text_of(row, "storage"), text_of(row, "node"), text_of(row, "remedy"));
}

void show_separate_status(Cli *c, json_object *data)
{
        static const Column all[] = { COLUMN("Node", "node"), COLUMN("Storage", "storage"), COLUMN("State", "state"),
                                      COLUMN("Next", "next") };
        static const Column steps[] = { COLUMN("Command", "phase"), COLUMN("Step", "name"), COLUMN("State", "state"),
                                        CELL("Details", cell_found) };
        static const Column volumes[] = { COLUMN("Volume", "volid"), CELL("Size", cell_size),
                                          COLUMN("Moved to", "target") };

        if (json_object_is_type(data, json_type_array)) {
                print("Separations: %zu\n", json_count_rows(data));
                TABLE(all, data);
                return;
        }
        print("Separation of node %s onto storage %s: %s\nLast task: %s\n", text_of(data, "node"),
              text_of(data, "storage"), text_of(data, "state"), text_of(data, "upid"));
        TABLE(steps, json_get(data, "steps"));
        TABLE(volumes, json_get(data, "volumes"));
        show_separate_proof(c, data);
        if (json_get(data, "error"))
                print("\nError: %s\n", text_of(data, "error"));
        if (json_get(data, "next") && !str_eq(text_of(data, "state"), "running"))
                print("\nNext: %s separate %s %s\n", verb_program(), text_of(data, "next"), text_of(data, "node"));
        if (json_get(data, "reserved"))
                print("\nThe cluster's LUNs are still reserved. Unmap them from node %s on the array.\nNext: %s "
                      "separate release %s\n",
                      text_of(data, "node"), verb_program(), text_of(data, "node"));
}
