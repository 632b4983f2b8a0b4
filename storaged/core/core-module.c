/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the core's own module descriptor. It registers the core's background tasks, its kinds of state files
 * (records), and the hooks by which its lower parts reach the higher ones.
 */
#include "base/guard.h"
#include "core/config/cluster-file.h"
#include "core/config/config-file.h"
#include "core/config/options.h"
#include "core/config/traits.h"
#include "core/daemon.h"
#include "core/module.h"
#include "core/nodes/links.h"
#include "core/nodes/releases.h"
#include "core/nodes/running.h"
#include "core/record-kinds.h"
#include "core/storage/declared-local.h"
#include "core/storage/group.h"
#include "core/storage/managed.h"
#include "core/storage/proof.h"
#include "core/storage/storage-aliases.h"
#include "core/storage/storage.h"
#include "core/volume/held.h"
#include "core/volume/local-group.h"
#include "core/volume/operation-lock.h"
#include "core/volume/migrate.h"
#include "core/volume/removal.h"
#include "core/volume/settle.h"
#include "core/volume/unleased.h"
#include "core/volume/wipe-leftovers.h"

static void on_config_changed(Core *c)
{
        if (c->storages)
                storage_table_sync(c->storages);
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_CONFIG });
}

/*
 * ASan builds of the daemon replace the configuration after each wait of a job, so that any use of the old one is
 * reported. Unit tests, whose cores have no workers, do that themselves.
 */
static void on_job_waited(Core *c)
{
#if defined(__SANITIZE_ADDRESS__)
        if (!c->workers || !c->config || !c->schema)
                return;
        if (c->is_stopping || guard_covers(c->paths.config))
                return;
        c->config->digest[0] = '\0';
        (void) config_reload(c, NULL);
#else
        (void) c;
#endif
}

/*
 * Takes leases for the storage's active volumes, which record the nodes that use them. A storage that Proxmox VE uses
 * without asking storaged gets no leases, because Proxmox VE's own code would never release them.
 */
static void on_definition_written(Job *j, Defining *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (storage_get_volume_group(d->storage) &&
            (!pve_is_host(job_get_core(j)) || job_managed_get(j, d->id, &ignored) > 0))
                unleased_adopt(j, d);
}

const Module core_module = {
        .name = "core",
        .background_tasks = MODULE_BACKGROUND_TASKS(
                &cluster_files_background_task, &options_background_task, &links_background_task,
                &group_background_task, &local_group_background_task, &declared_local_background_task,
                &storage_aliases_background_task, &op_lock_background_task, &proof_background_task,
                &removal_background_task, &wipe_leftovers_background_task, &recovery_background_task,
                &releases_background_task, &running_records_background_task, &settle_background_task),
        .records = core_record_kinds,
        .hooks = {
                .job_waited = on_job_waited,
                .config_changed = on_config_changed,
                .cluster_answered = daemon_on_cluster_answered,
                .ticket_seen = recovery_on_ticket,
                .check_new_storage = job_held_check_new_id,
                .check_storage_change = job_held_check_new_place,
                .definition_written = on_definition_written,
        },
};
