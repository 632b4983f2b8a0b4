/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-control`; see README.md. */
#include "core/module.h"

#include "core/problem/problem.h"
#include "modules/guest-control/frozen.h"
#include "modules/guest-control/module-state.h"
#include "modules/guest-control/pauses.h"
#include "modules/guest-control/record-kinds.h"
#include "modules/guest-control/resume.h"

static ModuleState state = { .size = sizeof(GuestControlModuleState) };

GuestControlModuleState *guest_control_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static void deinit_module(Core *c)
{
        GuestControlModuleState *s = guest_control_module_state(c);

        json_object_put(TAKE(s->frozen));
        strlist_deinit(&s->dead_maps);
        json_object_put(TAKE(s->being_paused));
        json_object_put(TAKE(s->moved_volumes));
        json_object_put(TAKE(s->tuned_files));
}

static const ProblemCheck problem_checks[] = {
        { "paused guests", problems_of_paused_guests, .order = 190 },
        { "guests", problems_of_frozen_guests, .order = 192 },
        { 0 },
};

const Module guest_control_module = {
        .name = "guest-control",
        .needs = MODULE_NEEDS("guest", "ha-state"),
        .records = guest_control_record_kinds,
        .state = &state,
        .background_tasks = MODULE_BACKGROUND_TASKS(&resume_background_task),
        .problem_checks = problem_checks,
        .close = pauses_end,
        .deinit = deinit_module,
};
