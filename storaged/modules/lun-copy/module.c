/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `lun-copy`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/lun-copy/devices.h"
#include "modules/lun-copy/freed-names.h"
#include "modules/lun-copy/record-kinds.h"

extern const Route lun_copy_routes[]; /* defined in lun-copy-api.c */

const Module lun_copy_module = {
        .name = "lun-copy",
        .needs = MODULE_NEEDS("guest", "guest-domain", "move", "san"),
        .routes = MODULE_ROUTES(lun_copy_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&lun_copy_devices_background_task, &freed_names_background_task),
        .records = lun_copy_record_kinds,
};
