/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `config-backup`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/config-backup/record-kinds.h"

extern const Route backup_routes[]; /* backup-api.c */

const Module config_backup_module = {
        .name = "config-backup",
        .needs = MODULE_NEEDS("guest"),
        .routes = MODULE_ROUTES(backup_routes),
        .records = backup_record_kinds,
};
