/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster as text: members, and the storages as each node sees them. */
#include "cli/commands/show-cluster.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "wire/json-rows.h"
#include "wire/json.h"

#define N(a) (sizeof(a) / sizeof((a)[0]))

static void table(const Column *columns, size_t n_columns, json_object *array)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(array, &rows, &n) < 0 || output_table(stdout, columns, n_columns, rows, n, false) < 0)
                (void) cli_oom();
}

static const char *cell_cluster_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        if (str_eq(json_get_string(row, "type"), "cluster"))
                return json_get_bool(row, "quorate", false) ? "quorate" : "no quorum";
        if (json_get_bool(row, "local", false))
                return "online, this node";
        return json_get_bool(row, "online", false) ? "online" : "offline";
}

static const char *cell_cluster_id(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        int64_t id = json_get_int(row, "nodeid", 0);

        if (id == 0)
                return "-";
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%" PRId64, id);
        return buf;
}

static const char *cell_cluster_ip(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *ip = json_get_string(row, "ip");

        (void) buf;
        return ip ? ip : "-";
}

static void show_members(json_object *data)
{
        static const Column columns[] = {
                { .title = "Type", .key = "type", .fits_title = true },
                { .title = "Name", .key = "name", .fits_title = true },
                { .title = "Id", .cell = cell_cluster_id, .is_right = true, .fits_title = true },
                { .title = "Address", .cell = cell_cluster_ip, .fits_title = true },
                { .title = "State", .cell = cell_cluster_state },
        };

        table(columns, N(columns), data);
}

void show_nodes(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "State", .key = "status", .fits_title = true },
                { .title = "CPUs", .key = "maxcpu", .is_right = true, .fits_title = true },
                { .title = "Memory", .key = "maxmem", .is_right = true, .fits_title = true, .is_bytes = true },
                { .title = "Used", .key = "mem", .is_right = true, .fits_title = true, .is_bytes = true },
        };

        (void) c;
        table(columns, N(columns), data);
}

static const char *cell_first_problem(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(json_get_row(json_get(row, "problems"), 0), "summary") ?: "-";
}

void show_node_states(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Problem", .cell = cell_first_problem },
        };

        (void) c;
        table(columns, N(columns), data);
}

/* --- storages of all nodes */

/* The last answer of a silent node may be hours old. */
static const char *cell_storage_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        return output_is_for_people() && json_get(row, "node_reason") ? "unknown"
                                                                      : output_scalar(json_get(row, "state"), buf);
}

static const char *cell_age(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        json_object *age = json_get(row, "age");

        if (!age)
                return "-";
        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%.0f s", json_object_get_double(age));
        return buf;
}

static const char *cell_identity(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *s = json_get_string(row, "identity");

        (void) buf;
        return s ? s : "-";
}

/* The most important reason. */
static const char *cell_reason(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        static const char *const keys[] = { "node_reason", "reason", "identity_reason" };

        (void) buf;
        for (size_t i = 0; i < N(keys); i++)
                if (json_get_string(row, keys[i]))
                        return json_get_string(row, keys[i]);
        return "";
}

static int compare_rows(const void *a, const void *b)
{
        const char *x = json_get_string(*(json_object *const *) a, "storage"),
                   *y = json_get_string(*(json_object *const *) b, "storage");
        int r = strcmp(x ? x : "", y ? y : "");

        if (r != 0)
                return r;
        x = json_get_string(*(json_object *const *) a, "node");
        y = json_get_string(*(json_object *const *) b, "node");
        return strcmp(x ? x : "", y ? y : "");
}

static void show_storages(json_object *data)
{
        static const Column columns[] = {
                { .title = "Storage", .key = "storage", .fits_title = true },
                { .title = "Type", .key = "type", .fits_title = true },
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "State", .cell = cell_storage_state, .fits_title = true },
                { .title = "Age", .cell = cell_age, .is_right = true, .fits_title = true },
                { .title = "Identity", .cell = cell_identity, .fits_title = true },
                { .title = "Reason", .cell = cell_reason },
        };

        json_object_array_sort(data, compare_rows);
        table(columns, N(columns), data);
}

static void show_fingerprints(json_object *members)
{
        static const Column columns[] = {
                { .title = "Node", .key = "name", .fits_title = true },
                { .title = "HTTPS fingerprint (SHA-256)", .key = "ssl_fingerprint" },
        };
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0, known = 0;
        int r = output_rows(members, &rows, &n);

        for (size_t i = 0; i < n; i++)
                if (json_get_string(rows[i], "ssl_fingerprint"))
                        rows[known++] = rows[i];
        if (known > 0) {
                (void) fputc('\n', stdout);
                r = output_table(stdout, columns, N(columns), rows, known, false);
        }
        if (r < 0)
                (void) cli_oom();
}

void show_cluster(Cli *c, json_object *data)
{
        json_object *members = json_get(data, "cluster"), *storages = json_get(data, "storages"),
                    *conflicts = json_get(data, "conflicts");

        (void) c;
        show_members(members);
        if (json_object_is_type(storages, json_type_array) && json_object_array_length(storages) > 0) {
                (void) fputc('\n', stdout);
                show_storages(storages);
        }
        show_fingerprints(members);
        for (size_t i = 0; json_object_is_type(conflicts, json_type_array) && i < json_object_array_length(conflicts);
             i++) {
                if (i == 0)
                        (void) puts("\nConflicts: this node had changed files while it was separated from the "
                                    "cluster. Its versions are in:");
                output_text(stdout, json_get_string(json_object_array_get_idx(conflicts, i), "path"));
                (void) fputc('\n', stdout);
        }
}
