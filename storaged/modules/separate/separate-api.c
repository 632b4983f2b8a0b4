/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/separate: a node leaves the cluster, with its guests and a storage of its own. */
#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "api/request.h"
#include "base/try.h"
#include "core/config/schema.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/links.h"
#include "modules/san/lun/lun.h"
#include "modules/separate/separate.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define OP_PLAN (-1)
#define OP_RELEASE (-2)

static int add_properties(const Request *r, json_object *o, struct storaged_error *err)
{
        const Type *type = request_get(r, "type") ? schema_find(r->core->schema, request_get(r, "type")) : NULL;
        json_object *plain = json_ensure(o, "properties", json_empty_object);
        json_object *secrets = json_ensure(o, "secrets", json_empty_object);

        if (!(plain && secrets))
                TRY(-ENOMEM);
        for (size_t i = r->params.n_path; i < r->params.n; i++) {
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
                JSON_SET(property && (property->flags & STORAGED_PROPERTY_SECRET) ? secrets : plain,
                         J_STRING(p->name, p->value));
        }
        return 0;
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
        JSON_SET(o, J_STRING("node", node), J_STRING("user", r->user), J_TEXT("wwid", wwid));
        return add_properties(r, o, err);
}

/* Makes the other node's answer the answer to the request, if the request's job still waits for it. */
static void on_passed_on(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err)
{
        JobCall *call = userdata;

        if (call->job)
                request_on_passed_on(call->place, status, body, len, err);
        job_call_done(call, NULL, NULL);
}

/* Forwards the request to another cluster member, because a node does not run the commands of its own separation. */
static int pass_on(Job *j, Request *r, struct storaged_error *err)
{
        AUTO(freep) char *target = xstrndup(r->target, strcspn(r->target, "?"));
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *runner = separate_find_runner(r->core);
        JobCall *call;
        int n;

        if (!runner || r->from_node)
                return error_set(err, -EHOSTDOWN,
                                 MSG(NODE_SEES_NO_OTHER_MEMBER_CLUSTER,
                                     "node '%s' sees no other member of a cluster: check pvesm cluster status"),
                                 r->core->node);
        for (size_t i = r->params.n_path; i < r->params.n; i++)
                everywhere_add_param(&form, r->params.items[i].name, r->params.items[i].value);
        if (strbuf_error(&form) < 0)
                return -ENOMEM;
        TRY(params_add(&r->params, "runner", runner, err));
        r->to_node = request_get(r, "runner");
        call = job_call_new(j, err, "waiting for node '%s'", r->to_node);
        if (!call)
                return err->code;
        call->place = r;
        n = links_pass_on(r->core->links,
                          &(LinkCall) { .node = r->to_node,
                                        .method = r->method,
                                        .target = target,
                                        .user = r->user,
                                        .body = form.data,
                                        .len = form.len },
                          on_passed_on, call, err);
        if (n < 0)
                job_call_done(call, NULL, NULL);
        TRY(job_call_wait(call, NULL, NULL, NULL, err));
        return n;
}

/* Runs a command on the node that it separates. */
static int run_on_leaving_node(Job *j, Request *r, struct storaged_error *err)
{
        if (r->route->op == SEPARATE_ISOLATE)
                return job_separate_leave(j, err);
        if (r->route->op == SEPARATE_ABORT && rejoin_is_possible(r->core))
                return job_separate_rejoin(j, err);
        return pass_on(j, r, err);
}

static int run_command(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *request = json_checked(params_to_args(&r->params, r->route->params));

        TRY(decode(r, request, err));
        if (str_eq(request_get(r, "member"), r->core->node))
                return run_on_leaving_node(j, r, err);
        if (r->route->op == OP_PLAN)
                return job_separate_plan(j, request, ret, err);
        if (r->route->op == OP_RELEASE)
                return job_separate_release(j, request_get(r, "member"), r->user, err);
        return job_separate_command(j, (enum separate_phase) r->route->op, request, err);
}

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_separate_show(j, request_get(r, "member"), ret, err);
}

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_separate_list(j, ret, err);
}

static int run_work(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *text = request_get(r, "args");
        AUTO_JSON *args = NULL;

        if (json_parse(text, strlen(text), &args) < 0 || !json_object_is_type(args, json_type_object))
                return error_set_param(err, -EINVAL, "args", "expected a JSON object");
        return job_separate_work(j, request_get(r, "work"), args, ret, err);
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
                .description = (text), .job = { "separate", "{member}", run_command }

const Route separate_routes[] = {
        { "GET", "/cluster/separate", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Separations of nodes, finished or not.", .job = { "separate", "status", run_list } },
        { "GET", "/cluster/separate/{member}", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "The steps, volumes and proof of a separation.", .job = { "separate", "status", run_show } },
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
          .description = "This node's part of a step of a separation.", .job = { "separate", "{work}", run_work } },
        { 0 },
};
