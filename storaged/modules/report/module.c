/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `report`; see README.md. */
#include "api/route.h"
#include "core/module.h"

extern const Route report_routes[]; /* report-api.c */

const Module report_module = {
        .name = "report",
        .routes = MODULE_ROUTES(report_routes),
};
