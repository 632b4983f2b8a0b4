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

#define P_NAME { .name = "name", .flags = POS, .text = "Name of the target." }
#define P_DELETE { .name = "delete", .type = PARAM_LIST, .text = "Properties to reset to their defaults." }
/* clang-format off */
#define P_TARGET \
        { .name = "authorization", .type = PARAM_SECRET, .text = "Value of a webhook's Authorization header." }, \
        { .name = "ca-file", .complete = "file", \
          .text = "File with certificate authorities to trust, on each node." }, \
        { .name = "comment", .text = "Free text." }, \
        { .name = "disable", .type = PARAM_BOOLEAN, .text = "Send no alarms to this target." }, \
        { .name = "from-address", .text = "Sender of the mail." }, \
        { .name = "mailto", .type = PARAM_LIST, .text = "Recipients of the mail." }, \
        { .name = "mode", .hint = "insecure | starttls | tls", .complete = "insecure starttls tls", \
          .text = "Encryption for SMTP; default tls." }, \
        { .name = "password", .type = PARAM_SECRET, .text = "Password for the SMTP server." }, \
        { .name = "path", .complete = "file", .text = "The script, on each node. It gets JSON on standard input." }, \
        { .name = "port", .type = PARAM_INTEGER, .text = "SMTP port; default 25, 587 or 465, by mode." }, \
        { .name = "server", .text = "SMTP server." }, \
        { .name = "severity", .hint = "error | warning", .complete = "error warning", \
          .text = "Lowest severity to send; default warning." }, \
        { .name = "url", .text = "URL of the webhook." }, \
        { .name = "username", .text = "User for the SMTP server." }
/* clang-format on */

static const Param add_params[] = {
        { .name = "type",
          .flags = POS,
          .complete = "script smtp webhook",
          .text = "Type of the target: script, smtp or webhook." },
        P_NAME,
        P_TARGET,
        P_END,
};
static const Param set_params[] = { P_NAME, P_TARGET, P_DELETE, P_END };
static const Param remove_params[] = { P_NAME, P_END };
static const Param test_params[] = { P_NAME, P_NODE_END };
static const Param ack_params[] = { { .name = "alarm", .flags = POS, .text = "Id of the alarm." }, P_END };

static const Param settings_params[] = {
        { .name = "always", .type = PARAM_BOOLEAN, .text = "Monitor even without targets, event streams or scrapes." },
        { .name = "delay",
          .type = PARAM_INTEGER,
          .text = "Seconds that a problem must last to raise an alarm; default 50." },
        P_DELETE,
        { .name = "full",
          .type = PARAM_INTEGER,
          .text = "Percentage from which a storage counts as full; default 85." },
        { .name = "interval", .type = PARAM_INTEGER, .text = "Seconds between two rounds of checks; default 60." },
        { .name = "metrics-from",
          .type = PARAM_LIST,
          .text = "Addresses and networks that may read /metrics without a token." },
        { .name = "repeat",
          .type = PARAM_INTEGER,
          .text = "Seconds until an alarm is sent again, 0 for never; default 14400." },
        P_END,
};

const Verb monitor_verbs[] = {
        { .name = "alarm ack",
          .text = "Acknowledge an alarm. It is not repeated, unless it turns from a warning into an error.",
          .params = ack_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/alarms/{alarm}/acknowledge" },
        { .name = "alarm list",
          .text = "List open alarms. They are only raised while monitoring is active; see monitor show.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/alarms",
          .show = show_alarms,
          .empty = "No alarm is open. Alarms are raised only while monitoring is active." },
        { .name = "monitor set",
          .text = "Change settings of monitoring on all nodes.",
          .params = settings_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/monitor" },
        { .name = "monitor show",
          .text = "Show whether monitoring is active, and its settings.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/monitor",
          .show = show_object },
        { .name = "notify add",
          .text = "Add a target that alarms are sent to.",
          .params = add_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/cluster/monitor/targets",
          .run = run_add },
        { .name = "notify list",
          .text = "List notification targets.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/cluster/monitor/targets",
          .show = show_targets,
          .empty = "There are no notification targets." },
        { .name = "notify remove",
          .text = "Remove a notification target.",
          .params = remove_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/cluster/monitor/targets/{name}" },
        { .name = "notify set",
          .text = "Change a notification target.",
          .params = set_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/cluster/monitor/targets/{name}",
          .run = run_add },
        { .name = "notify test",
          .text = "Send a test notification. Any node may send alarms, so test each one.",
          .params = test_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/monitor/targets/{name}/test" },
        { 0 },
};
