/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lets only the present owner of an HA resource publish its definition and its profile; see ownership.h. */
#include "modules/ha-state/ownership.h"

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-record/record.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/store.h"

void ha_ownership_deinit(HaOwnership *o)
{
        ha_definition_deinit(&o->definition);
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
        TRY(job_ha_definition_load(j, id, &ret->definition, err));
        TRY(job_record_read(j, &ha_profile_record_kind, name, &ret->profile, err));
        TRY(job_ha_store_load_one(j, id, &s, &i, err));
        return i != HA_NONE && s.records[i].owner == s.self;
}

int ha_ownership_refuse(const Core *c, struct storaged_error *err)
{
        return error_set(err, -EBUSY, MSG(HA_OWNER_HAS_CHANGED, "it no longer belongs to node '%s'"), c->node);
}

static int refuse_changed(const char *id, struct storaged_error *err)
{
        return error_set(
                err, -EBUSY,
                MSG(HA_DEFINITION_CHANGED_MEANWHILE, "the cluster's definition of %s has changed meanwhile: try again"),
                id);
}

int job_ha_ownership_take(Job *j, const char *id, HaOwnership *ret, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(ha_definition_deinit) HaDefinition link = { 0 };
        AUTO_JSON *record = NULL;

        TRY(job_ha_definition_identify(j, id, &link, err));
        if (link.uuid[0])
                TRY(job_guest_record_lock(j, link.uuid, &lock, &record, err));
        if (TRY(job_ha_ownership_find(j, id, ret, err)) == 0)
                return 0;
        if (!str_eq(ret->definition.uuid, link.uuid))
                return refuse_changed(id, err);
        /* A full cluster directory must not keep the guest down. job_ha_ownership_check() stops the former owner. */
        const int r = job_guest_record_take(j, link.uuid, record, lock, err);
        ret->lacks_epoch = r == -ENOSPC;
        return r < 0 && !ret->lacks_epoch ? r : 1;
}

int job_ha_ownership_check(Job *j, const HaOwnership *o, const char *uuid, json_object *record,
                           struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        const Core *c = job_get_core(j);
        const bool was_taken = record && str_eq(uuid, o->definition.uuid) && !o->lacks_epoch;
        int i = HA_NONE;

        if (was_taken && !str_eq(guest_record_get_owner(record), c->node))
                return ha_ownership_refuse(c, err);
        /* The new owner may not have taken the record yet, and one of 0.6.0 never does. */
        TRY(job_ha_store_load_one(j, o->id, &s, &i, err));
        return i != HA_NONE && s.records[i].owner == s.self ? 0 : ha_ownership_refuse(c, err);
}

/* Takes HA_LOCK for a write. Fails with -EBUSY if the resource has gone to another node since it was found. */
static int lock_for_write(Job *j, const HaOwnership *o, ClusterLock **ret, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(ha_ownership_deinit) HaOwnership now = { 0 };

        TRY(job_lock(j, HA_LOCK, false, HA_LOCK_WAIT_USEC, &lock, err));
        if (TRY(job_ha_ownership_find(j, o->id, &now, err)) == 0)
                return ha_ownership_refuse(job_get_core(j), err);
        /* The resource may have left this node and come back. */
        if (!str_eq(now.definition.xml ?: "", o->definition.xml ?: "") || !json_object_equal(now.profile, o->profile))
                return refuse_changed(o->id, err);
        *ret = TAKE(lock);
        return 0;
}

int job_ha_ownership_link(Job *j, HaOwnership *o, const char *xml, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        char uuid[DOMAIN_UUID_SIZE];

        domain_xml_read_uuid(xml, uuid);
        if (!o->definition.is_separate && str_eq(uuid, o->definition.uuid))
                str_assign(&o->definition.xml, xml);
        if (!ha_definition_needs_link(job_get_core(j), &o->definition, xml))
                return 0;
        TRY(lock_for_write(j, o, &lock, err));
        TRY(job_ha_definition_link(j, o->id, xml, lock, err));
        ha_definition_deinit(&o->definition);
        return job_ha_definition_load(j, o->id, &o->definition, err);
}

int job_ha_ownership_write_profile(Job *j, HaOwnership *o, const HaProfile *profile, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *wanted = ha_profile_to_json(profile);

        if (!wanted)
                return error_oom(err);
        if (json_object_equal(o->profile, wanted))
                return 0;
        TRY(lock_for_write(j, o, &lock, err));
        TRY(job_ha_profile_write(j, o->id, profile, lock, err));
        json_object_put(o->profile);
        o->profile = TAKE(wanted);
        return 0;
}
