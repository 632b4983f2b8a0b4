/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `top`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/top/metrics.h"
#include "modules/top/module-state.h"
#include "modules/top/problems.h"
#include "modules/top/sampler.h"

extern const Route top_routes[]; /* top-api.c */

static ModuleState state = { .size = sizeof(TopModuleState) };

TopModuleState *top_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static void free_figures(Core *c)
{
        TopModuleState *top = top_module_state(c);

        interval_deinit(&top->interval);
        metered_luns_deinit(&top->luns);
        metered_disks_deinit(&top->disks);
}

static const ProblemCheck problem_checks[] = {
        { "slow paths", problems_of_slow_paths, .order = 145 },
        { 0 },
};

const Module top_module = {
        .name = "top",
        .needs = MODULE_NEEDS("guest", "san"),
        .routes = MODULE_ROUTES(top_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&sampler_background_task),
        .problem_checks = problem_checks,
        .add_metrics = top_add_metrics,
        .state = &state,
        .deinit = free_figures,
};
