/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Alarms, notification targets, and the settings of monitoring. */
#include <time.h>

#include "cli/output.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"
#include "wire/json.h"

static const char *cell_since(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        time_t since = (time_t) json_get_int(row, "since", 0);
        struct tm tm;

        return localtime_r(&since, &tm) && strftime(buf, OUTPUT_CELL_SIZE, "%Y-%m-%d %H:%M", &tm) > 0 ? buf : "-";
}

static const char *cell_acknowledged(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        json_object *user = json_get(json_get(row, "acknowledged"), "user");

        return user ? output_scalar(user, buf) : "-";
}

static void show_alarms(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Alarm", .key = "id", .fits_title = true },
                { .title = "Severity", .key = "severity", .fits_title = true },
                { .title = "Since", .cell = cell_since, .fits_title = true },
                { .title = "Acknowledged", .cell = cell_acknowledged, .fits_title = true },
                { .title = "Summary", .key = "summary" },
        };

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static const char *cell_state(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        if (json_get(row, "error"))
                return "broken";
        return json_get_bool(row, "disable", false) ? "disabled" : "enabled";
}

static const char *cell_destination(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        static const char *const keys[] = { "error", "url", "mailto", "path" };

        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (json_get(row, keys[i]))
                        return output_scalar(json_get(row, keys[i]), buf);
        return NULL;
}

static void show_targets(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Name", .key = "name", .fits_title = true },
                { .title = "Type", .key = "type", .fits_title = true },
                { .title = "State", .cell = cell_state, .fits_title = true },
                { .title = "Destination", .cell = cell_destination },
        };

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static const Param target_params[] = {
        { .name = "authorization", .type = PARAM_SECRET },
        { .name = "password", .type = PARAM_SECRET },
        P_END,
};

static const Verb monitor_verbs[] = {
        { .name = "alarm ack",
          .text = "Acknowledge an alarm. It is not repeated, unless it turns from a warning into an error.",
          .arguments = "alarm",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/alarms/{alarm}/acknowledge",
          .subject = SUBJECT_MONITORING },
        { .name = "alarm list",
          .text = "List open alarms.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/alarms",
          .omits = "cached",
          .show = show_alarms,
          .empty = "No alarm is open." },
        { .name = "monitor set",
          .text = "Change settings of monitoring on all nodes.",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/monitor",
          .subject = SUBJECT_MONITORING },
        { .name = "monitor show",
          .text = "Show the settings of monitoring.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/monitor",
          .show = show_object },
        { .name = "notify add",
          .text = "Add a target that alarms are sent to.",
          .arguments = "type name",
          .params = target_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/monitor/targets",
          .run = run_add,
          .subject = SUBJECT_MONITORING },
        { .name = "notify list",
          .text = "List notification targets.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/monitor/targets",
          .show = show_targets,
          .empty = "There are no notification targets." },
        { .name = "notify remove",
          .text = "Remove a notification target.",
          .arguments = "name",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/monitor/targets/{name}" },
        { .name = "notify set",
          .text = "Change a notification target.",
          .arguments = "name",
          .params = target_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/monitor/targets/{name}",
          .run = run_add },
        { .name = "notify test",
          .text = "Send a test notification. Any node may send alarms, so test each one.",
          .arguments = "name",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/monitor/targets/{name}/test" },
        { 0 },
};

const CommandTable health_commands[] = { { PROGRAM_PVESM, monitor_verbs }, { 0 } };
