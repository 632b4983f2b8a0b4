/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `lun-test`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/lun-test/follow.h"
#include "modules/lun-test/journal.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/record-kinds.h"
#include "modules/lun-test/run.h"
#include "modules/lun-test/verdicts.h"

extern const Route lun_test_routes[]; /* lun-test-api.c */

static const DoctorCheck doctor_checks[] = {
        { "arrays", check_arrays, .order = 175 },
        { 0 },
};

const Module lun_test_module = {
        .name = "lun-test",
        .needs = MODULE_NEEDS("fencing", "san"),
        .routes = MODULE_ROUTES(lun_test_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&lun_test_background_task),
        .records = lun_test_record_kinds,
        .doctor_checks = doctor_checks,
        .hooks = {
                .check_array_fences = job_verdicts_check_fences,
                .check_array_is_safe = job_verdicts_check_safe,
                .needs_array_test = job_verdicts_need_test,
                .test_array = job_lun_test_array,
                .check_lun_not_tested = job_lun_test_check_none,
                .list_tested_luns = job_lun_test_list_luns,
        },
};
