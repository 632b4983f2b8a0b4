/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a guest from starting on a disk that another guest on the same node is using. A lease can't do that, because it
 * belongs to the whole node. Processes are examined only if a second configuration on this node names the volume.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-claim/claim-parts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "core/volume/lock.h"
#include "modules/guest-claim/double-use.h"

#define ID_SIZE 24

static bool is_running_on(const Inventory *running, const char *guest, const char *volid)
{
        INVENTORY_EACH (g, running) {
                const DiskRef *n = str_eq(g->id, guest) ? guest_find_disk_ref(g, volid) : NULL;

                if (n && disk_ref_is_in_use(g, n))
                        return true;
        }
        return false;
}

/* Appends the other guests of this node that must not run on the volume together with `guest`. */
static int find_conflicts(Job *j, const Claim *c, const char *guest, StrList *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        const DiskRef *own = NULL;

        TRY(job_inventory_of_configs(j, c->volid, &configs, err));
        INVENTORY_EACH (g, &configs)
                if (str_eq(g->id, guest))
                        own = guest_find_disk_ref(g, c->volid);
        INVENTORY_EACH (g, &configs) {
                const DiskRef *theirs = guest_find_disk_ref(g, c->volid);

                if (!theirs || str_eq(g->id, guest) || !str_eq(g->node, c->core->node))
                        continue;
                if (double_use_conflicts(own, theirs) &&
                    TRY(job_double_use_is_recorded(j, c->volid, guest, g->id, err)) == 0)
                        strlist_append(ret, g->id);
        }
        return 0;
}

static int check_conflicts(Job *j, const Claim *c, const StrList *conflicts, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_PROCESSES, .volid = c->volid };
        AUTO(inventory_deinit) Inventory running = { 0 };
        const char *user = NULL;

        /*
         * Check for tasks that are starting a guest before checking for running guests. In this order, a start that
         * finishes between the two checks is not missed.
         */
        VEC_EACH (other, conflicts)
                if (claim_is_starting(c, strtoull(*other, NULL, 10)))
                        user = *other;
        if (!user)
                TRY(job_inventory_here(j, &query, &running, err));
        VEC_EACH (other, conflicts)
                if (is_running_on(&running, *other, c->volid))
                        user = *other;
        return claim_check_release(&(ReleaseFacts) { .user = user }, c->volid, c->core->node, err);
}

int claim_admit_guest(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList conflicts = STRLIST_INIT;
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *records = NULL;
        const Claim *c = data;
        char guest[ID_SIZE];

        (void) ret;
        (void) snprintf(guest, sizeof(guest), "%" PRIu64, c->options.guest);
        TRY(find_conflicts(j, c, guest, &conflicts, err));
        if (conflicts.n == 0)
                return 0;
        TRY(job_lock_volume(j, c->volid, LOCK_ACTIVATION, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_records(j, c->volid, &records, err));
        if (records->is_shared_disk)
                return 0;
        TRY(check_conflicts(j, c, &conflicts, err));
        /* Record this start now, so that the check for the next guest sees it as soon as that check gets the lock. */
        claim_note_activation(c);
        return 0;
}
