/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `move`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/move/move.h"
#include "modules/move/old-volume.h"
#include "modules/move/record-kinds.h"

extern const Route move_routes[];    /* defined in move-api.c */
extern const Route next_id_routes[]; /* defined in next-id-api.c */

const Module move_module = {
        .name = "move",
        .needs = MODULE_NEEDS("guest", "guest-claim", "guest-control", "guest-domain", "thin"),
        .routes = MODULE_ROUTES(move_routes, next_id_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&move_reconcile_background_task, &lost_copy_background_task),
        .settlers = move_settlers,
        .records = move_record_kinds,
        .state = &old_volume_state,
        .deinit = old_volume_deinit,
};
