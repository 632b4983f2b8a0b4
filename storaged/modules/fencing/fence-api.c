/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/fence: cuts a node off all shared storages, and lets it in again. */
#include <errno.h>

#include "api/option-changes.h"
#include "api/params-decode.h"
#include "base/macro.h"
#include "base/message.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/nodes/nodes.h"
#include "modules/fencing/fence-node.h"
#include "modules/fencing/fence-status.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/return.h"
#include "modules/fencing/step.h"
#include "core/module.h"
#include "wire/json.h"

static int run_status(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r;
        return job_fence_status(j, ret, err);
}

static int run_change(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *node = request_get(r, "member");
        FenceRequest request = { .work = (enum fence_node_work) r->route->op, .node = node, .user = r->user };
        int n = node_locate(r->core, "member", node, &why);

        (void) ret;
        PARAMS_DECODE(&r->params, r->route->params, FenceRequest, &request);
        if (params_get_bool(&r->params, "force", false))
                request.work = FENCE_NODE_UNDO_FORCED;
        if (n < 0 && n != -ENOENT) { /* accept an unknown node, because it may be a former member */
                *err = why;
                return n;
        }
        if (n == 0 && request.work != FENCE_NODE_UNDO_FORCED)
                return error_set_param(err, -EINVAL, "member",
                                       MSG(NODE_RUN_ANOTHER_ONE, "node '%s' is this node: run this on another one"),
                                       node);
        if (n == 0)
                request.node = r->core->node;
        TRY(node_check_quorum(r->core, NULL, err));
        return job_fence_node_request(j, &request, err);
}

static int run_step(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        FencingStep step = { .node = r->core->node };
        const char *text = request_get(r, "params");
        AUTO_JSON *params = NULL;

        if (json_parse(text, strlen(text), &params) < 0 || !json_object_is_type(params, json_type_object))
                return error_set_param(err, -EINVAL, "params", "invalid params: use a JSON object");
        PARAMS_DECODE(&r->params, r->route->params, FencingStep, &step);
        step.params = params;
        return job_fencing_step(j, &step, ret, err);
}

/* `arg` is the key in cluster.cfg. */
static const ParamSpec option_params[] = {
        { .name = "mode",
          .arg = "fencing",
          .type = PARAM_ENUM,
          .values = fencing_mode_names,
          .description = "manual; auto: fence lost nodes, and arm the watchdogs; ha: do that only for HA." },
        { .name = "fence-delay",
          .arg = "fence-delay",
          .description = "The seconds for which a node must be lost before it is fenced." },
        { .name = "watchdog", .arg = "watchdog", .description = "The device on each node; default: /dev/watchdog." },
        { .name = "watchdog-timeout",
          .arg = "watchdog-timeout",
          .description = "The seconds after which the watchdog resets a node." },
        { .name = "fence-with-pve-ha",
          .arg = "fence-with-pve-ha",
          .complete = "0 1",
          .description = "Where to fence a node that Proxmox VE's HA declares dead: 1, on all shared storages; "
                         "0, nowhere. Default: on the managed storages where it holds volumes." },
        { .name = "delete", .flags = PARAM_LIST, .description = "Options that get their default again." },
        { 0 },
};

static int run_set_options(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        struct storaged_pair pairs[ELEMENTSOF(option_params)];
        FencingChange change = { pairs };

        (void) ret;
        change.n_pairs = (size_t) TRY(option_changes_read(r, pairs, err));
        if (change.n_pairs == 0)
                return error_set_param(err, -EINVAL, "mode",
                                       PUBLIC_MSG(PARAMETER_MISSING, "property is missing and it is not optional"));
        TRY(node_check_quorum(r->core, NULL, err));
        if (str_eq(pairs[0].key, "fencing"))
                TRY(MODULES_CHECK(check_fencing_mode, j, pairs[0].value ?: "manual", err));
        return job_fencing_change_options(j, &change, err);
}

static int run_return(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) r, (void) ret;
        return job_return_end_old_guests(j, err);
}

static const ParamSpec unfence_params[] = {
        { .name = "force",
          .type = PARAM_BOOLEAN,
          .description = "Also if it has not reported a reboot. Make sure that it is powered off." },
        OPTION(FenceRequest, dead_nodes, "dead-node", PARAM_STRING,
               "With force, on the fenced node itself: all unfenced nodes. Make sure that they are powered off.",
               .max_length = 4096, .complete = "node"),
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
        OPTION(FencingStep, storage, "storage", PARAM_STRING, "Storage id.", .flags = PARAM_REQUIRED,
               .max_length = 255),
        OPTION(FencingStep, action, "action", PARAM_ENUM, "Action of the storage's plugin.", .flags = PARAM_REQUIRED,
               .values = actions),
        { .name = "params",
          .flags = PARAM_REQUIRED,
          .max_length = 65536,
          .description = "Its parameters, as a JSON object." },
        { 0 },
};

const Route fence_routes[] = {
        { "GET", "/cluster/fence", .permission = PERMIT("/", PRIV_SYS_AUDIT),
          .description = "Which nodes are fenced from which storages, with the proofs.",
          .job = { "fencestatus", "cluster", run_status } },
        { "PUT", "/cluster/fence", option_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Turns automatic fencing on or off, and sets its options in cluster.cfg.",
          .job = { "options", "fencing", run_set_options } },
        { "POST", "/cluster/fence/{member}", .op = FENCE_NODE, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Cuts a node off all shared storages. The task fails unless each of them proves it.",
          .job = { "fence", "{member}", run_change } },
        { "DELETE", "/cluster/fence/{member}", unfence_params, .op = FENCE_NODE_UNDO,
          .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Lets a fenced node use the shared storages again.",
          .job = { "unfence", "{member}", run_change } },
        { "POST", "/nodes/{node}/fence-step", step_params, .permission = PERMIT_NODES,
          .description = "This node's part of fencing a node from one storage.",
          .job = { "fencestep", "{storage}", run_step } },
        { "POST", "/nodes/{node}/fence-return", .permission = PERMIT_NODES,
          .description = "Ends this fenced node's instances of the guests that were taken over.",
          .job = { "fencereturn", "guests", run_return } },
        { 0 },
};
