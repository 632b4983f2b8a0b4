/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An HA guest is identified by its UUID, so HA follows `virsh domrename`: the resource keeps its id, and gets the new
 * name as its `domain`. libvirt is not called, because its hook may be waiting for the rename in order to start the
 * guest.
 */
#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/ha-state/ownership.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha/agent/local-resource.h"

#include "base/log.h"
#include "core/job/record.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha/admin.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"

static bool has_uuid(const Core *c, const char *name, const char *uuid)
{
        const HaUuid found = ha_uuid_read_local(c, name);

        return str_eq(found.text, uuid);
}

/* The definition that this node and the cluster last agreed on, or NULL. The caller frees it. */
static char *read_agreed(const LocalResource *r)
{
        char *xml = NULL;

        if (local_resource_is_domain(r) && r->role.is_owner && !local_resource_is_alive(r))
                (void) record_load_text(&r->core->paths, &ha_synced_record_kind, r->guest.id, &xml, NULL);
        return xml;
}

char *local_resource_find_new_name(const LocalResource *r)
{
        AUTO(freep) char *agreed = read_agreed(r);
        char uuid[DOMAIN_UUID_SIZE];

        domain_xml_read_uuid(agreed, uuid);
        if (!uuid[0] || has_uuid(r->core, r->guest.name, uuid))
                return NULL;
        return domain_find_name(r->core, uuid);
}

/*
 * Returns a copy of `xml` with the domain name from `model`, or NULL if a name is missing. The caller frees the copy.
 */
static char *copy_with_name(const char *xml, const char *model)
{
        const char *old = strstr(xml, "<name>"), *rest = strstr(old ?: "", "</name>");
        const char *name = strstr(model ?: "", "<name>"), *end = strstr(name ?: "", "</name>");

        if (!rest || !end)
                return NULL;
        return xasprintf("%.*s%.*s%s", (int) (old - xml), xml, (int) (end - name), name, rest);
}

/* Changes only the name in the cluster's definition, which may have newer disks than this node's definition. */
static int rename_definition(Job *j, const LocalResource *r, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *local = domain_read_file(r->core, "etc", name), *agreed = read_agreed(r);
        AUTO(ha_ownership_deinit) HaOwnership owner = { 0 };
        AUTO(freep) char *renamed = NULL;
        bool was_agreed;

        if (TRY(job_ha_ownership_take(j, r->guest.id, &owner, err)) == 0)
                return ha_ownership_refuse(r->core, err);
        if (!owner.definition.xml)
                return 0;
        was_agreed = str_eq(agreed, owner.definition.xml);
        renamed = copy_with_name(owner.definition.xml, local);
        if (!renamed)
                return error_set_about(err, -EAGAIN, ABOUT(.guest = name),
                                       MSG(GUEST_NO_LONGER_DEFINED, "guest %s is no longer defined"), name);
        TRY(job_domain_publish_name(j, &owner, name, renamed, err));
        TRY(job_ha_ownership_link(j, &owner, renamed, err));
        if (!was_agreed)
                return 0;
        return record_store_text(&r->core->paths, &ha_synced_record_kind, r->guest.id, renamed, NULL, err);
}

int job_local_resource_follow_rename(Job *j, LocalResource *r, struct storaged_error *err)
{
        AUTO(freep) char *name = local_resource_find_new_name(r);
        int n;

        if (!name)
                return 0;
        /*
         * Change the cluster's definition last. All nodes take the guest's name from it, so a rename that is
         * interrupted before then is repeated.
         */
        r->job.is_renaming = true;
        (void) fault_point("ha.rename.found");
        n = job_ha_set_domain(j, r->guest.id, name, err);
        if (n >= 0)
                n = rename_definition(j, r, name, err);
        r->job.is_renaming = false;
        if (n < 0) {
                str_assign(&r->sync.error, err->text); /* doctor shows this error */
                return n;
        }
        log_info("%s: its domain was renamed from '%s' to '%s'", r->guest.id, r->guest.name, name);
        str_assign(&r->guest.name, name);
        return 0;
}
