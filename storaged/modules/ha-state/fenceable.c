/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps storaged-guard's flag `can_be_fenced` correct when a volume is activated. An activation writes its lease before
 * it takes FENCEABLE_LOCK. So either the activation sees the flag, or the job that sets the flag sees the lease.
 */
#include "modules/ha-state/fenceable.h"

#include "base/try.h"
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
        int none;

        if (!needs_check(job_get_core(j)))
                return 0;
        TRY(job_lock(j, FENCEABLE_LOCK, true, FENCEABLE_LOCK_WAIT_USEC, &lock, err));
        TRY(guard_state_read(job_get_core(j)->paths.root, &guard, err));
        if (!guard.can_be_fenced)
                return 0;
        TRY(job_ha_store_load_one(j, "", &s, &none, err));
        if (s.self != HA_NONE && strlist_has(&s.can_fence[s.self], storage))
                return 0;
        return job_guard_set_fenceable(j, false, err);
}

bool ha_depends_on_reset(const Core *c)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };

        return guard_state_read(c->paths.root, &guard, NULL) >= 0 && guard.timeout_s > 0 && !guard.can_be_fenced;
}
