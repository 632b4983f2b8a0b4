/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `drain`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/drain/drain.h"
#include "modules/drain/draining.h"
#include "modules/drain/record-kinds.h"

extern const Route drain_routes[]; /* defined in drain-api.c */

static const ProblemCheck problem_checks[] = {
        { "drains", problems_of_drains, .order = 130 },
        { 0 },
};

const Module drain_module = {
        .name = "drain",
        .needs = MODULE_NEEDS("guest", "move"),
        .routes = MODULE_ROUTES(drain_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&drain_resume_background_task),
        .records = drain_record_kinds,
        .problem_checks = problem_checks,
        .hooks = {
                .check_new_volume = draining_check,
                .remove_storage_records = draining_remove_record,
                .has_drain = draining_has_record,
        },
};
