/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `members`; see README.md. */
#include "api/route.h"
#include "core/module.h"
#include "modules/members/bootstrap.h"
#include "modules/members/doctor-members.h"
#include "modules/members/module-state.h"
#include "modules/members/record-kinds.h"
#include "modules/members/renewal.h"

extern const Route keys_routes[];   /* keys-api.c */
extern const Route member_routes[]; /* members-api.c */

static ModuleState state = { .size = sizeof(MembersModuleState) };

MembersModuleState *members_module_state(const Core *c)
{
        return module_get_state(c, &state);
}

static const DoctorCheck doctor_checks[] = {
        { "name", check_node_name, .order = 40 },
        { "fencing", check_quorum_rules, .order = 50 },
        { "links", check_links, .order = 60 },
        { "reservations", check_reservations, .order = 180 },
        { 0 },
};

const Module members_module = {
        .name = "members",
        .needs = MODULE_NEEDS("fencing", "guest", "ha-state"),
        .routes = MODULE_ROUTES(keys_routes, member_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&bootstrap_background_task, &renewal_background_task),
        .records = members_record_kinds,
        .doctor_checks = doctor_checks,
        .state = &state,
};
