/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `ha-state`; see README.md. */
#include "core/module.h"
#include "modules/ha-state/fenceable.h"
#include "modules/ha-state/module-state.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"
#include "modules/ha-state/survivor.h"

static ModuleState state = { .size = sizeof(HaStateModuleState) };

HaStateModuleState *ha_state_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

const Module ha_state_module = {
        .name = "ha-state",
        .needs = MODULE_NEEDS("guest-record"),
        .background_tasks = MODULE_BACKGROUND_TASKS(&ha_use_background_task),
        .records = ha_state_record_kinds,
        .state = &state,
        .hooks = {
                .check_activation = job_fenceable_check,
                .add_evidence = ha_add_evidence,
        },
};
