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

static void show_paused(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Guest", .key = "guest", .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Reason", .key = "reason" },
        };

        (void) c;
        if (json_count_rows(data) == 0)
                (void) puts("No guest is paused by an I/O error.");
        else
                output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static void show_policy(Cli *c, json_object *data)
{
        (void) c;
        (void) output_object(stdout, data);
}

static const char *cell_source(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_string(row, "volume") ?: json_get_string(row, "path") ?: "-";
}

static const char *cell_possible(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_bool(row, "possible", false) ? "yes" : "no";
}

static void show_migration_check(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Disk", .key = "key", .fits_title = true },
                { .title = "Volume", .cell = cell_source, .fits_title = true },
                { .title = "Possible", .cell = cell_possible, .fits_title = true },
                { .title = "Reason", .key = "reason" },
        };
        const char *reason = json_get_string(data, "reason");
        AUTO(freep) char *line = NULL;

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), json_get(data, "disks"));
        if (str_printf(&line, "guest %s %s migrate from %s to %s%s%s\n", json_get_string(data, "guest"),
                       json_get_bool(data, "possible", false) ? "can" : "can't", json_get_string(data, "node"),
                       json_get_string(data, "target"), reason ? ": " : "", reason ?: "") >= 0)
                output_text(stdout, line);
}

static int run_migration_check(Cli *c)
{
        AUTO(answer_deinit) Answer answer = ANSWER_INIT;
        int r = cli_call_verb(c, &answer);

        if (r == 0)
                r = cli_show(c, answer.data);
        return r != 0 || json_get_bool(answer.data, "possible", false) ? r : CLI_FOUND;
}

static const Param check_params[] = {
        { .name = "guest", .flags = POS, .text = "VMID or name of a guest on any node." },
        { .name = "target", .flags = PARAM_REQUIRED, .complete = "node", .text = "Target node." },
        P_END,
};

static const Param resume_params[] = {
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only show which guests would be resumed." },
        P_NODE_END,
};

static const Param policy_params[] = {
        { .name = "auto", .type = PARAM_BOOLEAN, .text = "Resume guests when their storage is back (default: 1)." },
        { .name = "order", .type = PARAM_LIST, .text = "VMIDs or names of the guests to resume first, in this order." },
        { .name = "skip", .type = PARAM_LIST, .text = "Guests that are never resumed." },
        { .name = "delay", .type = PARAM_INTEGER, .text = "Seconds between two guests (default: 0)." },
        P_END,
};

const Verb guest_verbs[] = {
        { .name = "guest list",
          .text = "List the guests of a node, with their owners and volumes.",
          .params = node_params,
          .method = "GET",
          .path = NODE "/guests",
          .show = show_guests,
          .empty = "The node has no guests." },
        { .name = "guest policy show",
          .text = "Show how guests are resumed after an I/O error.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/guests/policy",
          .show = show_policy },
        { .name = "guest policy set",
          .text = "Change how guests are resumed after an I/O error.",
          .params = policy_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/guests/policy",
          .show = show_policy },
        { .name = "guest resume",
          .text = "Resume the guests that an I/O error has paused. Their storages must be back.",
          .params = resume_params,
          .method = "POST",
          .path = NODE "/guests/resume",
          .show = show_paused },
        { .name = "migrate check",
          .text = "Check whether a guest's disks allow a live migration. Exits with 1 if they don't.",
          .params = check_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/migrate/check",
          .show = show_migration_check,
          .run = run_migration_check },
        { 0 },
};
