/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-disk`; see README.md. */
#include "api/route.h"
#include "core/module.h"

extern const Route guest_disk_routes[]; /* guest-disk-api.c */

const Module guest_disk_module = {
        .name = "guest-disk",
        .needs = MODULE_NEEDS("guest", "guest-claim", "guest-domain", "libvirt", "migration", "move", "snapshot"),
        .routes = MODULE_ROUTES(guest_disk_routes),
};
