/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lease is written before the lock is taken. So either its holder sees the guard's flag, or the setter the lease.
 */
#include "modules/ha-state/fenceable.h"

#include "core/nodes/guard-client.h"
#include "modules/ha-state/store.h"

static bool needs_check(const Core *c)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };

        return guard_state_read(c->paths.root, &guard, NULL) < 0 ? ha_is_used(c) : guard.is_in_charge;
}

int job_fenceable_check(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int none, r;

        if (!needs_check(job_get_core(j)))
                return 0;
        r = job_lock(j, FENCEABLE_LOCK, true, FENCEABLE_LOCK_WAIT_USEC, &lock, err);
        if (r >= 0)
                r = guard_state_read(job_get_core(j)->paths.root, &guard, err);
        if (r < 0 || !guard.can_be_fenced)
                return r;
        r = job_ha_store_load_one(j, "", &s, &none, err);
        if (r < 0 || (s.self != HA_NONE && strlist_has(&s.can_fence[s.self], storage)))
                return r;
        return job_guard_set_fenceable(j, false, err);
}

bool ha_depends_on_reset(const Core *c)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };

        return guard_state_read(c->paths.root, &guard, NULL) >= 0 && guard.timeout_s > 0 && !guard.can_be_fenced;
}
