/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guests and their disks. */
#include "cli/output.h"
#include "cli/show.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

static const char *cell_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "state") ?: json_get_bool(row, "running", false) ? "running" : "stopped";
}

static void show_guests(Cli *c, json_object *data)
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

const Verb guest_verbs[] = {
        { .name = "guest list",
          .text = "List the guests of a node, with their owners and volumes.",
          .params = node_params,
          .method = "GET",
          .path = NODE "/guests",
          .show = show_guests },
        { 0 },
};
