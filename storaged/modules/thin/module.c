/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `thin`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "modules/thin/doctor-thin.h"
#include "modules/thin/inflate.h"
#include "modules/thin/temp-extension.h"
#include "modules/thin/module-state.h"
#include "modules/thin/record-kinds.h"
#include "modules/thin/thin.h"

extern const Route thin_routes[]; /* thin-api.c */

static ModuleState state = { .size = sizeof(ThinModuleState) };

ThinModuleState *thin_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static bool grows_thin_disks(const Core *c)
{
        return thin_module_state(c)->watch;
}

static const ProblemCheck problem_checks[] = {
        { "thin disks", problems_of_thin_disks, .order = 120 },
        { 0 },
};

static const DoctorCheck doctor_checks[] = {
        { "thin disks", check_thin_nodes, .order = 220 },
        { 0 },
};

const Module thin_module = {
        .name = "thin",
        .needs = MODULE_NEEDS("fencing", "guest", "guest-control", "guest-domain", "proxmox"),
        .routes = MODULE_ROUTES(thin_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&temp_extension_background_task, &thin_background_task,
                                                    &inflate_background_task),
        .records = thin_record_kinds,
        .problem_checks = problem_checks,
        .doctor_checks = doctor_checks,
        .state = &state,
        .hooks = {
                .count_operations = thin_count_changes,
                .grows_thin_disks = grows_thin_disks,
        },
        .deinit = thin_end_watch,
};
