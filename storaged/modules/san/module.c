/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `san`; see README.md. */
#include "api/route.h"
#include "base/try.h"
#include "core/module.h"
#include "host/worker.h"
#include "modules/san/lun/array-space.h"
#include "modules/san/lun/doctor-luns.h"
#include "modules/san/lun/lun-dependents.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun-outage.h"
#include "modules/san/lun/lun-parked.h"
#include "modules/san/lun/lun-problems.h"
#include "modules/san/lun/lun-protect.h"
#include "modules/san/lun/lun-watch.h"
#include "modules/san/lun/lun.h"
#include "modules/san/module-state.h"
#include "modules/san/multipath/multipath-config.h"
#include "modules/san/multipath/multipath-recheck.h"
#include "modules/san/record-kinds.h"
#include "modules/san/vg/doctor-groups.h"
#include "modules/san/vg/missed-copy.h"
#include "modules/san/vg/vg-majority.h"
#include "modules/san/vg/vg-protect.h"
#include "modules/san/vg/vg-pvmove.h"
#include "modules/san/vg/vg-stray.h"
#include "modules/san/vg/vg-writers.h"
#include "wire/json-literal.h"

extern const Route lun_routes[]; /* lun-api.c */
extern const Route vg_routes[];  /* vg-api.c */

static ModuleState state = { .size = sizeof(SanModuleState) };

SanModuleState *san_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static void after_definition(Job *j, Defining *d, bool is_written)
{
        if (is_written)
                vg_protect_on_defined(j, d);
}

static void init_module(Core *c)
{
        worker_pool_set_group_check(c->workers, vg_majority_check, c);
}

static int open_module(Core *c)
{
        san_module_state(c)->stray = json_empty_object();
        san_module_state(c)->published_stray = json_empty_object();
        san_module_state(c)->missed_repairs = json_empty_object();
        san_module_state(c)->interrupted_moves = json_empty_object();
        san_module_state(c)->watch = lun_watch_new(c);
        TRY(luns_new(&san_module_state(c)->luns, c));
        return multipath_config_new(&san_module_state(c)->multipath, c);
}

static void stop_module(Core *c)
{
        SanModuleState *san = san_module_state(c);

        san->luns = luns_free(san->luns);
        san->multipath = multipath_config_free(san->multipath);
}

static void close_module(Core *c)
{
        lun_watch_free(TAKE(san_module_state(c)->watch));
        json_object_put(TAKE(san_module_state(c)->stray));
        json_object_put(TAKE(san_module_state(c)->published_stray));
        json_object_put(TAKE(san_module_state(c)->missed_repairs));
        json_object_put(TAKE(san_module_state(c)->interrupted_moves));
}

static const ProblemCheck problem_checks[] = {
        { "stray devices", problems_of_stray_devices, .order = 115 }, { "pvmove", problems_of_pvmove, .order = 116 },
        { "missed copies", problems_of_missed_copies, .order = 117 }, { "paths", problems_of_luns, .order = 140 },
        { "arrays", problems_of_array_space, .order = 145 },          { 0 },
};

static const DoctorCheck doctor_checks[] = {
        { "LUNs", check_luns, .order = 170 },
        { "shared volume groups", check_group_protection, .order = 210 },
        { 0 },
};

const Module san_module = {
        .name = "san",
        .needs = MODULE_NEEDS("fencing", "guest", "guest-control", "proxmox"),
        .routes = MODULE_ROUTES(lun_routes, vg_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&multipath_config_background_task, &recheck_background_task,
                                                    &lun_parked_background_task, &lun_outage_background_task,
                                                    &lun_protect_background_task, &lun_remove_background_task,
                                                    &vg_pvmove_background_task, &vg_stray_background_task,
                                                    &vg_writers_background_task),
        .records = san_record_kinds,
        .problem_checks = problem_checks,
        .doctor_checks = doctor_checks,
        .state = &state,
        .hooks = {
                .refresh_files = multipath_config_freshen,
                .check_definition = job_lun_check_dependents,
                .after_definition = after_definition,
                .check_group_activation = job_vg_check_activation,
                .list_pinned_volumes = job_vg_list_moving,
                .after_manage = vg_protect_new_disks,
                .before_unmanage = vg_protect_clear_for_unmanage,
        },
        .init = init_module,
        .open = open_module,
        .stop = stop_module,
        .close = close_module,
};
