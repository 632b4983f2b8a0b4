/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lets only the present owner of an HA resource publish its definition and its profile; see ownership.h. */
#include "modules/ha-state/ownership.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"

void ha_ownership_deinit(HaOwnership *o)
{
        free(o->definition);
        json_object_put(o->profile);
        *o = (HaOwnership) { 0 };
}

int job_ha_ownership_find(Job *j, const char *id, HaOwnership *ret, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO(freep) char *name = NULL;
        int i = HA_NONE;

        ret->id = id;
        if (record_name(id, &name) < 0)
                return error_oom(err);
        /* Read the owner last, so that what a later owner publishes always differs from these copies. */
        TRY(job_ha_definition_read(j, id, &ret->definition, err));
        TRY(job_record_read(j, &ha_profile_record_kind, name, &ret->profile, err));
        TRY(job_ha_store_load_one(j, id, &s, &i, err));
        return i != HA_NONE && s.records[i].owner == s.self;
}

int ha_ownership_refuse(const Core *c, struct storaged_error *err)
{
        return error_set(err, -EBUSY, MSG(HA_OWNER_HAS_CHANGED, "it no longer belongs to node '%s'"), c->node);
}

int job_ha_ownership_lock(Job *j, const HaOwnership *o, ClusterLock **ret, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(ha_ownership_deinit) HaOwnership now = { 0 };

        (void) fault_point("ha.owner.before-lock");
        TRY(job_lock(j, HA_LOCK, false, HA_LOCK_WAIT_USEC, &lock, err));
        if (TRY(job_ha_ownership_find(j, o->id, &now, err)) == 0)
                return ha_ownership_refuse(job_get_core(j), err);
        if (!str_eq(now.definition ?: "", o->definition ?: "") || !json_object_equal(now.profile, o->profile))
                return error_set(err, -EBUSY,
                                 MSG(HA_DEFINITION_CHANGED_MEANWHILE,
                                     "the cluster's definition of %s has changed meanwhile: try again"),
                                 o->id);
        (void) fault_point("ha.owner.locked");
        *ret = TAKE(lock);
        return 0;
}

int job_ha_ownership_write_definition(Job *j, HaOwnership *o, const char *xml, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        if (str_eq(o->definition, xml))
                return 0;
        TRY(job_ha_ownership_lock(j, o, &lock, err));
        TRY(job_ha_definition_write(j, o->id, xml, lock, err));
        str_assign(&o->definition, xml);
        return 0;
}

int job_ha_ownership_write_profile(Job *j, HaOwnership *o, const HaProfile *profile, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *wanted = ha_profile_to_json(profile);

        if (!wanted)
                return error_oom(err);
        if (json_object_equal(o->profile, wanted))
                return 0;
        TRY(job_ha_ownership_lock(j, o, &lock, err));
        TRY(job_ha_profile_write(j, o->id, profile, lock, err));
        json_object_put(o->profile);
        o->profile = TAKE(wanted);
        return 0;
}
