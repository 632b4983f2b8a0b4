/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `separate`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/separate/record-kinds.h"
#include "modules/separate/separate.h"

extern const Route separate_routes[]; /* separate-api.c */

const Module separate_module = {
        .name = "separate",
        .needs = MODULE_NEEDS("ceph", "fencing", "guest", "guest-domain", "ha-state", "members", "move", "san"),
        .routes = MODULE_ROUTES(separate_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&separate_background_task),
        .records = separate_record_kinds,
        .hooks = {
                .is_being_separated = job_separation_is_unfinished,
                .find_separations = job_separations_find,
        },
};
