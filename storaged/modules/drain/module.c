/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `drain`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/drain/drain.h"

extern const Route drain_routes[]; /* defined in drain-api.c */

const Module drain_module = {
        .name = "drain",
        .needs = MODULE_NEEDS("guest", "move"),
        .routes = MODULE_ROUTES(drain_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&drain_resume_background_task),
};
