/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `guest-domain`; see README.md. */
#include "core/module.h"

#include "core/problem/problem.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest-domain/follow.h"
#include "modules/guest-domain/hot-plug/removal.h"
#include "modules/guest-domain/identity.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest-domain/disk-links.h"
#include "modules/guest-domain/module-state.h"
#include "modules/guest-domain/publish-running.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest-domain/record-kinds.h"
#include "modules/guest-domain/renamed.h"
#include "modules/guest-domain/superseded.h"
#include "modules/guest-domain/unsaved.h"

static ModuleState state = { .size = sizeof(GuestDomainModuleState) };

GuestDomainModuleState *guest_domain_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static void deinit_module(Core *c)
{
        follow_end(c);
        removals_end(c);
        publish_domains_end(c);
        publish_running_end(c);
        incidents_end(c);
}

static const ProblemCheck problem_checks[] = {
        { "definitions", problems_of_unsaved, .order = 160 },
        { "guests", problems_of_removals, .order = 168 },
        { "guests", follow_report_conflicts, .order = 170 },
        { "guests", incidents_report, .order = 180 },
        { 0 },
};

const Module guest_domain_module = {
        .name = "guest-domain",
        .needs = MODULE_NEEDS("guest", "guest-control", "guest-record", "ha-state"),
        .records = guest_domain_record_kinds,
        .state = &state,
        .background_tasks = MODULE_BACKGROUND_TASKS(
                &rename_background_task, &ceph_login_background_task, &superseded_background_task,
                &publish_running_background_task, &follow_background_task, &disk_identity_background_task,
                &disk_links_background_task),
        .problem_checks = problem_checks,
        .hooks = {
                .check_storage_change = job_ceph_login_check_change,
                .follow_definitions = job_domains_follow_list,
        },
        .deinit = deinit_module,
};
