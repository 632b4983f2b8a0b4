/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/ha: high availability, with the routes of Proxmox VE 8 and 9. */
#include <errno.h>

#include "api/hidden.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/nodes/nodes.h"
#include "modules/ha/admin.h"
#include "modules/ha/failure-plan.h"
#include "modules/ha/losses.h"
#include "modules/ha/sections.h"
#include "modules/ha/setup.h"
#include "modules/ha/status.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/*
 * Refuses a request that names a guest on which the caller has NoAccess, because a privilege on / does not override
 * that.
 */
static int check_resources(const Request *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        alloc_check(strlist_split(&ids, request_get(r, "resources") ?: "", ",; ") >= 0);
        if (request_get(r, "sid"))
                strlist_append(&ids, request_get(r, "sid"));
        if (request_get(r, "domain"))
                strlist_append(&ids, request_get(r, "domain"));
        VEC_EACH (id, &ids)
                if (!str_skip(*id, "unit:") && hidden_is_resource(r, str_skip(*id, "vm:") ?: *id))
                        return error_set(err, -EACCES,
                                         MSG(PERMISSION_CHECK_FAILED, "Permission check failed: " HIDDEN_TEXT));
        return 0;
}

static int check_request(Request *r, struct storaged_error *err)
{
        TRY(check_resources(r, err));
        TRY(ha_check_host(r->core, err));
        return str_eq(r->route->method, "GET") ? 0 : node_check_quorum(r->core, NULL, err);
}

/* Reads the section's id from the request. The caller frees *ret, which stays NULL if the request has no id. */
static int get_id(const Request *r, enum ha_file file, char **ret, const char **ret_domain, struct storaged_error *err)
{
        static const char *const params[HA_FILE_MAX] = {
                [HA_FILE_RESOURCES] = "sid",
                [HA_FILE_GROUPS] = "group",
                [HA_FILE_RULES] = "rule",
        };
        const char *id = request_get(r, params[file]);

        if (id && file == HA_FILE_RESOURCES)
                return ha_resource_id_resolve(id, ret, ret_domain, err);
        if (id)
                str_assign(ret, id);
        return 0;
}

/* --- reading and editing resources, groups and rules; the route's `op` selects the configuration file */

static int run_read(Job *j, const Request *r, struct storaged_error *err)
{
        enum ha_file file = (enum ha_file) r->route->op;
        const char *resource = request_get(r, "resource");
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(freep) char *id = NULL;
        AUTO(freep) char *sid = NULL;

        TRY(get_id(r, file, &id, NULL, err));
        if (resource)
                TRY(ha_resource_id_resolve(resource, &sid, NULL, err));
        TRY(job_ha_store_load(j, &s, err));
        return ha_sections_write(&s, file, &(HaSectionFilter) { id, request_get(r, "type"), sid }, job_get_text(j),
                                 err);
}

static int check_delete(const Request *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList keys = STRLIST_INIT;

        if (strlist_split(&keys, request_get(r, "delete") ?: "", ",; ") < 0)
                return error_oom(err);
        for (size_t i = 0; i < keys.n; i++) {
                const ParamSpec *p = r->route->params;

                while (p->name && !str_eq(p->arg, keys.items[i]))
                        p++;
                if (!p->name)
                        return error_set_param(err, -EINVAL, "delete", MSG(NO_SUCH_OPTION, "no such option '%.64s'"),
                                               keys.items[i]);
        }
        return 0;
}

/* Returns a rule's list of resources, with ids in place of the guests' names that are not valid as ids. */
static int resolve_resources(const Request *r, char **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        if (!request_get(r, "resources"))
                return 0;
        alloc_check(strlist_split(&words, request_get(r, "resources"), ",; ") >= 0);
        VEC_EACH (word, &words) {
                AUTO(freep) char *id = NULL;

                if (str_skip(*word, "vm:") && ha_resource_id_resolve(*word, &id, NULL, NULL) >= 0)
                        str_assign(word, id);
        }
        *ret = strlist_join(&words, ",");
        return *ret ? 0 : error_oom(err);
}

/* Answers with the warnings if the caller has asked for them. Otherwise the answer is null, as in Proxmox VE. */
static void set_warnings(const Request *r, const StrList *warnings, json_object **ret)
{
        if (!params_get_bool(&r->params, "warn", false) && !params_get_bool(&r->params, "dry-run", false))
                return;
        *ret = JSON_OBJECT(J_VALUE("warnings", json_array()));
        VEC_EACH (text, warnings)
                json_array_append(json_get(*ret, "warnings"), json_string(*text));
}

static int run_edit(Job *j, const Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList warnings = STRLIST_INIT;
        struct storaged_pair pairs[16];
        AUTO(freep) char *id = NULL, *resources = NULL;
        const char *domain = NULL;
        HaEdit edit = { .file = (enum ha_file) r->route->op, .pairs = pairs, .purges = true };

        PARAMS_DECODE(&r->params, r->route->params, HaEdit, &edit);
        if (str_eq(r->route->method, "POST"))
                edit.kind = HA_EDIT_ADD;
        else if (str_eq(r->route->method, "PUT"))
                edit.kind = HA_EDIT_SET;
        else
                edit.kind = HA_EDIT_REMOVE;
        TRY(get_id(r, edit.file, &id, &domain, err));
        TRY(resolve_resources(r, &resources, err));
        edit.id = id;
        if (edit.kind == HA_EDIT_ADD && domain && !request_get(r, "domain"))
                pairs[edit.n_pairs++] = (struct storaged_pair) { "domain", domain };
        for (const ParamSpec *p = r->route->params; p && p->name && edit.n_pairs < ELEMENTSOF(pairs); p++) {
                const char *value = p->arg ? request_get(r, p->name) : NULL;

                if (str_eq(p->name, "resources"))
                        value = resources;
                if (value && p->type == PARAM_BOOLEAN)
                        value = params_get_bool(&r->params, p->name, false) ? "1" : "0";
                if (value)
                        pairs[edit.n_pairs++] = (struct storaged_pair) { p->arg, value };
        }
        TRY(check_delete(r, err));
        if (params_get_bool(&r->params, "dry-run", false))
                TRY(job_ha_try_edit(j, &edit, &warnings, err));
        else
                TRY(job_ha_configure(j, &edit, &warnings, err));
        set_warnings(r, &warnings, ret);
        return 0;
}

static int run_sections(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(check_request(r, err));
        return str_eq(r->route->method, "GET") ? run_read(j, r, err) : run_edit(j, r, ret, err);
}

/* --- showing HA's status and running its commands; the route's `op` is an enum op */

enum op { STATUS, MANAGER_STATUS, PLAN, TARGETS, MIGRATE, RELOCATE, STOP, MAINTENANCE, CONFIRM_OFF, DISARM, ARM };

static int write_status(Job *j, enum op op, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };

        TRY(job_ha_view_load(j, &v, err));
        if (op == MANAGER_STATUS)
                ha_manager_status_write(job_get_core(j), &v, job_get_text(j));
        else if (ha_status_write(job_get_core(j), &v, job_get_text(j)) < 0)
                return error_oom(err);
        return 0;
}

static int set_maintenance(Job *j, const Request *r, json_object **ret, struct storaged_error *err)
{
        const bool is_on = params_get_bool(&r->params, "maintenance", false);
        AUTO(strlist_deinit) StrList warnings = STRLIST_INIT;
        const char *node = request_get(r, "member");

        if (is_on)
                TRY(job_ha_predict_losses(j, &(HaChange) { .maintained_node = node }, &warnings, err));
        if (!params_get_bool(&r->params, "dry-run", false))
                TRY(job_ha_set_maintenance(j, node, is_on, err));
        set_warnings(r, &warnings, ret);
        return 0;
}

static int run_op(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        enum op op = (enum op) r->route->op;
        AUTO(freep) char *id = NULL;

        TRY(check_request(r, err));
        TRY(get_id(r, HA_FILE_RESOURCES, &id, NULL, err));
        switch (op) {
        case PLAN:
                return job_ha_failure_plan(j, request_get(r, "fail"), ret, err);
        case TARGETS:
                return job_ha_list_targets(j, id, params_get_bool(&r->params, "online", true), ret, err);
        case MIGRATE:
        case RELOCATE:
                return job_ha_move(j, id, request_get(r, "node"), op == MIGRATE, ret, err);
        case STOP:
                return job_ha_stop(j, id, (unsigned) params_get_int(&r->params, "timeout", 0), err);
        case MAINTENANCE:
                return set_maintenance(j, r, ret, err);
        case CONFIRM_OFF:
                return job_ha_confirm_off(j, request_get(r, "member"), err);
        case DISARM:
                return job_ha_set_mode(
                        j, str_eq(request_get(r, "resource-mode"), "freeze") ? HA_DISARMED_FREEZE : HA_DISARMED_IGNORE,
                        err);
        case ARM:
                return job_ha_set_mode(j, HA_ARMED, err);
        default:
                return write_status(j, op, err);
        }
}

static int run_probe(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_ha_probe_setup(j, ret, err);
}

static void list_index(Request *r)
{
        static const char *const top[] = { "status", "resources", "groups", "rules", "plan", NULL };
        static const char *const status[] = { "current", "manager_status", "disarm-ha", "arm-ha", NULL };

        request_reply_index(r, r->route->op ? "name" : "id", r->route->op ? status : top);
}

/* --- the routes' parameters; those with `arg` are also keys in the configuration file */

#define WORDS(...) ((const char *const[]) { __VA_ARGS__, NULL })
#define KEY(name_, text, ...) { .name = name_, .arg = name_, .description = text, __VA_ARGS__ }
#define FLAG(name_, text) KEY(name_, text, .type = PARAM_BOOLEAN)
#define TRIES(name_, text) KEY(name_, text, .type = PARAM_INTEGER, .max = HA_TRIES_MAX)
#define LIST(name_, text) KEY(name_, text, .flags = PARAM_LIST, .max_length = 65536)
#define COMMENT KEY("comment", "Description.", .flags = PARAM_EMPTY | PARAM_MULTILINE)
#define NODES LIST("nodes", "Nodes, each with an optional priority: n1:2,n2. The highest wins.")
#define ID(name_, text) { .name = name_, .flags = PARAM_REQUIRED, .max_length = 260, .description = text }
#define TYPE(flags_, ...) \
        OPTION(HaEdit, type, "type", PARAM_ENUM, "Type of the entry.", .flags = flags_, .values = WORDS(__VA_ARGS__))
#define WARN { "warn", PARAM_BOOLEAN, .description = "Answer with a warning for each failover that the change ends." }
#define DRY_RUN { "dry-run", PARAM_BOOLEAN, .description = "Only check it, and warn if a failover would end." }
#define CHANGE                                                                                               \
        OPTION(HaEdit, unset, "delete", PARAM_STRING, "Keys to delete.", .flags = PARAM_LIST | PARAM_EMPTY), \
                OPTION(HaEdit, digest, "digest", PARAM_STRING, "Refuse if the file has another digest.",     \
                       .max_length = 64)
#define RESOURCE_KEYS                                                                                     \
        TYPE(0, "vm", "unit"),                                                                            \
                KEY("state", "Requested state; default: started.", .type = PARAM_ENUM,                    \
                    .values = WORDS("started", "stopped", "enabled", "disabled", "ignored")),             \
                KEY("group", "HA group.", .max_length = 128),                                             \
                FLAG("failback", "Move it back when a node with a higher priority returns; default: 1."), \
                TRIES("max_restart", "Further tries on a node after a failed start; default: 1."),        \
                TRIES("max_relocate", "Other nodes to try after that; default: 1."),                      \
                FLAG("auto-rebalance", "Stored, but not used."),                                          \
                KEY("domain", "Name of the libvirt domain, if it is not the id.", .max_length = 255),     \
                LIST("volumes", "The volumes of a unit."), COMMENT
#define GROUP_KEYS                                                               \
        TYPE(0, "group"), NODES, FLAG("restricted", "Run only on these nodes."), \
                FLAG("nofailback", "Don't move back when a node with a higher priority returns."), COMMENT
#define RULE_KEYS                                                                                            \
        LIST("resources", "Resources: vm:100,unit:web."), NODES, FLAG("strict", "Run only on these nodes."), \
                KEY("affinity", "Keep together, or apart.", .type = PARAM_ENUM,                              \
                    .values = WORDS("positive", "negative")),                                                \
                FLAG("disable", "The rule has no effect."), COMMENT
#define RULE_TYPE(flags_) TYPE(flags_, "node-affinity", "resource-affinity")

static const ParamSpec resource_list[] = { TYPE(0, "vm", "ct", "unit"), { 0 } };
static const ParamSpec resource_add[] = {
        ID("sid", "vm:ID or unit:NAME; the default type is vm. The ID may be any name of libvirt."),
        RESOURCE_KEYS,
        OPTION(HaEdit, accepts_softdog, "accept-softdog", PARAM_BOOLEAN,
               "Add it although only softdog would keep a lost node from its disks."),
        DRY_RUN,
        WARN,
        { 0 }
};
static const ParamSpec resource_set[] = { RESOURCE_KEYS, CHANGE, DRY_RUN, WARN, { 0 } };
static const ParamSpec resource_remove[] = {
        OPTION(HaEdit, purges, "purge", PARAM_BOOLEAN, "Also remove it from the rules; default: 1."),
        { 0 },
};
static const ParamSpec group_add[] = { ID("group", "Name of the group."), GROUP_KEYS, DRY_RUN, WARN, { 0 } };
static const ParamSpec group_set[] = { GROUP_KEYS, CHANGE, DRY_RUN, WARN, { 0 } };
static const ParamSpec rule_list[] = {
        RULE_TYPE(0),
        { .name = "resource", .description = "Only the rules of this resource." },
        { 0 },
};
static const ParamSpec rule_add[] = {
        ID("rule", "Name of the rule."), RULE_TYPE(PARAM_REQUIRED), RULE_KEYS, DRY_RUN, WARN, { 0 }
};
static const ParamSpec rule_set[] = { RULE_TYPE(0), RULE_KEYS, CHANGE, DRY_RUN, WARN, { 0 } };
static const ParamSpec move_params[] = {
        { "node", .flags = PARAM_REQUIRED, .max_length = 260, .complete = "node", .description = "Target node." },
        { 0 },
};
static const ParamSpec target_params[] = {
        { "online", PARAM_BOOLEAN, .description = "1 (default): for a migration; 0: for a relocation." },
        { 0 },
};
static const ParamSpec stop_params[] = {
        { "timeout", PARAM_INTEGER, PARAM_REQUIRED, 0, INT32_MAX,
          .description = "Seconds until it is killed; 0: at once." },
        { 0 },
};
static const ParamSpec node_params[] = {
        { "maintenance", PARAM_BOOLEAN, PARAM_REQUIRED, .description = "Move its resources away, and keep them away." },
        DRY_RUN,
        WARN,
        { 0 },
};
static const ParamSpec disarm_params[] = {
        { "resource-mode", PARAM_ENUM, PARAM_REQUIRED, .values = WORDS("freeze", "ignore"),
          .description = "freeze: resources stay as they are; ignore: they may be managed by hand." },
        { 0 },
};
static const ParamSpec plan_params[] = {
        { .name = "fail",
          .flags = PARAM_LIST,
          .complete = "node",
          .description = "Nodes that fail together. Default: each in turn." },
        { 0 },
};

/* clang-format off */
#define ROW(method, path, params, op_, privilege, run_, text) \
        { method, "/cluster/ha" path, params, .op = op_, .permission = PERMIT("/", privilege), .description = text, \
          .job = { "ha", "", run_ } }
#define READ(path, params, op_, run_, text) ROW("GET", path, params, op_, PRIV_SYS_AUDIT, run_, text)
#define WRITE(method, path, params, op_, run_, text) ROW(method, path, params, op_, PRIV_SYS_CONSOLE, run_, text)
/* clang-format on */

const Route ha_routes[] = {
        { "GET", "/cluster/ha", .permission = PERMIT("/", PRIV_SYS_AUDIT), .description = "Index.",
          .handler = list_index },
        { "GET", "/cluster/ha/status", .op = 1, .permission = PERMIT_USER, .description = "Index.",
          .handler = list_index },
        READ("/status/current", NULL, STATUS, run_op, "The state of the manager, the nodes and the resources."),
        READ("/status/manager_status", NULL, MANAGER_STATUS, run_op, "The same by node and resource."),
        WRITE("POST", "/status/disarm-ha", disarm_params, DISARM, run_op, "Disarms HA: no guest is recovered."),
        WRITE("POST", "/status/arm-ha", NULL, ARM, run_op, "Arms HA again."),
        READ("/plan", plan_params, PLAN, run_op, "What would happen if nodes failed now."),
        READ("/resources", resource_list, HA_FILE_RESOURCES, run_sections, "The HA resources."),
        WRITE("POST", "/resources", resource_add, HA_FILE_RESOURCES, run_sections, "Puts a guest under HA."),
        READ("/resources/{sid}", NULL, HA_FILE_RESOURCES, run_sections, "One HA resource."),
        WRITE("PUT", "/resources/{sid}", resource_set, HA_FILE_RESOURCES, run_sections, "Changes an HA resource."),
        WRITE("DELETE", "/resources/{sid}", resource_remove, HA_FILE_RESOURCES, run_sections,
              "Removes an HA resource. The guest stays as it is."),
        READ("/resources/{sid}/targets", target_params, TARGETS, run_op, "The nodes that a resource may move to."),
        WRITE("POST", "/resources/{sid}/migrate", move_params, MIGRATE, run_op, "Requests a live migration."),
        WRITE("POST", "/resources/{sid}/relocate", move_params, RELOCATE, run_op,
              "Requests a stop, and a start on another node."),
        WRITE("POST", "/resources/{sid}/stop", stop_params, STOP, run_op, "Requests a stop with a timeout."),
        READ("/groups", NULL, HA_FILE_GROUPS, run_sections, "The HA groups."),
        WRITE("POST", "/groups", group_add, HA_FILE_GROUPS, run_sections, "Adds an HA group."),
        READ("/groups/{group}", NULL, HA_FILE_GROUPS, run_sections, "One HA group."),
        WRITE("PUT", "/groups/{group}", group_set, HA_FILE_GROUPS, run_sections, "Changes an HA group."),
        WRITE("DELETE", "/groups/{group}", NULL, HA_FILE_GROUPS, run_sections, "Removes an HA group."),
        READ("/rules", rule_list, HA_FILE_RULES, run_sections, "The HA rules."),
        WRITE("POST", "/rules", rule_add, HA_FILE_RULES, run_sections, "Adds an HA rule."),
        READ("/rules/{rule}", NULL, HA_FILE_RULES, run_sections, "One HA rule."),
        WRITE("PUT", "/rules/{rule}", rule_set, HA_FILE_RULES, run_sections, "Changes an HA rule."),
        WRITE("DELETE", "/rules/{rule}", NULL, HA_FILE_RULES, run_sections, "Removes an HA rule."),
        WRITE("PUT", "/nodes/{member}", node_params, MAINTENANCE, run_op, "Begins or ends the maintenance of a node."),
        WRITE("POST", "/nodes/{member}/confirm-off", NULL, CONFIRM_OFF, run_op,
              "States that a lost node is powered off, so that its guests restart."),
        { "GET", "/nodes/{node}/ha/setup", .permission = PERMIT_NODES,
          .description = "What on this node decides whether HA is safe.", .job = { "ha", "setup", run_probe } },
        { 0 },
};
