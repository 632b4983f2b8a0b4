/* SPDX-License-Identifier: GPL-2.0-or-later */
/* High availability: the commands of Proxmox VE's ha-manager, which are also below `pvesm ha`. */
#include "base/alloc.h"
#include "cli/commands/run-setup.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

#define HA "/cluster/ha"

__attribute__((format(printf, 1, 2))) static void say(const char *format, ...)
{
        AUTO(freep) char *text = NULL;
        va_list ap;

        va_start(ap, format);
        if (str_vprintf(&text, format, ap) >= 0)
                output_text(stdout, text);
        va_end(ap);
}

static const char *get_text(json_object *row, const char *key)
{
        return json_get_string(row, key) ?: "";
}

/* Prints the HA status. Reasons get lines of their own, so that the status lines keep the form that scripts expect. */
static void show_ha_status(Cli *c, json_object *data)
{
        json_object *row;

        (void) c;
        for (size_t i = 0; (row = json_get_row(data, i)); i++) {
                say("%s %s\n", get_text(row, "type"), get_text(row, "status"));
                if (json_get(row, "wait"))
                        say("\t%s (%d s left)\n", get_text(row, "reason"), (int) json_get_int(row, "wait", 0));
                else if (json_get(row, "reason"))
                        say("\t%s\n", get_text(row, "reason"));
                if (json_get(row, "error"))
                        say("\t%s\n", get_text(row, "error"));
        }
}

static int run_status(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(answer_deinit) Answer full = ANSWER_INIT;
        int r = cli_call_verb(c, &a);

        if (r != 0)
                return r;
        r = cli_show(c, a.data);
        if (r != 0 || !args_get_bool(&c->args, "verbose") || c->format != OUTPUT_TEXT)
                return r;
        r = cli_call(c, "GET", HA "/status/manager_status", NULL, &full);
        if (r != 0)
                return r;
        say("full cluster state:\n");
        return output_value(stdout, full.data, OUTPUT_JSON_PRETTY) < 0 ? cli_oom() : CLI_OK;
}

static void show_section(json_object *row)
{
        const char *id_key = json_get(row, "sid") ? "sid" : "group";
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;
        char buf[OUTPUT_CELL_SIZE];

        say("%s%s\n", json_get(row, "sid") ? "" : "group: ", get_text(row, id_key));
        json_object_object_foreach (row, key, value)
                if (value && !str_eq(key, id_key) && !verb_list_has("digest, type, errors", key, strlen(key)))
                        strlist_append(&keys, key);
        strlist_sort(&keys);
        for (size_t i = 0; i < keys.n; i++)
                say("\t%s %s\n", keys.items[i], output_scalar(json_get(row, keys.items[i]), buf));
        say("\n");
        if (!json_get(row, "errors"))
                return;
        json_object_object_foreach (json_get(row, "errors"), property, text)
                (void) cli_error("error: property '%s' - %s", property, output_scalar(text, buf));
}

static void show_sections(Cli *c, json_object *data)
{
        (void) c;
        for (size_t i = 0; i < json_count_rows(data); i++)
                show_section(json_get_row(data, i));
}

static const char *enabled_cell(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        (void) buf;
        return json_get_int(row, "disable", 0) ? "0" : "1";
}

static const char *state_cell(json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        const char *error = json_get_string(json_get(row, "errors"), "resources");

        (void) buf;
        if (!error)
                return "in use";
        return json_get_bool(row, "ignored", false) ? "ignored (conflicts)" : "partly in use";
}

static void show_rules(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { "enabled", .cell = enabled_cell, .extra = 1, .fits_title = true },
                { "state", .cell = state_cell, .extra = 1, .fits_title = true },
                { "rule", "rule", .extra = 1, .fits_title = true },
                { "type", "type", .extra = 1, .fits_title = true },
                { "resources", "resources", .extra = 1, .fits_title = true },
                { "comment", "comment" },
        };

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static void show_move(Cli *c, json_object *data)
{
        json_object *along = json_get(data, "comigrated-resources");

        for (size_t i = 0; i < json_count_rows(along); i++)
                say("also %s resource '%s' in positive affinity with resource '%s' to target node '%s'\n",
                    strrchr(c->verb->path, '/') + 1, json_object_get_string(json_object_array_get_idx(along, i)),
                    get_text(data, "sid"), get_text(data, "requested-node"));
}

static void show_plan(Cli *c, json_object *data)
{
        json_object *row, *fate;

        (void) c;
        say("%s\n", get_text(data, "summary"));
        for (size_t i = 0; (row = json_get_row(json_get(data, "problems"), i)); i++)
                say("%s: %s; %s\n", get_text(row, "code"), get_text(row, "summary"), get_text(row, "action"));
        for (size_t i = 0; (row = json_get_row(json_get(data, "failures"), i)); i++)
                for (size_t k = 0; (fate = json_get_row(json_get(row, "resources"), k)); k++) {
                        if (k == 0)
                                say("\nIf %s fails:\n", get_text(row, "nodes"));
                        if (json_get(fate, "to"))
                                say("\t%s goes to %s\n", get_text(fate, "sid"), get_text(fate, "to"));
                        else
                                say("\t%s does not run%s%s\n", get_text(fate, "sid"),
                                    json_get(fate, "reason") ? ": " : "", get_text(fate, "reason"));
                }
}

static void show_enabled(Cli *c, json_object *data)
{
        show_readiness(c, data);
        show_plan(c, json_get(data, "plan"));
}

/* Sends a change, and prints a warning for each failover that it ends. `maintenance` may be NULL. */
static int send_change(Cli *c, const char *maintenance, Answer *ret)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        int r = cli_build(c, &path, &params);

        if (r != 0)
                return r;
        if (maintenance)
                client_add_param(&params, "maintenance", maintenance);
        client_add_param(&params, "warn", "1");
        r = cli_call(c, c->verb->method, path.data, &params, ret);
        run_print_warnings(ret->data);
        return r;
}

static int run_change(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = send_change(c, NULL, &a);

        if (r != 0)
                return r;
        return cli_show(c, args_get_bool(&c->args, "dry-run") ? a.data : NULL);
}

static int run_maintenance(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        return send_change(c, str_ends_with(c->verb->name, "enable") ? "1" : "0", &a);
}

static const Param ha_status_params[] = {
        { .name = "verbose", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Add the full state as JSON." },
        P_END,
};

static const Param ha_config_params[] = { { .name = "type", .text = "Only this type." }, P_END };

#define COMMANDS(ROW)                                                                                                  \
        ROW("status", "Show the manager, the nodes and the resources.", "GET", "/status/current",                      \
            .params = ha_status_params, .show = show_ha_status, .run = run_status, .subject = SUBJECT_GUESTS)          \
        ROW("enable", "Set up the watchdogs and fencing. It says what is weak, and ends with the plan.", "POST",       \
            "/enable", .show = show_enabled, .run = run_task)                                                          \
        ROW("plan", "Show what would happen if a node failed now.", "GET", "/plan", .show = show_plan)                 \
        ROW("config", "List the resources.", "GET", "/resources", .params = ha_config_params, .show = show_sections)   \
        ROW("add", "Put a guest under HA.", "POST", "/resources", .arguments = "sid", .omits = "auto-rebalance, warn", \
            .run = run_change)                                                                                         \
        ROW("set", "Change a resource, or request a state.", "PUT", "/resources/{sid}", .arguments = "sid",            \
            .omits = "auto-rebalance, domain, warn", .run = run_change)                                                \
        ROW("remove", "Remove a resource. The guest stays as it is.", "DELETE", "/resources/{sid}",                    \
            .arguments = "sid")                                                                                        \
        ROW("crm-command migrate", "Migrate it live.", "POST", "/resources/{sid}/migrate", .arguments = "sid node",    \
            .show = show_move)                                                                                         \
        ROW("crm-command relocate", "Restart it on another node.", "POST", "/resources/{sid}/relocate",                \
            .arguments = "sid node", .show = show_move)                                                                \
        ROW("crm-command stop", "Stop it, with a timeout.", "POST", "/resources/{sid}/stop",                           \
            .arguments = "sid timeout")                                                                                \
        ROW("crm-command node-maintenance enable", "Move its resources away.", "PUT", "/nodes/{member}",               \
            .arguments = "member", .omits = "maintenance, warn", .run = run_maintenance)                               \
        ROW("crm-command node-maintenance disable", "Let them return.", "PUT", "/nodes/{member}",                      \
            .arguments = "member", .omits = "maintenance, dry-run, warn", .run = run_maintenance)                      \
        ROW("crm-command disarm-ha", "Stop recovering guests.", "POST", "/status/disarm-ha",                           \
            .arguments = "resource-mode")                                                                              \
        ROW("crm-command arm-ha", "Recover guests again.", "POST", "/status/arm-ha")                                   \
        ROW("confirm-off",                                                                                             \
            "State that a lost node is powered off. Its guests restart at once: if it still runs, their disks can be " \
            "corrupted.",                                                                                              \
            "POST", "/nodes/{member}/confirm-off", .arguments = "member")                                              \
        ROW("groupconfig", "List the groups.", "GET", "/groups", .show = show_sections)                                \
        ROW("groupadd", "Add a group of nodes.", "POST", "/groups", .arguments = "group", .omits = "type, warn",       \
            .run = run_change)                                                                                         \
        ROW("groupset", "Change a group.", "PUT", "/groups/{group}", .arguments = "group", .omits = "type, warn",      \
            .run = run_change)                                                                                         \
        ROW("groupremove", "Remove a group.", "DELETE", "/groups/{group}", .arguments = "group")                       \
        ROW("rules list", "List the rules.", "GET", "/rules", .show = show_rules)                                      \
        ROW("rules add", "Add a rule.", "POST", "/rules", .arguments = "type rule", .omits = "warn",                   \
            .run = run_change)                                                                                         \
        ROW("rules set", "Change a rule.", "PUT", "/rules/{rule}", .arguments = "type rule", .omits = "warn",          \
            .run = run_change)                                                                                         \
        ROW("rules remove", "Remove a rule.", "DELETE", "/rules/{rule}", .arguments = "rule")

#define IN_PVESM(name, text, method_, path_, ...) \
        { "ha " name, text, .flags = VERB_EXACT, .method = method_, .path = HA path_, __VA_ARGS__ },
#define IN_MANAGER(name, text, method_, path_, ...) { name, text, .method = method_, .path = HA path_, __VA_ARGS__ },
#define ALIASES(group)                                                                        \
        { group "migrate", group "crm-command migrate", VERB_EXACT | VERB_LISTED },           \
                { group "relocate", group "crm-command relocate", VERB_EXACT | VERB_LISTED }, \
        {                                                                                     \
                group "rules config", group "rules list", VERB_EXACT | VERB_LISTED            \
        }

static const Verb ha_verbs[] = { COMMANDS(IN_PVESM){ 0 } };
static const Verb ha_manager_verbs[] = { COMMANDS(IN_MANAGER){ 0 } };
static const Alias ha_aliases[] = { ALIASES("ha "), { 0 } };
static const Alias ha_manager_aliases[] = { ALIASES(""), { 0 } };

const CommandTable ha_commands[] = {
        { PROGRAM_PVESM, ha_verbs, ha_aliases },
        { PROGRAM_HA_MANAGER, ha_manager_verbs, ha_manager_aliases },
        { 0 },
};
