/* SPDX-License-Identifier: GPL-2.0-or-later */
/* High availability: the commands of Proxmox VE's ha-manager, which are also below `pvesm ha`. */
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
                        (void) strlist_adds(&keys, key);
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
        return str_skip(error, "rule '") ? "ignored (conflicts)" : "partly in use";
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

#define P_DRY_RUN { "dry-run", PARAM_BOOLEAN, .text = "Only check it, and warn if a failover would end." }
#define P_SID { .name = "sid", .flags = POS, .text = "Resource: vm:ID or unit:NAME; the default type is vm." }
#define P_GROUP { .name = "group", .flags = POS, .text = "Name of the group." }
#define P_RULE { .name = "rule", .flags = POS, .text = "Name of the rule." }
#define P_MEMBER { .name = "member", .flags = POS, .complete = "node", .text = "Name of the node." }
#define P_RULE_TYPE(flags_) \
        { .name = "type", .flags = (flags_), .complete = "node-affinity resource-affinity", .text = "Type of rule." }
#define P_COMMENT { .name = "comment", .text = "Description." }
#define P_NODES { "nodes", PARAM_LIST, .text = "Nodes with optional priorities, as n1:2,n2. The highest wins." }
#define P_CHANGE \
        { "delete", PARAM_LIST, .text = "Keys to delete." }, { "digest", .text = "Refuse if the file has changed." }
#define P_RESOURCE_KEYS                                                                                            \
        { "state", .complete = "started stopped disabled ignored", .text = "Requested state. Default: started." }, \
                { "group", .text = "HA group." },                                                                  \
                { "failback", PARAM_BOOLEAN, .text = "Move back to a node with a higher priority. Default: 1." },  \
                { "max_restart", PARAM_INTEGER, .text = "Further tries after a failed start. Default: 1." },       \
                { "max_relocate", PARAM_INTEGER, .text = "Other nodes to try after that. Default: 1." },           \
                { "volumes", PARAM_LIST, .text = "The volumes of a unit." }, { "type", .text = "vm or unit." },    \
                P_COMMENT
#define P_GROUP_KEYS                                                                                          \
        P_NODES, { "restricted", PARAM_BOOLEAN, .text = "Run only on these nodes." },                         \
                { "nofailback", PARAM_BOOLEAN, .text = "Don't move back to a node with a higher priority." }, \
                P_COMMENT
#define P_RULE_KEYS                                                                                  \
        { "resources", PARAM_LIST, .text = "Resources, as vm:100,unit:web." }, P_NODES,              \
                { "strict", PARAM_BOOLEAN, .text = "Run only on these nodes." },                     \
                { "affinity", .complete = "positive negative", .text = "Keep together, or apart." }, \
                { "disable", PARAM_BOOLEAN, .text = "Switch the rule off." }, P_COMMENT

static const Param status_params[] = {
        { "verbose", PARAM_BOOLEAN, PARAM_LOCAL, .text = "Add the full state as JSON." },
        P_END,
};
static const Param config_params[] = { { "type", .complete = "vm unit", .text = "Only this type." }, P_END };
static const Param add_params[] = {
        P_SID,     P_RESOURCE_KEYS, { "domain", .text = "Name of the libvirt domain, if it is not the id." },
        P_DRY_RUN, P_END,
};
static const Param set_params[] = { P_SID, P_RESOURCE_KEYS, P_CHANGE, P_DRY_RUN, P_END };
static const Param remove_params[] = {
        P_SID,
        { "purge", PARAM_BOOLEAN, .text = "Also remove it from the rules. Default: 1." },
        P_END,
};
static const Param move_params[] = { P_SID, { "node", .flags = POS, .complete = "node", .text = "Target." }, P_END };
static const Param stop_params[] = {
        P_SID,
        { "timeout", PARAM_INTEGER, POS, .text = "Seconds until it is killed; 0: at once." },
        P_END,
};
static const Param member_params[] = { P_MEMBER, P_END };
static const Param maintenance_params[] = { P_MEMBER, P_DRY_RUN, P_END };
static const Param disarm_params[] = {
        { "resource-mode", .flags = POS, .complete = "freeze ignore",
          .text = "freeze: resources stay as they are; ignore: they may be managed by hand." },
        P_END,
};
static const Param plan_params[] = {
        { "fail", PARAM_LIST, .complete = "node", .text = "Nodes that fail together. Default: each in turn." },
        P_END,
};
static const Param group_params[] = { P_GROUP, P_END };
static const Param group_add_params[] = { P_GROUP, P_GROUP_KEYS, P_DRY_RUN, P_END };
static const Param group_set_params[] = { P_GROUP, P_GROUP_KEYS, P_CHANGE, P_DRY_RUN, P_END };
static const Param rule_params[] = { P_RULE, P_END };
static const Param rule_list_params[] = { P_RULE_TYPE(0), { "resource", .text = "Only its rules." }, P_END };
static const Param rule_add_params[] = { P_RULE_TYPE(POS), P_RULE, P_RULE_KEYS, P_DRY_RUN, P_END };
static const Param rule_set_params[] = { P_RULE_TYPE(POS), P_RULE, P_RULE_KEYS, P_CHANGE, P_DRY_RUN, P_END };

#define COMMANDS(ROW)                                                                                                  \
        ROW("status", "Show the manager, the nodes and the resources.", status_params, "GET", "/status/current",       \
            .show = show_ha_status, .run = run_status)                                                                 \
        ROW("plan", "Show what would happen if a node failed now.", plan_params, "GET", "/plan", .show = show_plan)    \
        ROW("config", "List the resources.", config_params, "GET", "/resources", .show = show_sections)                \
        ROW("add", "Put a guest under HA.", add_params, "POST", "/resources", .run = run_change)                       \
        ROW("set", "Change a resource, or request a state.", set_params, "PUT", "/resources/{sid}", .run = run_change) \
        ROW("remove", "Remove a resource. The guest stays as it is.", remove_params, "DELETE", "/resources/{sid}")     \
        ROW("crm-command migrate", "Migrate it live.", move_params, "POST", "/resources/{sid}/migrate",                \
            .show = show_move)                                                                                         \
        ROW("crm-command relocate", "Restart it on another node.", move_params, "POST", "/resources/{sid}/relocate",   \
            .show = show_move)                                                                                         \
        ROW("crm-command stop", "Stop it, with a timeout.", stop_params, "POST", "/resources/{sid}/stop")              \
        ROW("crm-command node-maintenance enable", "Move its resources away.", maintenance_params, "PUT",              \
            "/nodes/{member}", .run = run_maintenance)                                                                 \
        ROW("crm-command node-maintenance disable", "Let them return.", member_params, "PUT", "/nodes/{member}",       \
            .run = run_maintenance)                                                                                    \
        ROW("crm-command disarm-ha", "Stop recovering guests.", disarm_params, "POST", "/status/disarm-ha")            \
        ROW("crm-command arm-ha", "Recover guests again.", no_params, "POST", "/status/arm-ha")                        \
        ROW("confirm-off",                                                                                             \
            "State that a lost node is powered off. Its guests restart at once: if it still runs, their disks can be " \
            "corrupted.",                                                                                              \
            member_params, "POST", "/nodes/{member}/confirm-off")                                                      \
        ROW("groupconfig", "List the groups.", no_params, "GET", "/groups", .show = show_sections)                     \
        ROW("groupadd", "Add a group of nodes.", group_add_params, "POST", "/groups", .run = run_change)               \
        ROW("groupset", "Change a group.", group_set_params, "PUT", "/groups/{group}", .run = run_change)              \
        ROW("groupremove", "Remove a group.", group_params, "DELETE", "/groups/{group}")                               \
        ROW("rules list", "List the rules.", rule_list_params, "GET", "/rules", .show = show_rules)                    \
        ROW("rules add", "Add a rule.", rule_add_params, "POST", "/rules", .run = run_change)                          \
        ROW("rules set", "Change a rule.", rule_set_params, "PUT", "/rules/{rule}", .run = run_change)                 \
        ROW("rules remove", "Remove a rule.", rule_params, "DELETE", "/rules/{rule}")

#define IN_PVESM(name, text, params, method, path, ...) \
        { "ha " name, text, params, VERB_EXACT, method, HA path, __VA_ARGS__ },
#define IN_MANAGER(name, text, params, method, path, ...) { name, text, params, 0, method, HA path, __VA_ARGS__ },
#define ALIASES(group)                                                                        \
        { group "migrate", group "crm-command migrate", VERB_EXACT | VERB_LISTED },           \
                { group "relocate", group "crm-command relocate", VERB_EXACT | VERB_LISTED }, \
        {                                                                                     \
                group "rules config", group "rules list", VERB_EXACT | VERB_LISTED            \
        }

const Verb ha_verbs[] = { COMMANDS(IN_PVESM){ 0 } };
const Verb ha_manager_verbs[] = { COMMANDS(IN_MANAGER){ 0 } };
const Alias ha_aliases[] = { ALIASES("ha "), { 0 } };
const Alias ha_manager_aliases[] = { ALIASES(""), { 0 } };
