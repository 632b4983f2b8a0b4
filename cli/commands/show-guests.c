/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/commands/show-guests.h"

#include "base/shell.h"
#include "cli/run.h"
#include "wire/json-rows.h"

static const char *cell_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "state") ?: json_get_bool(row, "running", false) ? "running" : "stopped";
}

void show_guests(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Guest", .key = "id", .fits_title = true },
                { .title = "Owner", .key = "owner", .fits_title = true },
                { .title = "State", .cell = cell_state, .fits_title = true },
                { .title = "Volumes", .key = "volumes" },
        };

        (void) c;
        for (size_t i = 0; i < json_count_rows(data); i++) {
                json_object *row = json_get_row(data, i), *volumes = json_get(row, "volumes");
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

                for (size_t k = 0; k < json_count_rows(volumes); k++)
                        strbuf_addf(&b, "%s%s", k > 0 ? ", " : "", json_object_get_string(json_get_row(volumes, k)));
                if (json_get_string(row, "problem"))
                        strbuf_addf(&b, " (%s)", json_get_string(row, "problem"));
                (void) json_add_string(row, "volumes", b.data ?: "-");
        }
        output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

/* Adds the guests of offline nodes. A failure is not reported: the list itself is complete. */
int run_guest_list(Cli *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answer_deinit) Answer guests = ANSWER_INIT, stranded = ANSWER_INIT;
        int r = cli_call_verb(c, &guests) ?: cli_show(c, guests.data);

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
