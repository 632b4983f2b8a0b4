/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that nodes call on each other while the cluster replaces its keys. */
#include "api/request.h"
#include "api/route.h"
#include "modules/members/key-action.h"
#include "modules/members/ring-key.h"

static int run_action(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_key_action_here(j, request_get(r, "action"), request_get(r, "key"), err);
}

static const ParamSpec action_params[] = {
        { "action", PARAM_ENUM, PARAM_REQUIRED, .values = key_actions, .description = "The step." },
        { "key", PARAM_STRING, .max_length = RING_KEY_LEN, .description = "Corosync's new key." },
        { 0 },
};

const Route keys_routes[] = {
        { "POST", "/nodes/{node}/keys", action_params, .permission = PERMIT_NODES,
          .description = "This node's part in replacing the cluster's keys.",
          .job = { "keys", "{action}", run_action } },
        { 0 },
};
