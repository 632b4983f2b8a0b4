/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Releases the storage's lock during a slow call, and keeps only the volume's lock. Otherwise the whole storage would
 * be blocked when a mount dies in the middle of a call, or when preallocation takes minutes. volume_lock_is_breakable()
 * explains why releasing is safe.
 *
 * Proxmox VE's own code does rely on the storage's lock: once it has chosen a name, it overwrites any file of that
 * name. So on Proxmox VE, the lock is released only for a storage that storaged manages.
 */
#include "core/config/traits.h"
#include "core/volume/volume-job.h"

#include "core/config/foreign.h"
#include "core/storage/managed.h"

#define SLOW_USEC (2 * USEC_PER_SEC)

bool job_volume_may_yield(Job *j, const VolumeJob *v)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(v->core->config, v->storage);

        if (!volume_job_is(v, VOLUME_ALLOC) && !volume_job_is(v, VOLUME_CLONE) && !volume_job_is(v, VOLUME_FREE))
                return false;
        return storage_has_files(s) && s->is_shared &&
               (!schema_is_beside_pve(v->core->schema) || job_managed_get(j, v->storage, &ignored) > 0);
}

static int on_slow(sd_event_source *source, uint64_t usec, void *userdata)
{
        VolumeJob *v = userdata;
        char name[sizeof(STORAGE_LOCK_PREFIX) + STORAGE_ID_MAX];

        (void) source, (void) usec;
        (void) snprintf(name, sizeof(name), STORAGE_LOCK_PREFIX "%s", v->storage);
        /* Don't release a lock that was already lost, because the loss must still make the commit fail. */
        if (!v->lock || cluster_lock_check(v->lock, NULL) < 0 || !volume_lock_is_breakable(v->core, name))
                return 0;
        if (volume_job_is(v, VOLUME_ALLOC) || cluster_lock_includes(v->lock, VOLUME_LOCK_PREFIX))
                v->lock = cluster_lock_release_from(v->lock, STORAGE_LOCK_PREFIX);
        return 0;
}

void volume_yield_if_slow(VolumeJob *v)
{
        v->yield = sd_event_source_disable_unref(v->yield);
        if (v->may_yield)
                (void) sd_event_add_time_relative(v->core->event, &v->yield, CLOCK_MONOTONIC, SLOW_USEC, 0, on_slow, v);
}
