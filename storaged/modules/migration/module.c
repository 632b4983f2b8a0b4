/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the module `migration`; see README.md. */
#include "api/route.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/job/job.h"
#include "core/module.h"
#include "core/volume/records.h"
#include "core/volume/state.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest/inventory.h"
#include "modules/migration/autostart.h"
#include "modules/migration/lost-peer.h"
#include "modules/migration/migration.h"
#include "modules/migration/record-kinds.h"

extern const Route migrate_routes[];       /* migrate-api.c */
extern const Route guest_migrate_routes[]; /* guest-migrate-api.c */

/*
 * Returns 1 if a QEMU on the ticket's target still waits for the guest or is receiving it, else 0. That QEMU may begin
 * to write at any moment, so its node has to keep the lease. Fails if the target holds the lease, is online, and does
 * not answer. That delays nothing, because only the target itself could give its lease up.
 */
static int is_awaited_on_target(Job *j, const Ticket *t, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_PROCESSES, .volid = t->volume, .node = t->target };
        AUTO(inventory_deinit) Inventory there = { 0 };
        AUTO(freep) VolumeRecords *records = NULL;

        TRY(job_read_lease(j, t->volume, &records, err));
        if (!volume_is_held_by(records, t->target))
                return 0;
        TRY(job_inventory(j, &query, &there, err));
        INVENTORY_EACH (guest, &there)
                if (str_eq(guest->state, "inmigrate") && guest_find_disk_ref(guest, t->volume))
                        return 1;
        return 0;
}

/* Finds out where the guest of a migration ticket is, for the code that recovers unfinished tickets. */
static int locate_guest(Job *j, const Ticket *t, enum ticket_guest *ret, struct storaged_error *err)
{
        const bool has_expired = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC >= t->expires;

        *ret = TICKET_GUEST_MIGRATING;
        if (migration_has_volume(job_get_core(j), t->volume))
                return 0;
        TRY(job_claim_locate(j, t, ret, err));
        if (*ret != TICKET_GUEST_STAYED || !has_expired)
                return 0;
        if (TRY(is_awaited_on_target(j, t, err)) > 0)
                *ret = TICKET_GUEST_MIGRATING;
        return 0;
}

const Module migration_module = {
        .name = "migration",
        .needs = MODULE_NEEDS("guest", "guest-claim", "guest-control", "guest-domain", "move"),
        .routes = MODULE_ROUTES(migrate_routes, guest_migrate_routes),
        .background_tasks = MODULE_BACKGROUND_TASKS(&migration_background_task, &autostart_background_task),
        .records = migration_record_kinds,
        .settlers = migration_settlers,
        .hooks = {
                .locate_migrating_guest = locate_guest,
        },
};
