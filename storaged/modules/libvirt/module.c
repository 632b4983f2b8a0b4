/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `libvirt`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/libvirt/arrival.h"
#include "modules/libvirt/bind-rights.h"
#include "modules/libvirt/checkpoints.h"
#include "modules/libvirt/doctor-pools.h"
#include "modules/libvirt/hook/event.h"
#include "modules/libvirt/module-state.h"
#include "modules/libvirt/pull-backup.h"
#include "modules/libvirt/record-kinds.h"

extern const Route guest_routes[]; /* guest-api.c */

static ModuleState state = { .size = sizeof(LibvirtModuleState) };

LibvirtModuleState *libvirt_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static void deinit_module(Core *c)
{
        json_object_put(TAKE(libvirt_module_state(c)->announced));
}

static const DoctorCheck doctor_checks[] = {
        { "libvirt's pools", check_pool_disks, .order = 195 },
        { 0 },
};

const Module libvirt_module = {
        .name = "libvirt",
        .needs = MODULE_NEEDS(
                "guest", "guest-claim", "guest-control", "guest-domain", "guest-record", "ha", "ha-state",
                "migration", "move"),
        .routes = MODULE_ROUTES(guest_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&checkpoints_background_task, &hook_events_background_task,
                                                    &bind_rights_background_task, &pull_backup_background_task),
        .records = libvirt_record_kinds,
        .doctor_checks = doctor_checks,
        .state = &state,
        .hooks = {
                .watch_arrival = arrival_watch,
                .bind_rights = job_bind_rights,
        },
        .deinit = deinit_module,
};
