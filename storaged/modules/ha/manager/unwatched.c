/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/manager/unwatched.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-record/record-kinds.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/identity.h"
#include "wire/domain-xml.h"

typedef struct RecordFile {
        const char *uuid;
        FsSeen seen;
} RecordFile;

static int stat_record(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        RecordFile *file = data;
        int r = record_path(&c->paths, &domain_record_kind, file->uuid, &path);

        if (r >= 0)
                r = fs_look(path, &file->seen);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_DEFINITION, "can't read the definition of %s: %s"), file->uuid,
                                 fs_strerror(r));
        return 0;
}

/* Adjusts the guest's profile, before HA's copy of the definition is replaced by the record of the guest `uuid`. */
static int prepare_profile(Job *j, const char *id, const char *uuid, const StrList *fenceable, const ClusterLock *lock,
                           struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        RecordFile file = { uuid };

        TRY(job_ha_profile_read(j, id, &profile, err));
        /*
         * Keep the time of the present copy. The search for newer images would otherwise begin at the time of the
         * replacement, which is after the guest's last write.
         */
        TRY(job_definition_get_time(j, id, &profile, &profile.last.confirmed_s, err));
        /* A list of disks that storaged-guard sent before the record was written names the old images. */
        TRY(job_in_io_thread(j, stat_record, &file, err));
        profile.last.status_ns = MAX(profile.last.status_ns, file.seen.mtime_ns);
        /* A guest without a profile counts as using every storage that can fence its node. That must stay so. */
        for (size_t i = 0; !profile.is_known && i < fenceable->n; i++)
                strlist_append(&profile.storages, fenceable->items[i]);
        return job_ha_profile_write(j, id, &profile, lock, err);
}

static int update_definition(Job *j, const HaStore *s, const HaSection *resource, int node, struct storaged_error *err)
{
        AUTO(ha_definition_deinit) HaDefinition copy = { 0 };
        AUTO_JSON *record = NULL;
        const char *xml, *uuid = copy.uuid;

        TRY(job_ha_definition_identify(j, resource->id, &copy, err));
        if (!copy.is_separate || !uuid[0])
                return 0;
        TRY(job_record_read(j, &domain_record_kind, uuid, &record, err));
        xml = json_get_string(record, "xml");
        if (!xml || str_eq(xml, copy.xml))
                return 0;
        /* Another node's record may describe a leftover definition. */
        if (!str_eq(json_get_string(record, "node"), s->policy.nodes[node]) ||
            !str_eq(json_get_string(record, "name"), ha_resource_get_name(resource)))
                return 0;
        TRY(prepare_profile(j, resource->id, uuid, &s->can_fence[node], s->lock, err));
        return job_ha_definition_link(j, resource->id, xml, s->lock, err);
}

int job_ha_update_unwatched(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err)
{
        VEC_EACH (a, &d->actions) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const HaSection *resource;

                if (a->kind != HA_ACTION_PROVEN || v->store.records[a->resource].is_guarded)
                        continue;
                resource = v->store.policy.resources[a->resource].section;
                /*
                 * A failure must not hold up the other guests' failover. This guest's next node still searches for
                 * newer images before it starts the guest.
                 */
                if (resource->type == HA_TYPE_VM && update_definition(j, &v->store, resource, a->node, &why) < 0)
                        log_warning("HA: %s fails over with the definition that HA last saw: %s", resource->id,
                                    why.text);
        }
        return job_check_stop(j, err);
}
