/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes the missing keyrings of Ceph storages. Usually none is missing, so the lock of storage.cfg is taken only after
 * a first check without the lock.
 */
#include "modules/ceph/keyrings.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "base/vec.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/pve-ceph.h"
#include "core/storage/consent.h"

#define LOCK_NAME "file-storage_cfg"

typedef struct Round {
        VEC(PveCephLogin) logins;
        enum pve_ceph_action action;
        Fence fence;
        bool has_found_any;
} Round;

static void round_deinit(Round *round)
{
        VEC_DEINIT(&round->logins);
        fence_deinit(&round->fence);
}

static int provide_each(Core *c, void *data, struct storaged_error *err)
{
        Round *round = data;

        VEC_EACH (login, &round->logins) {
                int r = TRY(pve_ceph_provide_keyrings(&c->paths, login, round->action, &round->fence, err));

                round->has_found_any |= r > 0;
        }
        return 0;
}

static bool has_login(const Config *config)
{
        PveCephLogin login;

        for (size_t i = 0; config && i < config->n_storages; i++)
                if (pve_ceph_get_login(config->storages[i], &login))
                        return true;
        return false;
}

static int run_round(Job *j, Round *round, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);

        if (!has_login(c->config) || !pve_ceph_exists(&c->paths))
                return 0;
        TRY(job_consent_list(j, (ConsentFacts) { CONSENT_UPKEEP }, &storages, err));
        VEC_EACH (id, &storages) {
                PveCephLogin login;

                if (pve_ceph_get_login(config_find(c->config, *id), &login))
                        VEC_APPEND(&round->logins, login);
        }
        return job_in_io_thread(j, provide_each, round, err);
}

static int provide_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(round_deinit) Round check = { .action = PVE_CEPH_CHECK }, change = { .action = PVE_CEPH_COMPLETE };
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        int r;

        (void) data;
        if (!membership_is_quorate(job_get_core(j)->members))
                return 0;
        TRY(run_round(j, &check, err));
        if (!check.has_found_any)
                return 0;
        TRY(job_lock(j, LOCK_NAME, false, LOCK_WAIT_USEC, &lock, err));
        TRY(job_read_config(j, err));
        TRY(cluster_lock_prove(lock, &change.fence, err));
        r = run_round(j, &change, err);
        if (change.has_found_any)
                log_info("wrote the keyrings that Proxmox VE needs for the RBD storages on its own Ceph cluster");
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        /* Proxmox VE's cluster file system often reports a change without naming a file. That is not worth a round. */
        if (e->trigger != WAKE_ON_FILE || e->path)
                background_task_schedule(c, &ceph_keyrings_background_task, 0);
}

const BackgroundTask ceph_keyrings_background_task = {
        .name = "provide",
        .id = "ceph-keyrings",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .files = WATCHED_FILES(CONSENT_FILES),
        .on_event = on_event,
        .run = provide_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't write the keyrings that Proxmox VE needs for its RBD storages",
};
