/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `snapshot`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/snapshot/record-kinds.h"
#include "modules/snapshot/snapshot-api.h"
#include "modules/snapshot/snapshot.h"

extern const Route snapshot_routes[]; /* defined in snapshot-api.c */

const Module snapshot_module = {
        .name = "snapshot",
        .needs = MODULE_NEEDS("guest", "guest-control", "guest-domain", "guest-record", "thin"),
        .routes = MODULE_ROUTES(snapshot_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&snapshot_background_task, &rollback_background_task,
                                                    &merge_background_task),
        .settlers = snapshot_settlers,
        .records = snapshot_record_kinds,
        .hooks = {
                .handle_live_change = volume_handle_live,
        },
};
