/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `health`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "core/problem/problem.h"
#include "host/worker.h"
#include "modules/health/doctor/affects.h"
#include "modules/health/doctor/examination.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/delivery.h"
#include "modules/health/monitor/initiators.h"
#include "modules/health/monitor/metrics.h"
#include "modules/health/monitor/monitor.h"
#include "modules/health/monitor/namesakes.h"
#include "modules/health/monitor/problems.h"
#include "modules/health/record-kinds.h"

extern const Route events_routes[];   /* events-api.c */
extern const Route metrics_routes[];  /* metrics-api.c */
extern const Route alarms_routes[];   /* alarms-api.c */
extern const Route resource_routes[]; /* resources-api.c */
extern const Route states_routes[];   /* states-api.c */
extern const Route doctor_routes[];   /* doctor-api.c */

static ModuleState state = { .size = sizeof(HealthModuleState) };

HealthModuleState *health_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static unsigned count_deliveries(const Core *c)
{
        return health_module_state(c)->monitor->alarms->is_sending;
}

static int open_module(Core *c)
{
        return monitor_open(c, worker_pool_get_program(c->workers), modules_get_problem_checks(), job_affects_describe);
}

static const ProblemCheck problem_checks[] = {
        { "quorum", problems_of_members, .order = 40 },
        { "version", problems_of_releases, .order = 50 },
        { "cluster directory", problems_of_cluster_directory, .order = 60 },
        { "certificate", problems_of_certificates, .order = 70 },
        { "workers", problems_of_workers, .order = 80 },
        { "storages", problems_of_storages, .order = 110 },
        { "notifications", problems_of_targets, .order = 200 },
        { 0 },
};

const Module health_module = {
        .name = "health",
        .needs = MODULE_NEEDS(
                "fencing", "guest", "guest-claim", "guest-control", "guest-domain", "ha", "ha-state", "members",
                "move", "proxmox", "san"),
        .routes = MODULE_ROUTES(events_routes, metrics_routes, alarms_routes, resource_routes, doctor_routes,
                                states_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&monitor_background_task, &changes_background_task,
                                                    &initiators_background_task, &namesakes_background_task),
        .records = health_record_kinds,
        .problem_checks = problem_checks,
        .doctor_checks = health_doctor_checks,
        .add_metrics = metrics_add_health,
        .state = &state,
        .hooks = {
                .count_operations = count_deliveries,
                .add_affected_guests = affects_add,
        },
        .open = open_module,
        .close = monitor_close,
};
