/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/separate: a node leaves the cluster, with its guests and a storage of its own. */
#include <errno.h>

#include "base/message.h"
#include "api/request.h"
#include "core/config/schema.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/links.h"
#include "modules/san/lun.h"
#include "modules/separate/separate.h"
#include "wire/json-rows.h"

#define OP_PLAN (-1)
#define OP_RELEASE (-2)

static int add_properties(const Request *r, json_object *o, struct storaged_error *err)
{
        const Type *type = request_get(r, "type") ? schema_find(r->core->schema, request_get(r, "type")) : NULL;
        json_object *plain = json_ensure(o, "properties", json_object_new_object);
        json_object *secrets = json_ensure(o, "secrets", json_object_new_object);
        int n = plain && secrets ? 0 : -ENOMEM;

        for (size_t i = r->params.n_path; n >= 0 && i < r->params.n; i++) {
                const Param *p = &r->params.items[i];
                const ParamSpec *spec = param_spec_find(r->route->params, p->name);
                const Property *property = type ? type_find_property(type, p->name) : NULL;

                if (spec && spec->arg)
                        continue;
                if (!request_get(r, "type"))
                        return error_set_param(err, -EINVAL, p->name,
                                               MSG(ONLY_NEW_STORAGE_TAKES_PROPERTIES,
                                                   "only a new storage takes properties: add --type"));
                if (str_eq(p->name, "nodes"))
                        return error_set_param(err, -EINVAL, p->name,
                                               MSG(ALWAYS_RESTRICTED_NODE_LEAVES,
                                                   "the storage is always restricted to the node that leaves"));
                n = json_add_string(property && (property->flags & STORAGED_PROPERTY_SECRET) ? secrets : plain, p->name,
                                    p->value);
        }
        return n;
}

static int decode(const Request *r, json_object *o, struct storaged_error *err)
{
        const char *node = request_get(r, "member");
        char wwid[WWID_SIZE] = "";

        if ((r->route->op == SEPARATE_ISOLATE || r->route->op == OP_RELEASE) &&
            !str_eq(request_get(r, "confirm"), node))
                return error_set_param(err, -EINVAL, "confirm",
                                       MSG(EXPECTED_NODE_NAME, "expected the node's name, '%s'; nothing was changed"),
                                       node);
        if (request_get(r, "wwid") && !str_eq(request_get(r, "type"), VOLUME_GROUP_PLUGIN))
                return error_set_param(err, -EINVAL, "wwid", "a LUN needs --type " VOLUME_GROUP_PLUGIN);
        if (request_get(r, "wwid") && luns_resolve(r->core, request_get(r, "wwid"), wwid, err) < 0)
                return -EINVAL;
        if (json_add_string(o, "node", node) < 0 || json_add_string(o, "user", r->user) < 0 ||
            json_add_text(o, "wwid", wwid) < 0)
                return -ENOMEM;
        return add_properties(r, o, err);
}

/* Forwards the request to another cluster member, because a node does not run the commands of its own separation. */
static int pass_on(Request *r, struct storaged_error *err)
{
        AUTO(freep) char *target = strndup(r->target, strcspn(r->target, "?"));
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *runner = separate_find_runner(r->core);

        if (!runner || r->from_node)
                return error_set(err, -EHOSTDOWN,
                                 MSG(NODE_SEES_NO_OTHER_MEMBER_CLUSTER,
                                     "node '%s' sees no other member of a cluster: check pvesm cluster status"),
                                 r->core->node);
        for (size_t i = r->params.n_path; i < r->params.n; i++)
                everywhere_add_param(&form, r->params.items[i].name, r->params.items[i].value);
        if (!target || strbuf_error(&form) < 0 || params_add(&r->params, "runner", runner, err) < 0)
                return -ENOMEM;
        r->to_node = request_get(r, "runner");
        return links_pass_on(r->core->links,
                             &(LinkCall) { .node = r->to_node,
                                           .method = r->method,
                                           .target = target,
                                           .user = r->user,
                                           .body = form.data,
                                           .len = form.len },
                             request_on_passed_on, r, err);
}

static void run_command(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *request = params_to_args(&r->params, r->route->params);
        bool is_leaving = str_eq(request_get(r, "member"), r->core->node);
        int n = decode(r, request, &err);

        if (n < 0)
                request_fail(r, n, &err);
        else if (!is_leaving && r->route->op == OP_PLAN)
                separate_plan(r->core, request, request_on_reply, r);
        else if (!is_leaving && r->route->op == OP_RELEASE)
                separate_release(r->core, request, request_on_reply, r);
        else if (!is_leaving)
                separate_begin(r->core, (enum separate_phase) r->route->op, request, request_on_reply, r);
        else if (r->route->op == SEPARATE_ISOLATE)
                separate_leave(r->core, request_on_reply, r);
        else if (r->route->op == SEPARATE_ABORT && rejoin_is_possible(r->core))
                rejoin_begin(r->core, request_on_reply, r);
        else if (pass_on(r, &err) < 0)
                request_fail(r, -ENOMEM, &err);
}

static void get_status(Request *r)
{
        separate_status(r->core, request_get(r, "member"), request_on_reply, r);
}

static void run_work(Request *r)
{
        const char *text = request_get(r, "args");
        AUTO_JSON *args = NULL;

        if (json_parse(text, strlen(text), &args) < 0 || !json_object_is_type(args, json_type_object))
                request_fail_status(r, 400, "args", "expected a JSON object");
        else
                separate_work(r->core, request_get(r, "work"), args, request_on_reply, r);
}

#define P_BWLIMIT                                                        \
        { .name = "bwlimit",                                             \
          .type = PARAM_INTEGER,                                         \
          .max = INT32_MAX,                                              \
          .description = "Limit for moving volumes, in KiB/s; 0: none.", \
          .arg = "bwlimit" }

static const ParamSpec target_params[] = {
        { .name = "storage",
          .max_length = 255,
          .complete = "storage",
          .description = "The node's own storage.",
          .arg = "storage" },
        { .name = "type",
          .max_length = 63,
          .complete = "type",
          .description = "Create it with this type, and the properties given.",
          .arg = "type" },
        { .name = "wwid",
          .max_length = 128,
          .description = "For lvm: create the volume group on this empty LUN.",
          .arg = "wwid" },
        { .name = "content", .flags = PARAM_LIST, .description = "What may be stored there." },
        { .name = "keyring",
          .flags = PARAM_MULTILINE,
          .max_length = 65536,
          .description = "Content of a keyring file." },
        P_BWLIMIT,
        { 0 },
};
static const ParamSpec move_params[] = { P_BWLIMIT, { 0 } };
static const ParamSpec no_params[] = { { 0 } };
static const ParamSpec isolate_params[] = {
        { .name = "confirm",
          .flags = PARAM_REQUIRED,
          .max_length = 255,
          .description = "The node's name again.",
          .arg = "confirm" },
        { 0 },
};
static const ParamSpec work_params[] = {
        { .name = "work", .type = PARAM_NAME, .flags = PARAM_REQUIRED, .description = "What to do." },
        { .name = "args", .flags = PARAM_REQUIRED, .max_length = REQUEST_BODY_MAX, .description = "A JSON object." },
        { 0 },
};

/*
 * Only root may run these commands: the node takes all secrets of the cluster along, and a new storage can name any
 * path on it.
 */
#define COMMAND(name, params, op_, text)                                                            \
        "POST", "/cluster/separate/{member}/" name, params, .op = (op_), .permission = PERMIT_ROOT, \
                .description = (text), .handler = run_command

const Route separate_routes[] = {
        { "GET", "/cluster/separate", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Separations of nodes, finished or not.", .handler = get_status },
        { "GET", "/cluster/separate/{member}", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The steps, volumes and proof of a separation.", .handler = get_status },
        { COMMAND("plan", target_params, OP_PLAN, "What a separation would do, and what blocks it. Changes nothing."),
          .flags = ROUTE_ANY_PROPERTY },
        { COMMAND("prepare", target_params, SEPARATE_PREPARE,
                  "Creates the node's own storage and proves it exclusive; a task."),
          .flags = ROUTE_ANY_PROPERTY },
        { COMMAND("move", move_params, SEPARATE_MOVE, "Moves the volumes of the node's guests there; a task.") },
        { COMMAND("detach", no_params, SEPARATE_DETACH, "Takes all shared storages away from the node; a task.") },
        { COMMAND("verify", no_params, SEPARATE_VERIFY, "Tries every storage from both sides; a task.") },
        { COMMAND("isolate", isolate_params, SEPARATE_ISOLATE,
                  "Takes the node out of the cluster, for good; a task.") },
        { COMMAND("release", isolate_params, OP_RELEASE,
                  "Ends the reservations of the LUNs. They must be unmapped from the node that has left; a task.") },
        { COMMAND("abort", move_params, SEPARATE_ABORT,
                  "Undoes all steps, unless the node was told to leave; a task.") },
        { "POST", "/nodes/{node}/separate", work_params, .permission = PERMIT_NODES,
          .description = "This node's part of a step of a separation.", .handler = run_work },
        { 0 },
};
