/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `fencing`; see README.md. */
#include "api/route.h"
#include "base/try.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "modules/fencing/auto-fence.h"
#include "modules/fencing/doctor-fencing.h"
#include "modules/fencing/fence-status.h"
#include "modules/fencing/login.h"
#include "modules/fencing/module-state.h"
#include "modules/fencing/power.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/fencing-state.h"
#include "modules/fencing/upkeep.h"
#include "modules/fencing/watchdog-proof.h"
#include "wire/json-literal.h"

extern const Route fence_routes[];        /* fence-api.c */
extern const Route fence_device_routes[]; /* fence-device-api.c */

static ModuleState state = { .size = sizeof(FencingModuleState) };

FencingModuleState *fencing_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static int load_fenced_nodes(const Paths *p, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *file = NULL;

        TRY(record_load(p, &fenced_record_kind, NULL, &file, err));
        *ret = file ? json_object_get(json_get(file, "nodes")) : json_empty_object();
        return 0;
}

static const ProblemCheck problem_checks[] = {
        { "fencing", problems_of_fences, .order = 10 },
        { "fence devices", problems_of_fence_devices, .order = 20 },
        { 0 },
};

static const DoctorCheck doctor_checks[] = {
        { "fencing setup", check_fencing, .order = 195 },
        { 0 },
};

const Module fencing_module = {
        .name = "fencing",
        .needs = MODULE_NEEDS("guest", "ha-state"),
        .routes = MODULE_ROUTES(fence_routes, fence_device_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&fencing_background_task, &auto_fence_background_task,
                                                    &power_background_task, &fencing_options_background_task,
 &fence_login_background_task),
        .records = fencing_record_kinds,
        .problem_checks = problem_checks,
        .doctor_checks = doctor_checks,
        .state = &state,
        .hooks = {
                .add_evidence = watchdog_add_evidence,
                .load_fenced_nodes = load_fenced_nodes,
                .remove_storage_records = fence_login_remove,
                .fence_for_recovery = job_fence_for_recovery,
                .fence_before_takeover = job_fence_before_takeover,
        },
        .open = fencing_open,
        .close = fencing_close,
};
