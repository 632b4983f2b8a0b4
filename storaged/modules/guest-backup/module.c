/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-backup`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/guest-backup/active.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/module-state.h"
#include "modules/guest-backup/record-kinds.h"

extern const Route guest_backup_routes[]; /* guest-backup-api.c */

static ModuleState state = { .size = sizeof(GuestBackupModuleState) };

GuestBackupModuleState *guest_backup_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

const Module guest_backup_module = {
        .name = "guest-backup",
        .needs = MODULE_NEEDS("guest", "libvirt", "move"),
        .routes = MODULE_ROUTES(guest_backup_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&backup_leftovers_background_task,
                                                    &restore_leftovers_background_task),
        .records = guest_backup_record_kinds,
        .state = &state,
        .hooks = {
                .yield_backup = job_yield_backup,
        },
};
