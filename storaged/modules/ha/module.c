/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `ha`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/agent/can-fence.h"
#include "modules/ha/agent/disks.h"
#include "modules/ha/agent/fitness.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/agent/suspend.h"
#include "modules/ha/doctor-ha.h"
#include "modules/ha/lasting-locks.h"
#include "modules/ha/losses.h"
#include "modules/ha/manager/manager.h"
#include "modules/ha/manager/presence.h"
#include "modules/ha/module-state.h"
#include "modules/ha/problems.h"
#include "modules/ha/record-kinds.h"
#include "modules/ha/setup.h"

extern const Route ha_routes[];       /* ha-api.c */
extern const Route ha_agent_routes[]; /* ha-agent-api.c */

static ModuleState state = { .size = sizeof(HaModuleState) };

HaModuleState *ha_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static bool has_ha_agent(const Core *c)
{
        return ha_module_state(c)->agent;
}

static void start_module(Core *c)
{
        (void) c;
        ha_agent_open();
}

static const ProblemCheck problem_checks[] = {
        { "high availability", problems_of_ha, .order = 30 },
        { 0 },
};

static const DoctorCheck doctor_checks[] = {
        { "HA setup", check_ha, .order = 200 },
        { 0 },
};

static const BackgroundTask *const background_tasks[] = {
        &ha_presence_background_task,
        &ha_manager_background_task,
        &ha_agent_background_task,
        &ha_can_fence_background_task,
        &ha_suspend_background_task,
        &ha_fitness_background_task,
        NULL,
};

const Module ha_module = {
        .name = "ha",
        .needs = MODULE_NEEDS(
                "fencing", "guest", "guest-claim", "guest-control", "guest-domain", "guest-record", "ha-state",
                "members", "migration", "proxmox"),
        .routes = MODULE_ROUTES(ha_routes, ha_agent_routes),
        .background_tasks = background_tasks,
        .records = ha_record_kinds,
        .problem_checks = problem_checks,
        .doctor_checks = doctor_checks,
        .state = &state,
        .hooks = {
                .check_definition = job_ha_check_storage,
                .find_guest_alias = local_resource_find_other_id,
                .check_fencing_mode = job_ha_check_fencing_mode,
                .has_lasting_locks = ha_has_lasting_locks,
                .warn_of_fewer_votes = job_ha_warn_of_fewer_votes,
                .has_ha_agent = has_ha_agent,
        },
        .start = start_module,
        .close = ha_manager_close,
        .deinit = ha_agent_end,
};
