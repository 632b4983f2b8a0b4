/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Releases this node's leases on the disks of stopped Proxmox VE guests.
 *
 * Proxmox VE activates a stopped guest's disk to create, resize, clone or back it up, and does not deactivate it, so
 * the lease remains. Another node that needs the disk asks this node to release the lease. That fails once this node is
 * off, and the other node can't tell whether this node is off or only disconnected. So this node releases such leases
 * on its own, while it still can. claim_idle_may_end() decides when.
 */
#include "modules/proxmox/claim-idle.h"

#include "base/alloc.h"
#include "base/guard.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/storage/managed.h"
#include "core/storage/storage.h"
#include "core/volume/held.h"
#include "core/volume/state.h"
#include "modules/guest-claim/claim-parts.h"
#include "modules/guest/inventory-index.h"
#include "wire/volname.h"

#define PERIOD_USEC (60 * USEC_PER_SEC)
/* Must fit into the 30 s that storaged.service allows for stopping, in addition to the wait for tasks. */
#define STOP_WAIT_USEC (25 * USEC_PER_SEC)
/* A short time limit, so that a hanging cluster file system does not delay the stop of storaged. */
#define HANG_USEC (3 * USEC_PER_SEC)
#define RECHECK_USEC (100 * USEC_PER_MSEC)

static bool is_node_shutting_down;

typedef struct Sweep {
        enum idle_occasion occasion;
        StrList managed;    /* the ids of the managed storages */
        StrList candidates; /* the volumes whose leases may end, unless they are in use */
} Sweep;

static void sweep_deinit(Sweep *s)
{
        strlist_deinit(&s->managed);
        strlist_deinit(&s->candidates);
}

static bool is_in_pve_cluster(const Core *c)
{
        return schema_is_beside_pve(c->schema) && membership_is_cluster(c->members);
}

static bool can_release(const Core *c)
{
        return membership_is_quorate(c->members) && guard_get_silence_usec() < HANG_USEC;
}

static int read_managed(Core *c, void *storages, struct storaged_error *err)
{
        return managed_list(&c->paths, storages, err);
}

static bool is_on_active_managed_storage(Core *c, const Sweep *s, const char *volid)
{
        char storage[STORAGE_ID_MAX];
        const StorageConfig *config;
        const char *volname;

        if (volid_split(volid, storage, &volname, NULL) < 0 || !strlist_has(&s->managed, storage))
                return false;
        config = core_find_usable(c, storage, NULL);
        return config && storage_get_status(c, config)->state != STORAGE_UNRESPONSIVE;
}

static bool is_candidate(Job *j, const Sweep *s, const Inventory *configs, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;
        const char *here = job_get_core(j)->node;
        IdleFacts facts = { .has_guest_left = !inventory_find_configured(configs, volid, here) &&
                                              inventory_find_configured(configs, volid, NULL),
                            .was_taken_by_task = true };

        /* Skip reading the lease if the other facts already forbid releasing it. */
        if (!claim_idle_may_end(&facts, s->occasion))
                return false;
        if (job_read_lease(j, volid, &records, &ignored) < 0 || volume_get_place(records, here) != HELD_HERE)
                return false;
        facts.was_taken_by_task = volume_get_activator(records) > 0;
        return claim_idle_may_end(&facts, s->occasion);
}

static int find_candidates(Job *j, Sweep *s, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList held = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory configs = { 0 };
        Core *c = job_get_core(j);

        TRY(job_in_io_thread(j, read_managed, &s->managed, err));
        if (s->managed.n == 0)
                return 0;
        TRY(job_held_volumes(j, c->node, &held, err));
        if (held.n == 0)
                return 0;
        TRY(job_inventory_of_configs(j, NULL, &configs, err));
        inventory_index_build(&configs);
        VEC_EACH (volid, &held)
                if (is_on_active_managed_storage(c, s, *volid) && is_candidate(j, s, &configs, *volid))
                        strlist_append(&s->candidates, *volid);
        return job_check_stop(j, err);
}

/* Releases one lease, after checking again under the volume's lock that no guest, process or task needs the volume. */
static int release(Job *j, const Sweep *s, const char *volid, struct storaged_error *err)
{
        const ClaimOptions options = { .kind = CLAIM_RELEASE, .even_if_configured = s->occasion != IDLE_ROUTINE };

        return job_claim_deactivate(j, volid, &options, err);
}

static int sweep(Job *j, enum idle_occasion occasion, struct storaged_error *err)
{
        AUTO(sweep_deinit) Sweep s = { .occasion = occasion };
        AUTO(inventory_deinit) Inventory running = { 0 };
        int r;

        TRY(find_candidates(j, &s, err));
        if (s.candidates.n == 0)
                return 0;
        /*
         * List the running guests once, to skip their volumes. When storaged restarts, those are most of the
         * candidates.
         */
        r = job_inventory_here(j, &(InventoryQuery) { .depth = INVENTORY_PROCESSES }, &running, err);
        inventory_index_build(&running);
        for (size_t i = 0; r >= 0 && i < s.candidates.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const char *volid = s.candidates.items[i];

                if (!inventory_find_user(&running, volid, NULL) && release(j, &s, volid, &why) < 0)
                        log_info("volume '%s' keeps its lease: %s", volid, why.text);
                TRY(job_check_stop(j, err));
        }
        return r;
}

static int run_routine(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        (void) data;
        if (!is_in_pve_cluster(c))
                return 0;
        background_task_schedule(c, &claim_idle_background_task, PERIOD_USEC);
        return can_release(c) ? sweep(j, IDLE_ROUTINE, err) : 0;
}

const BackgroundTask claim_idle_background_task = {
        .name = "release",
        .id = "idle-leases",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .run = run_routine,
        .failure = "can't release the unused leases",
};

/* --- releasing idle leases when storaged stops */

static int run_at_stop(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return sweep(j, is_node_shutting_down ? IDLE_SHUTDOWN : IDLE_STOP, err);
}

static const BackgroundTask stop_background_task = {
        .name = "release",
        .id = "last-leases",
        .run = run_at_stop,
        .failure = "can't release the unused leases",
};

void claim_idle_note_shutdown(void)
{
        is_node_shutting_down = true;
}

void claim_idle_release_at_stop(Core *c)
{
        const uint64_t end_usec = now_usec() + STOP_WAIT_USEC;

        if (!is_in_pve_cluster(c) || !can_release(c) || sd_event_get_state(c->event) == SD_EVENT_FINISHED)
                return;
        background_task_begin(c, &stop_background_task);
        while (background_task_is_running(c, &stop_background_task) && can_release(c) && now_usec() < end_usec)
                if (sd_event_get_state(c->event) == SD_EVENT_FINISHED || sd_event_run(c->event, RECHECK_USEC) < 0)
                        return;
}
