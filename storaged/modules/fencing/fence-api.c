/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/fence: cuts a node off all shared storages, and lets it in again. */
#include <errno.h>

#include "base/message.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/config/options.h"
#include "core/nodes/nodes.h"
#include "modules/fencing/fence-node.h"
#include "modules/fencing/fence-status.h"
#include "modules/fencing/step.h"
#include "core/module.h"
#include "wire/json.h"

static void get_state(Request *r)
{
        fence_status_query(r->core, request_on_reply, r);
}

static int run_set_mode(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Request *r = data;

        (void) ret;
        TRY(node_check_quorum(r->core, NULL, err));
        TRY(MODULES_CHECK(check_fencing_mode, j, request_get(r, "mode"), err));
        return job_set_fencing_mode(j, request_get(r, "mode"), err);
}

static void set_mode(Request *r)
{
        job_begin(r->core, &(JobSpec) { .name = "options", .id = "fencing", .run = run_set_mode, .data = r },
                  request_on_reply, r);
}

static void change(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *node = request_get(r, "member");
        enum fence_node_work work = params_get_bool(&r->params, "force", false) ? FENCE_NODE_UNDO_FORCED
                                                                                : (enum fence_node_work) r->route->op;
        int n = node_locate(r->core, "member", node, &err);
        const FenceRequest request = { work, n == 0 ? r->core->node : node, request_get(r, "dead-node"), r->user };

        if (n == 0 && work != FENCE_NODE_UNDO_FORCED)
                n = error_set_param(&err, -EINVAL, "member",
                                    MSG(NODE_RUN_ANOTHER_ONE, "node '%s' is this node: run this on another one"), node);
        if (n >= 0 || n == -ENOENT) /* accept an unknown node, because it may be a former member */
                n = node_check_quorum(r->core, NULL, &err);
        if (n < 0)
                request_fail(r, n, &err);
        else
                fence_node_begin(r->core, &request, request_on_reply, r);
}

static void run_step(Request *r)
{
        const char *text = request_get(r, "params");
        AUTO_JSON *params = NULL;

        if (json_parse(text, strlen(text), &params) < 0 || !json_object_is_type(params, json_type_object))
                request_fail_status(r, 400, "params", "invalid params: use a JSON object");
        else
                fencing_step_run(r->core,
                                 &(FencingStep) { NULL, request_get(r, "storage"), request_get(r, "action"), params },
                                 request_on_reply, r);
}

static const char *const modes[] = { "manual", "auto", NULL };

static const ParamSpec mode_params[] = {
        { .name = "mode",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = modes,
          .description = "manual, or auto: fence lost nodes, and arm the watchdogs." },
        { 0 },
};

static const ParamSpec unfence_params[] = {
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .description = "Also if it has not reported a reboot. Make sure that it is powered off." },
        { .name = "dead-node",
          .max_length = 4096,
          .complete = "node",
          .description =
                  "With force, on the fenced node itself: all unfenced nodes. Make sure that they are powered off." },
        { 0 },
};

static const char *const actions[] = { "fence",
                                       "fence-check",
                                       "fence-lockspaces",
                                       "fence-probe",
                                       "fence-probe-undo",
                                       "fence-register",
                                       "fence-try",
                                       "fence-unlock",
                                       "fence-withdraw",
                                       "unfence",
                                       NULL };

static const ParamSpec step_params[] = {
        { .name = "storage", .flags = PARAM_REQUIRED, .max_length = 255, .description = "Storage id." },
        { .name = "action",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = actions,
          .description = "Action of the storage's plugin." },
        { .name = "params",
          .flags = PARAM_REQUIRED,
          .max_length = 65536,
          .description = "Its parameters, as a JSON object." },
        { 0 },
};

const Route fence_routes[] = {
        { "GET", "/cluster/fence", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Which nodes are fenced from which storages, with the proofs.", .handler = get_state },
        { "PUT", "/cluster/fence", mode_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Turns automatic fencing on or off, in cluster.cfg.", .handler = set_mode },
        { "POST", "/cluster/fence/{member}", .op = FENCE_NODE, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Cuts a node off all shared storages. The task fails unless each of them proves it.",
          .handler = change },
        { "DELETE", "/cluster/fence/{member}", unfence_params, .op = FENCE_NODE_UNDO,
          .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Lets a fenced node use the shared storages again.", .handler = change },
        { "POST", "/nodes/{node}/fence-step", step_params, .permission = PERMIT_NODES,
          .description = "This node's part of fencing a node from one storage.", .handler = run_step },
        { 0 },
};
