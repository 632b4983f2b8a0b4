/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `ceph`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/ceph/ceph.h"
#include "modules/ceph/clusters.h"
#include "modules/ceph/keyrings.h"
#include "modules/ceph/record-kinds.h"

extern const Route ceph_routes[]; /* ceph-api.c */

const Module ceph_module = {
        .name = "ceph",
        .routes = MODULE_ROUTES(ceph_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&ceph_keyrings_background_task),
        .records = ceph_record_kinds,
        .state = &ceph_clusters_state,
        .deinit = ceph_clusters_forget,
        .hooks = {
                .repair_offered = ceph_auto_repair,
        },
};
