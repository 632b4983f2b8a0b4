/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-claim`; see README.md. */
#include "core/module.h"

#include "api/request.h"
#include "api/route.h"
#include "core/problem/problem.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest-claim/double-use.h"
#include "modules/guest-claim/in-use-volume.h"
#include "modules/guest-claim/module-state.h"
#include "modules/guest-claim/pve-ha.h"
#include "modules/guest-claim/record-kinds.h"

static ModuleState state = { .size = sizeof(GuestClaimModuleState) };

GuestClaimModuleState *guest_claim_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

extern const Route claim_routes[]; /* claim-api.c */

static void claim_for_request(Request *r, const VolumeCall *call, reply_fn fn)
{
        ClaimOptions options = {
                .reclaim = params_get_bool(&r->params, "reclaim", false),
                .settle = params_get_bool(&r->params, "settle", false),
                .peer = request_get(r, "migrated-from"),
                .guest = call->op == VOLUME_ACTIVATE ? json_get_uint(call->args, "guest", 0) : 0,
        };

        claim_call(r->core, call, &options, fn, r);
}

static const ProblemCheck problem_checks[] = {
        { "guests", problems_of_blocked_starts, .order = 195 },
        { 0 },
};

const Module guest_claim_module = {
        .name = "guest-claim",
        .needs = MODULE_NEEDS("guest", "guest-domain"),
        .records = guest_claim_record_kinds,
        .state = &state,
        .routes = MODULE_ROUTES(claim_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&pve_ha_background_task, &double_use_background_task),
        .problem_checks = problem_checks,
        .hooks = {
                .check_in_use = check_in_use,
                .add_evidence = pve_ha_add_evidence,
                .call_volume = claim_for_request,
        },
        .deinit = pve_ha_end,
};
