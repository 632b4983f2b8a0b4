/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each table has the figures before its long names, so that a narrow terminal cuts off only the names. */
#include "cli/commands/show-top.h"

#include "base/macro.h"
#include "wire/json-rows.h"

#define WWID_END 8         /* the number of characters that a shortened WWID keeps */
#define WIDE_TERMINAL 140u /* the width from which a path's row has room for the whole WWID */

static const char *format_figure(json_object *row, const char *key, double factor, int decimals, char *buf)
{
        if (!json_get(row, key))
                return "-";
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%.*f", decimals, json_object_get_double(json_get(row, key)) * factor);
        return buf;
}

static const char *format_throughput(json_object *row, const char *key, char *buf)
{
        return json_get(row, key) ? output_size((uint64_t) json_object_get_double(json_get(row, key)), 1, buf) : "-";
}

static const char *cell_iops(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_figure(row, "iops", 1, 0, buf);
}

static const char *cell_read(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_throughput(row, "read_throughput", buf);
}

static const char *cell_write(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_throughput(row, "write_throughput", buf);
}

static const char *cell_latency(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        if (!json_get_bool(row, "counted", false))
                return "no-counters";
        return json_get_bool(row, "stalled", false) ? "stalled" : format_figure(row, "latency", 1000, 2, buf);
}

static const char *cell_queue(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return format_figure(row, "in_flight", 1, 0, buf);
}

static const char *cell_volume(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "volid") ?: "-";
}

/* Returns the LUN's first storage, and the number of further ones. */
static const char *cell_storage(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        json_object *storages = json_get(row, "storages");
        const char *first = json_object_get_string(json_get_row(storages, 0)) ?: "-";

        if (json_count_rows(storages) < 2)
                return first;
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%.40s+%zu", first, json_count_rows(storages) - 1);
        return buf;
}

/* Returns the WWID, or on a narrow terminal its end, in which the LUNs of an array differ. */
static const char *cell_lun(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *wwid = json_get_string(row, "wwid") ?: "-";
        size_t width = output_get_terminal_width(stdout);

        if (width == 0 || width >= WIDE_TERMINAL || strlen(wwid) <= WWID_END)
                return wwid;
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "..%s", wwid + strlen(wwid) - WWID_END);
        return buf;
}

#define NAME(title_, ...) { .title = (title_), __VA_ARGS__, .fits_title = true }
#define FIGURE(title_, cell_, width_) { .title = (title_), .cell = (cell_), .width = (width_), .is_right = true }
#define FIGURES                                                                                         \
        FIGURE("IOPS", cell_iops, 5), FIGURE("Read/s", cell_read, 9), FIGURE("Write/s", cell_write, 9), \
                FIGURE("Latency(ms)", cell_latency, 11), FIGURE("Queue", cell_queue, 5)

static const Column disk_columns[] = {
        NAME("Node", .key = "node"),
        NAME("Guest", .key = "guest", .may_shrink = true),
        NAME("Disk", .key = "disk", .may_shrink = true),
        FIGURES,
        NAME("Volume", .cell = cell_volume),
};
static const Column lun_columns[] = {
        NAME("Node", .key = "node"),
        NAME("LUN", .cell = cell_lun),
        FIGURES,
        NAME("Storage", .cell = cell_storage),
};
static const Column path_columns[] = {
        NAME("Node", .key = "node"),   NAME("LUN", .cell = cell_lun),    NAME("Path", .key = "dev"),      FIGURES,
        NAME("State", .key = "state"), NAME("From", .key = "node_port"), NAME("To", .key = "array_port"),
};

static const struct {
        const char *name;
        const Column *columns;
        size_t n_columns;
} tables[] = {
        { "disks", disk_columns, ELEMENTSOF(disk_columns) },
        { "luns", lun_columns, ELEMENTSOF(lun_columns) },
        { "paths", path_columns, ELEMENTSOF(path_columns) },
};

bool top_has_table(const char *name)
{
        for (size_t i = 0; i < ELEMENTSOF(tables); i++)
                if (str_eq(tables[i].name, name))
                        return true;
        return false;
}

/* Returns the rows of a table, or NULL if the user has asked for another table. */
static json_object *get_rows(const Cli *c, json_object *data, size_t table)
{
        const char *only = args_get(&c->args, "table");

        return only && !str_eq(only, tables[table].name) ? NULL : json_get(data, tables[table].name);
}

/* Counts the lines of the tables if each shows at most `max_rows`. A table also has a header and an empty line. */
static size_t count_lines(const Cli *c, json_object *data, size_t max_rows)
{
        size_t n_lines = 0;

        for (size_t i = 0; i < ELEMENTSOF(tables); i++) {
                size_t n = json_count_rows(get_rows(c, data, i));

                if (n > 0)
                        n_lines += 2 + (n > max_rows ? max_rows + 1 : n);
        }
        return n_lines;
}

static void print_tables(const Cli *c, json_object *data, size_t max_rows)
{
        bool has_printed = false;

        for (size_t i = 0; i < ELEMENTSOF(tables); i++) {
                AUTO(freep) json_object **rows = NULL;
                size_t n = 0;

                if (output_rows(get_rows(c, data, i), &rows, &n) < 0 || n == 0)
                        continue;
                if (has_printed)
                        (void) putchar('\n');
                (void) output_table(stdout, tables[i].columns, tables[i].n_columns, rows, n > max_rows ? max_rows : n,
                                    false);
                if (n > max_rows)
                        (void) printf("(%zu more; --once prints all rows)\n", n - max_rows);
                has_printed = true;
        }
        if (!has_printed && output_is_for_people())
                (void) puts("There is no running guest's disk and no LUN to show.");
}

/* Names the nodes and storages whose figures are missing, and returns the number of lines. */
static size_t print_notes(const Cli *c, FILE *f, json_object *data)
{
        AUTO(strbuf_deinit) StrBuf notes = STRBUF_INIT;
        json_object *uncounted = json_get(data, "uncounted");
        size_t n_lines = 0;

        JSON_EACH (node, json_get(data, "nodes")) {
                if (!json_get_string(node, "reason"))
                        continue;
                strbuf_addf(&notes, "Figures of node '%s' are missing: %s\n", json_get_string(node, "node") ?: "",
                            json_get_string(node, "reason"));
                n_lines++;
        }
        if (args_get(&c->args, "guest") && json_count_rows(json_get(data, "disks")) == 0) {
                strbuf_addf(&notes, "No running guest with disks is called '%s': see `%s guest list --all`\n",
                            args_get(&c->args, "guest"), verb_program());
                n_lines++;
        }
        if (json_count_rows(uncounted) > 0) {
                strbuf_adds(&notes, "The kernel has no I/O counters for the disks on: ");
                JSON_EACH (row, uncounted)
                        strbuf_addf(&notes, "%s%s", row_i > 0 ? ", " : "", json_get_string(row, "storage") ?: "");
                strbuf_addc(&notes, '\n');
                n_lines++;
        }
        output_text(f, notes.data ?: "");
        return n_lines;
}

void show_top(Cli *c, json_object *data)
{
        (void) print_notes(c, stderr, data);
        print_tables(c, data, SIZE_MAX);
}

void show_top_within(Cli *c, json_object *data, size_t n_lines)
{
        size_t n_notes = print_notes(c, stdout, data), max_rows = n_lines;

        while (max_rows > 1 && n_notes + count_lines(c, data, max_rows) > n_lines)
                max_rows--;
        (void) putchar('\n');
        print_tables(c, data, max_rows);
}
