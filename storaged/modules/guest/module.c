/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest`; see README.md. */
#include "api/params.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "modules/guest/agent.h"
#include "modules/guest/disk-rights.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/libvirtd.h"
#include "modules/guest/in-use.h"
#include "modules/guest/inventory.h"
#include "modules/guest/lone-side.h"
#include "modules/guest/module-state.h"
#include "modules/guest/record-kinds.h"
#include "modules/guest/removal-preview.h"
#include "modules/guest/volume-details.h"

extern const Route uses_routes[]; /* uses-api.c */

static ModuleState state = { .size = sizeof(GuestModuleState) };

GuestModuleState *guest_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static int add_volume_details(Job *j, const char *storage, const char *words, json_object *rows,
                              struct storaged_error *err)
{
        unsigned details = 0;

        if (strstr(words, "guest"))
                details |= DETAILS_GUEST;
        if (strstr(words, "holders"))
                details |= DETAILS_HOLDERS;
        if (strstr(words, "snapshots"))
                details |= DETAILS_SNAPSHOTS;
        return job_add_volume_details(j, storage, details, rows, err);
}

static void deinit_module(Core *c)
{
        (void) sd_event_source_disable_unref(TAKE(guest_module_state(c)->definitions_watch));
        guest_agents_end(c);
        inventory_end(c);
}

static const ProblemCheck problem_checks[] = {
        { "libvirt", problems_of_libvirtd, .order = 150 },
        { "definitions", problems_of_unpublished, .order = 165 },
        { 0 },
};

const Module guest_module = {
        .name = "guest",
        .needs = MODULE_NEEDS("ha-state"),
        .routes = MODULE_ROUTES(uses_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(
                &configs_background_task, &definitions_background_task, &lone_side_background_task),
        .records = guest_record_kinds,
        .problem_checks = problem_checks,
        .state = &state,
        .hooks = {
                .after_clean_stop = lone_side_record_stop,
                .check_storage_change = job_check_place_in_use,
                .add_volume_details = add_volume_details,
                .preview_removal = removal_preview_query,
                .find_disk_owners = disk_owners_find,
        },
        .deinit = deinit_module,
};
