/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-backup`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/guest-backup/active.h"
#include "modules/guest-backup/clone.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/module-state.h"
#include "modules/guest-backup/problems.h"
#include "modules/guest-backup/record-kinds.h"
#include "modules/guest-backup/relocate.h"
#include "modules/guest-backup/scheduler.h"

extern const Route guest_backup_routes[]; /* guest-backup-api.c */
extern const Route backup_job_routes[];   /* job-api.c */

static ModuleState state = { .size = sizeof(GuestBackupModuleState) };

GuestBackupModuleState *guest_backup_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static void deinit_module(Core *c)
{
        GuestBackupModuleState *s = guest_backup_module_state(c);

        json_object_put(TAKE(s->postponed));
        backup_plan_deinit(&s->plan);
        free(TAKE(s->plan_error));
}

static const ProblemCheck problem_checks[] = {
        { "backups", problems_of_backups, .order = 197 },
        { 0 },
};

const Module guest_backup_module = {
        .name = "guest-backup",
        .needs = MODULE_NEEDS("guest", "guest-domain", "libvirt", "migration", "move"),
        .routes = MODULE_ROUTES(guest_backup_routes, backup_job_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&backup_leftovers_background_task,
                                                    &restore_leftovers_background_task,
                                                    &backup_scheduler_background_task),
        .records = guest_backup_record_kinds,
        .problem_checks = problem_checks,
        .state = &state,
        .hooks = {
                .yield_backup = job_yield_backup,
                .has_yielding_backup = has_yielding_backup,
                .check_guest_start = clone_check_start,
                .measure_guest_backup = job_relocate_measure,
                .copy_guest_backup = job_relocate_copy,
                .free_guest_backup = job_relocate_free,
                .stop_requested = backup_scheduler_stop,
        },
        .deinit = deinit_module,
};
