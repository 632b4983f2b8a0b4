/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `proxmox`; see README.md. */
#include "api/route.h"
#include "base/try.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "modules/proxmox/claim-idle.h"
#include "modules/proxmox/doctor-pve.h"
#include "modules/proxmox/emergency.h"
#include "modules/proxmox/manage.h"
#include "modules/proxmox/module-state.h"
#include "modules/proxmox/plugin-watch.h"
#include "modules/proxmox/record-kinds.h"
#include "modules/proxmox/settings.h"
#include "modules/proxmox/thin-nodes.h"
#include "modules/proxmox/volume-use.h"

extern const Route manage_routes[]; /* manage-api.c */

static ModuleState state = { .size = sizeof(ProxmoxModuleState) };

ProxmoxModuleState *proxmox_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static int before_definition(Job *j, Defining *d, struct storaged_error *err)
{
        TRY(thin_on_defining(j, d, err));
        return manage_on_defining(j, d, err);
}

static void close_module(Core *c)
{
        json_object_put(TAKE(proxmox_module_state(c)->pve_state));
        json_object_put(TAKE(proxmox_module_state(c)->pve_findings));
        json_object_put(TAKE(proxmox_module_state(c)->pve_lost_settings));
}

static const ProblemCheck problem_checks[] = {
        { "Proxmox VE", problems_of_pve_plugin, .order = 90 },
        { "Proxmox VE", problems_of_pve_settings, .order = 100 },
        { 0 },
};

static const DoctorCheck doctor_checks[] = {
        { "Proxmox VE", check_pve, .order = 230 },
        { "Proxmox VE's HA", check_pve_ha, .order = 240 },
        { 0 },
};

const Module proxmox_module = {
        .name = "proxmox",
        .needs = MODULE_NEEDS("fencing", "guest", "guest-claim", "ha-state"),
        .routes = MODULE_ROUTES(manage_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&claim_idle_background_task, &pve_emergency_background_task,
                                                    &pve_plugin_background_task, &pve_settings_background_task),
        .records = proxmox_record_kinds,
        .problem_checks = problem_checks,
        .doctor_checks = doctor_checks,
        .state = &state,
        .hooks = {
                .before_stop = claim_idle_release_at_stop,
                .before_definition = before_definition,
                .after_definition = manage_on_defined,
                .is_temporary_volume = volume_use_is_temporary,
                .is_volume_unused_on = volume_use_is_ruled_out,
        },
        .close = close_module,
};
