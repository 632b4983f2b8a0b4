/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `migration`; see README.md. */
#include "api/route.h"
#include "core/job/job.h"
#include "core/module.h"
#include "core/volume/migrate.h"
#include "modules/guest/claim/claim.h"
#include "modules/migration/autostart.h"
#include "modules/migration/migration.h"
#include "modules/migration/record-kinds.h"

extern const Route migrate_routes[];       /* migrate-api.c */
extern const Route guest_migrate_routes[]; /* guest-migrate-api.c */

/* Finds out where the guest of a migration ticket is, for the code that recovers unfinished tickets. */
static int locate_guest(Job *j, const Ticket *t, enum ticket_guest *ret, struct storaged_error *err)
{
        *ret = TICKET_GUEST_MIGRATING;
        return migration_has_volume(job_get_core(j), t->volume) ? 0 : job_claim_locate(j, t, ret, err);
}

static void start_module(Core *c)
{
        recovery_set_locator(c->recovery, locate_guest);
}

const Module migration_module = {
        .name = "migration",
        .needs = MODULE_NEEDS("guest", "move"),
        .routes = MODULE_ROUTES(migrate_routes, guest_migrate_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&migration_background_task, &autostart_background_task),
        .records = migration_record_kinds,
        .start = start_module,
};
