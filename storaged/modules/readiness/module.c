/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `readiness`; see README.md. */
#include "api/route.h"
#include "core/module.h"

extern const Route readiness_routes[]; /* readiness-api.c */

const Module readiness_module = {
        .name = "readiness",
        .needs = MODULE_NEEDS("fencing", "ha", "ha-state", "health", "proxmox"),
        .routes = MODULE_ROUTES(readiness_routes),
};
