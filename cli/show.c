/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers as text. The tables that Proxmox VE also has use exactly its column widths, because scripts depend on them;
 * our own tables are as wide as necessary.
 */
#include "cli/show.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "wire/json-rows.h"
#include "wire/space.h"

#define N(a) (sizeof(a) / sizeof((a)[0]))

static void table(const Column *columns, size_t n_columns, json_object *array, bool without_header)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(array, &rows, &n) < 0 || output_table(stdout, columns, n_columns, rows, n, without_header) < 0)
                (void) cli_oom();
}

static void print_line(const char *s)
{
        output_text(stdout, s);
        (void) fputc('\n', stdout);
}

/* "2026-07-24 10:11:12", local time */
static const char *time_text(json_object *v, char buf[OUTPUT_CELL_SIZE])
{
        time_t t = (time_t) json_object_get_int64(v);
        struct tm tm;

        if (!v || t == 0 || !localtime_r(&t, &tm))
                return "-";
        (void) strftime(buf, OUTPUT_CELL_SIZE, "%Y-%m-%d %H:%M:%S", &tm);
        return buf;
}

/* --- status */

static bool is_enabled(json_object *row)
{
        return json_get_bool(row, "enabled", true);
}

static const char *status_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *state = json_get_string(row, "state");

        (void) buf;
        if (state)
                return state;
        return !is_enabled(row) ? "disabled" : json_get_bool(row, "active", false) ? "active" : "inactive";
}

static const char *status_kib(json_object *row, const char *key, char buf[OUTPUT_CELL_SIZE])
{
        return output_size(json_get_uint(row, key, 0), 1024, buf);
}

static const char *status_total(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return status_kib(row, "total", buf);
}

static const char *status_used(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return status_kib(row, "used", buf);
}

static const char *status_avail(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return status_kib(row, "avail", buf);
}

static const char *status_percent(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        uint64_t total = json_get_uint(row, "total", 0);
        double used = (double) json_get_uint(row, "used", 0);

        if (!is_enabled(row))
                return "N/A";
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%.2f%%", total > 0 ? used * 100 / (double) total : 0.0);
        return buf;
}

static const char *space_cell(uint64_t bytes, char buf[OUTPUT_CELL_SIZE])
{
        return bytes > 0 ? output_size(bytes, 1024, buf) : "-";
}

static const char *cell_promised(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return space_cell(space_read(row).promised, buf);
}

static const char *cell_allocated(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return space_cell(space_read(row).allocated, buf);
}

static const char *cell_used(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return space_cell(space_read(row).used, buf);
}

/* Scripts keep their columns. */
static bool shows_space(json_object *rows)
{
        json_object *row;

        for (size_t i = 0; output_is_for_people() && (row = json_get_row(rows, i)); i++)
                if (json_get(row, "space"))
                        return true;
        return false;
}

static int by_storage(const void *a, const void *b)
{
        const char *x = json_get_string(*(json_object *const *) a, "storage");
        const char *y = json_get_string(*(json_object *const *) b, "storage");

        return strcmp(x ? x : "", y ? y : "");
}

static void warn_about(json_object *row)
{
        json_object *holder = json_find_row(json_get(row, "problems"), "code", "DEAD_HOLDER");
        const char *reason = json_get_string(row, "reason") ?: json_get_string(holder, "summary"),
                   *id = json_get_string(row, "storage");
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (!reason || !*reason || !is_enabled(row))
                return;
        strbuf_addf(&b, "storage '%s': ", id ? id : "?");
        output_escape(&b, reason, false);
        (void) fprintf(stderr, "%s\n", b.data ? b.data : "");
}

/* Tells a user at a terminal of the open alarms. It says nothing if the user may not list them. */
static void mention_alarms(Cli *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        const Request rq = { .method = "GET", .path = "/cluster/alarms", .params = &params };
        size_t n;

        client_add_param(&params, "cached", "1");
        if (cli_try_call(c, &rq, &a, &err) < 0)
                return;
        n = json_count_rows(a.data);
        if (n > 0)
                (void) printf("\n%zu %s open; see `%s alarm list`.\n", n, n == 1 ? "alarm is" : "alarms are",
                              verb_main_program());
}

void show_status(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Name", .key = "storage", .extra = 1 },
                { .title = "Type", .key = "type", .width = 10, .is_fixed = true, .is_right = true },
                { .title = "Status", .cell = status_state, .width = 10, .is_fixed = true, .is_right = true },
                { .title = "Total (KiB)",
                  .human_title = "Total",
                  .cell = status_total,
                  .width = 15,
                  .is_fixed = true,
                  .is_right = true },
                { .title = "Used (KiB)",
                  .human_title = "Used",
                  .cell = status_used,
                  .width = 15,
                  .is_fixed = true,
                  .is_right = true },
                { .title = "Available (KiB)",
                  .human_title = "Available",
                  .cell = status_avail,
                  .width = 15,
                  .is_fixed = true,
                  .is_right = true },
                { .title = "%", .cell = status_percent, .width = 8, .is_fixed = true, .is_right = true },
                { .title = "Promised (KiB)",
                  .human_title = "Promised",
                  .cell = cell_promised,
                  .fits_title = true,
                  .is_right = true },
                { .title = "Data (KiB)",
                  .human_title = "Data",
                  .cell = cell_used,
                  .fits_title = true,
                  .is_right = true },
        };
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(data, &rows, &n) < 0) {
                (void) cli_oom();
                return;
        }
        qsort(rows, n, sizeof(*rows), by_storage);
        for (size_t i = 0; i < n; i++)
                warn_about(rows[i]);
        if (output_table(stdout, columns, N(columns) - (shows_space(data) ? 0 : 2), rows, n, false) < 0)
                (void) cli_oom();
        if (output_get_terminal_width(stdout) > 0)
                mention_alarms(c);
}

/* --- scan */

/* The members that are shown of each row; a command that is not listed shows all. */
static const struct {
        const char *verb, *first, *second;
} scan_rows[] = {
        { "scan nfs", "path", "options" },
        { "scan cifs", "share", "description" },
        { "scan iscsi", "target", "portal" },
        { "scan lvm", "vg", NULL },
        { "scan lvmthin", "lv", NULL },
        { "scan zfs", "pool", NULL },
        { "scan nvme", "target", "portal" },
        { "scan glusterfs", "volname", NULL },
        { "scan nvmeof", "subsysnqn", "portals" },
};

void show_scan(Cli *c, json_object *data)
{
        for (size_t i = 0; i < N(scan_rows); i++)
                if (str_eq(c->verb->name, scan_rows[i].verb)) {
                        const Column columns[] = {
                                { .title = "", .key = scan_rows[i].first },
                                { .title = "", .key = scan_rows[i].second },
                        };

                        table(columns, scan_rows[i].second ? 2 : 1, data, true);
                        return;
                }
        show_object(c, data);
}

void show_san_luns(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "WWID", .key = "wwid" },         { .title = "Device", .key = "devpath" },
                { .title = "Size", .key = "size" },         { .title = "Transport", .key = "transport" },
                { .title = "State", .key = "state" },       { .title = "Active", .key = "paths-active" },
                { .title = "Paths", .key = "paths-total" }, { .title = "Multipath", .key = "multipath" },
                { .title = "Usage", .key = "usage" },
        };

        (void) c;
        table(columns, N(columns), data, false);
}

/* --- prune-backups */

static const char *backup_id(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *type = json_get_string(row, "type");
        char number[OUTPUT_CELL_SIZE];
        json_object *vmid = json_get(row, "vmid");

        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%.24s%s%s", type ? type : "unknown", vmid ? "/" : "",
                        output_scalar(vmid, number));
        return buf;
}

static int compare_int(json_object *a, json_object *b, const char *key)
{
        int64_t x = json_object_get_int64(json_get(a, key)), y = json_object_get_int64(json_get(b, key));

        return (x > y) - (x < y);
}

static int by_guest_and_time(const void *a, const void *b)
{
        json_object *x = *(json_object *const *) a, *y = *(json_object *const *) b;
        int r = compare_int(x, y, "vmid");

        return r != 0 ? r : compare_int(x, y, "ctime");
}

void show_backups(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Backup", .key = "volid", .extra = 1 },
                { .title = "Backup-ID", .cell = backup_id, .width = 15, .is_fixed = true, .is_right = true },
                { .title = "Prune-Mark", .key = "mark", .width = 10, .is_fixed = true, .is_right = true },
        };
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        (void) c;
        (void) puts("NOTE: this is only a preview, nothing was removed. A later run can give\n"
                    "another result if backups are created or removed in the meantime.\n");
        if (output_rows(data, &rows, &n) < 0) {
                (void) cli_oom();
                return;
        }
        qsort(rows, n, sizeof(*rows), by_guest_and_time);
        if (output_table(stdout, columns, N(columns), rows, n, false) < 0)
                (void) cli_oom();
}

/* --- lines */

void show_version(Cli *c, json_object *data)
{
        const char *version = json_get_string(data, "version");

        (void) c;
        (void) printf("storaged %s\n", version ? version : "unknown");
}

void show_apiinfo(Cli *c, json_object *data)
{
        (void) c;
        (void) printf("APIVER %" PRId64 "\nAPIAGE %" PRId64 "\n", json_get_int(data, "apiver", 0),
                      json_get_int(data, "apiage", 0));
}

void show_path(Cli *c, json_object *data)
{
        const char *path = json_get_string(data, "path");

        (void) c;
        print_line(path ? path : "");
}

void show_created(Cli *c, json_object *data)
{
        const char *volid = json_object_is_type(data, json_type_object) ? json_get_string(data, "volid")
                            : data                                      ? json_object_get_string(data)
                                                                        : NULL;

        (void) c;
        if (!volid)
                return;
        (void) fputs("successfully created '", stdout);
        output_text(stdout, volid);
        (void) puts("'");
}

void show_text(Cli *c, json_object *data)
{
        char buf[OUTPUT_CELL_SIZE];
        const char *s = output_scalar(data, buf);

        (void) c;
        if (*s)
                print_line(s);
}

void show_object(Cli *c, json_object *data)
{
        (void) c;
        if (json_object_is_type(data, json_type_array)) {
                for (size_t i = 0; i < json_object_array_length(data); i++) {
                        if (i > 0)
                                (void) fputc('\n', stdout);
                        (void) output_object(stdout, json_object_array_get_idx(data, i));
                }
                return;
        }
        (void) output_object(stdout, data);
}

/* --- our own tables */

static const char *cell_ctime(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return time_text(json_get(row, "ctime"), buf);
}

static const char *cell_parent(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *s = json_get_string(row, "parent");

        (void) buf;
        return s && *s ? s : "-";
}

static const char *cell_node(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *s = json_get_string(row, "node");

        (void) buf;
        return s && *s ? s : "-";
}

static const char *cell_exclusive(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "exclusive", false) ? "exclusive" : "shared";
}

static const char *cell_action(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *s = json_get_string(row, "action");

        (void) buf;
        return s && *s ? s : NULL;
}

static const char *cell_snapshot_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get(row, "deleting") ? "deleting" : json_get(row, "current") ? "current" : "-";
}

void show_snapshots(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Name", .key = "name", .fits_title = true },
                { .title = "Created", .cell = cell_ctime, .fits_title = true },
                { .title = "Parent", .cell = cell_parent, .fits_title = true },
                { .title = "Allocated (KiB)",
                  .human_title = "Allocated",
                  .cell = cell_allocated,
                  .fits_title = true,
                  .is_right = true },
                { .title = "Data (KiB)",
                  .human_title = "Data",
                  .cell = cell_used,
                  .fits_title = true,
                  .is_right = true },
                { .title = "State", .cell = cell_snapshot_state, .fits_title = true },
        };

        (void) c;
        table(columns, N(columns) - (shows_space(data) ? 0 : 3), data, false);
}

void show_reclaimed(Cli *c, json_object *data)
{
        (void) c;
        (void) printf("Reclaimed %llu MiB\n", (unsigned long long) json_get_uint(data, "reclaimed", 0) >> 20);
}

void show_holders(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .cell = cell_node, .fits_title = true },
                { .title = "Mode", .cell = cell_exclusive, .fits_title = true },
                { .title = "Holder", .key = "what", .fits_title = true },
        };

        (void) c;
        table(columns, N(columns), data, false);
}

static const char *cell_trial_result(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "ok", false) ? "ok" : json_get(row, "offline") ? "offline" : "failed";
}

static const char *cell_trial_found(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, json_get(row, "reason")    ? "reason"
                                    : json_get(row, "warning") ? "warning"
                                                               : "detail");
}

void show_trial(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "Result", .cell = cell_trial_result, .fits_title = true },
                { .title = "Found", .cell = cell_trial_found },
        };
        json_object *errors = json_get(data, "errors");

        if (json_object_is_type(errors, json_type_object) && json_object_object_length(errors) > 0)
                show_object(c, errors);
        else
                table(columns, N(columns), json_get(data, "nodes"), false);
}

void show_migration(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Volume", .key = "volume", .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Active on", .cell = cell_node, .fits_title = true },
                { .title = "Also on", .key = "partner" },
        };

        (void) c;
        table(columns, N(columns), data, false);
}

void show_findings(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Severity", .key = "severity", .fits_title = true },
                { .title = "Code", .key = "code", .fits_title = true },
                { .title = "Finding", .key = "summary", .fits_title = true },
                { .title = "What to do", .cell = cell_action },
        };

        (void) c;
        table(columns, N(columns), data, false);
}

void show_task_log(Cli *c, json_object *data)
{
        (void) c;
        for (size_t i = 0; json_object_is_type(data, json_type_array) && i < json_object_array_length(data); i++) {
                const char *s = json_get_string(json_object_array_get_idx(data, i), "t");

                print_line(s ? s : "");
        }
}

void show_locks(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Name", .key = "name", .fits_title = true },
                { .title = "Node", .cell = cell_node, .fits_title = true },
                { .title = "Held", .key = "held_for", .is_right = true, .fits_title = true },
                { .title = "Age", .key = "age", .is_right = true, .fits_title = true },
                { .title = "Waiting", .key = "waiting", .is_right = true, .fits_title = true },
                { .title = "Reason", .key = "reason" },
        };

        (void) c;
        table(columns, N(columns), data, false);
}

static const char *type_plugin(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "plugin", false) ? "yes" : "no";
}

void show_schema(Cli *c, json_object *data)
{
        static const Column routes[] = {
                { .title = "Method", .key = "method", .fits_title = true },
                { .title = "Path", .key = "path", .fits_title = true },
                { .title = "Description", .key = "description" },
        };
        static const Column types[] = {
                { .title = "Type", .key = "type", .fits_title = true },
                { .title = "Plugin", .cell = type_plugin, .fits_title = true },
                { .title = "Summary", .key = "summary" },
        };

        (void) c;
        table(routes, N(routes), json_get(data, "routes"), false);
        (void) fputc('\n', stdout);
        table(types, N(types), json_get(data, "types"), false);
}
