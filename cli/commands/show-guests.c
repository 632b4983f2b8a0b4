/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/commands/show-guests.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/shell.h"
#include "cli/run.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static const char *cell_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *status = json_get_string(row, "status"); /* only the cluster's list has it */

        (void) buf;
        if (status && !str_eq(status, "paused")) /* QEMU's state says why a guest is paused */
                return status;
        if (json_get_string(row, "state"))
                return json_get_string(row, "state");
        return json_get_bool(row, "running", false) ? "running" : "stopped";
}

void show_guests(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "Guest", .key = "id", .fits_title = true },
                { .title = "Owner", .key = "owner", .fits_title = true },
                { .title = "State", .cell = cell_state, .fits_title = true },
                { .title = "Volumes", .key = "volumes" },
        };
        const size_t first = args_get_bool(&c->args, "all") ? 0 : 1;

        for (size_t i = 0; i < json_count_rows(data); i++) {
                json_object *row = json_get_row(data, i), *volumes = json_get(row, "volumes");
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

                for (size_t k = 0; k < json_count_rows(volumes); k++)
                        strbuf_addf(&b, "%s%s", k > 0 ? ", " : "", json_object_get_string(json_get_row(volumes, k)));
                if (json_get_string(row, "problem"))
                        strbuf_addf(&b, " (%s)", json_get_string(row, "problem"));
                JSON_SET(row, J_STRING("volumes", b.data ?: "-"));
        }
        output_array(columns + first, ELEMENTSOF(columns) - first, data);
}

/*
 * Lists one node's guests, and then names the guests of offline nodes. A failure of the second step is not reported,
 * because the list itself is complete.
 */
static int list_guests_of_node(Cli *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer guests = ANSWER_INIT, stranded = ANSWER_INIT;
        int r = cli_call_verb(c, &guests);

        if (r != 0)
                return r;
        r = cli_show(c, guests.data);
        if (r != 0 || !c->client || c->format != OUTPUT_TEXT)
                return r;
        (void) fflush(stdout);
        (void) client_call(c->client, &(Request) { .method = "GET", .path = "/cluster/guests/stranded" }, &stranded,
                           &err);
        JSON_EACH (row, stranded.data) {
                AUTO(freep) char *word = shell_quote(json_get_string(row, "id") ?: "");

                (void) fprintf(stderr, "guest %s is on the offline node %s: `pvesm guest recover %s` starts it here\n",
                               json_get_string(row, "id"), json_get_string(row, "node"), word ?: "GUEST");
        }
        return 0;
}

/* Lists the guests of all nodes. If a node does not answer, the other guests are still shown, and the command fails. */
static int list_guests_of_cluster(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        int r = cli_call(c, "GET", "/cluster/guests?thorough=1", NULL, &answer);

        if (r != 0)
                return r;
        JSON_EACH (row, json_get(answer.data, "unasked")) {
                const char *node = json_get_string(row, "node");
                const bool is_online = json_get_bool(row, "online", false);
                AUTO(freep) char *line = NULL;

                if (is_online) {
                        line = xasprintf("node %s can't list its guests: %s\n", node,
                                         json_get_string(row, "reason") ?: "?");
                        r = CLI_FAILED;
                } else {
                        line = xasprintf(
                                "warning: node %s is offline, so its guests are listed from the cluster's records\n",
                                node);
                }
                output_text(stderr, line);
        }
        return cli_show(c, json_get(answer.data, "guests")) != 0 ? CLI_FAILED : r;
}

int run_guest_list(Cli *c)
{
        if (!args_get_bool(&c->args, "all"))
                return list_guests_of_node(c);
        if (args_get(&c->args, "node"))
                return cli_param_error(c, "node", "can't be combined with --all");
        return list_guests_of_cluster(c);
}

/* --- printing the details of a single guest */

const char *cell_disk_source(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        if (json_get_string(row, "volume"))
                return json_get_string(row, "volume");
        return json_get_string(row, "path") ?: "-";
}

/* Shows how the guest itself knows its disks. */
static void show_inside(json_object *disks)
{
        static const Column columns[] = {
                { .title = "Disk", .key = "key", .fits_title = true },
                { .title = "Serial number", .key = "serial", .fits_title = true },
                { .title = "Mounted on", .key = "mounts" },
        };
        AUTO_JSON *rows = json_array();

        JSON_EACH (disk, disks) {
                AUTO(strlist_deinit) StrList points = STRLIST_INIT;

                JSON_EACH (point, json_get(disk, "mounts"))
                        strlist_append(&points, json_object_get_string(point));
                AUTO(freep) char *text = strlist_join(&points, ", ");
                if (points.n > 0 || json_get(disk, "serial"))
                        json_array_append(rows, JSON_OBJECT(J_COPY("key", disk), J_COPY("serial", disk),
                                                            J_STRING("mounts", text)));
        }
        if (json_count_rows(rows) == 0)
                return;
        (void) putchar('\n');
        output_array(columns, ELEMENTSOF(columns), rows);
}

void show_guest(Cli *c, json_object *data)
{
        static const char *const keys[] = { "id", "name", "uuid", "node", "owner", "pid", "lock", "problem", NULL };
        static const Column columns[] = {
                { .title = "Disk", .key = "key", .fits_title = true },
                { .title = "Role", .key = "role", .fits_title = true },
                { .title = "Format", .key = "format", .fits_title = true },
                { .title = "Volume", .cell = cell_disk_source },
        };
        AUTO_JSON *summary = json_empty_object();
        char buf[OUTPUT_CELL_SIZE];

        (void) c;
        if (json_copy_members(summary, data, keys) < 0) {
                (void) cli_oom();
                return;
        }
        JSON_SET(summary, J_STRING("state", cell_state(data, buf)));
        (void) output_object(stdout, summary);
        (void) putchar('\n');
        output_array(columns, ELEMENTSOF(columns), json_get(data, "disks"));
        show_inside(json_get(data, "disks"));
}

/* Adds "mounts" to the disks of a running libvirt guest. A node of 0.6.0 can't tell them, so a failure is ignored. */
static void add_mounts(Cli *c, json_object *guest)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        if (!str_eq(json_get_string(guest, "owner"), "libvirt") || !str_eq(json_get_string(guest, "state"), "running"))
                return;
        strbuf_adds(&path, "/nodes/");
        client_add_encoded(&path, args_get(&c->args, "node"), "");
        strbuf_adds(&path, "/qemu/");
        client_add_encoded(&path, json_get_string(guest, "id") ?: "", "");
        strbuf_adds(&path, "/mounts");
        if (strbuf_error(&path) < 0 ||
            cli_try_call(c, &(Request) { .method = "GET", .path = path.data }, &a, &ignored) < 0)
                return;
        JSON_EACH (disk, json_get(guest, "disks"))
                if (json_get_bool(disk, "drive", false))
                        JSON_SET(disk, J_VALUE("mounts",
                                               json_object_get(json_get(a.data, json_get_string(disk, "key") ?: ""))));
}

static json_object *find_named(json_object *guests, const char *name)
{
        static const char *const keys[] = { "id", "uuid", "name" };
        json_object *guest = NULL;

        for (size_t i = 0; !guest && i < ELEMENTSOF(keys); i++)
                guest = json_find_row(guests, keys[i], name);
        return guest;
}

/* Returns a new reference to what an offline node has published about the guest, or NULL. */
static json_object *find_stranded(Cli *c)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        if (cli_try_call(c, &(Request) { .method = "GET", .path = "/cluster/guests/stranded" }, &a, &ignored) < 0)
                return NULL;
        return json_object_get(find_named(a.data, args_get(&c->args, "guest")));
}

static int show_stranded(Cli *c, json_object *guest)
{
        AUTO(freep) char *word = shell_quote(args_get(&c->args, "guest"));
        AUTO(freep)
        char *note = xasprintf("warning: node %s is offline; to start the guest here, run `%s guest recover %s`",
                               json_get_string(guest, "node"), verb_program(), word ?: "GUEST");

        output_text(stderr, note);
        (void) fputc('\n', stderr);
        JSON_SET(guest, J_STRING("state", "unknown"));
        return cli_show(c, guest);
}

int run_guest_show(Cli *c)
{
        AUTO_JSON *stranded = args_get(&c->args, "node") ? NULL : find_stranded(c);
        AUTO(answer_deinit) Answer guests = ANSWER_INIT;
        json_object *guest;
        int r;

        if (stranded)
                return show_stranded(c, stranded);
        r = run_find_guest(c);
        if (r != 0)
                return r;
        r = cli_call_verb(c, &guests);
        if (r != 0)
                return r;
        guest = find_named(guests.data, args_get(&c->args, "guest"));
        if (guest) {
                add_mounts(c, guest);
                return cli_show(c, guest);
        }
        return cli_error("node %s has no guest '%s': see 'pvesm guest list'", args_get(&c->args, "node"),
                         args_get(&c->args, "guest"));
}
