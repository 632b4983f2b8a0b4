/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/ha-store/identity.h"

#include "base/fs.h"
#include "base/macro.h"
#include "core/ha-store/report.h"
#include "core/job/record.h"

/* libvirt has formatted the XML: the domain's own UUID comes before its metadata and devices. */
static HaUuid find_uuid(const char *xml)
{
        const char *domain = xml ? strstr(xml, "<domain ") : NULL, *element = domain ? strstr(domain, "<uuid>") : NULL;
        HaUuid uuid = { "" };

        if (element)
                (void) sscanf(element, "<uuid>%36[0-9a-f-]", uuid.text);
        return uuid;
}

HaUuid ha_uuid_read_local(const Core *c, const char *name)
{
        static const char *const tops[] = { "etc", "run" };

        for (size_t i = 0; i < ELEMENTSOF(tops); i++) {
                AUTO(freep) char *path = NULL, *xml = NULL;

                if (str_printf(&path, "%s/%s/libvirt/qemu/%s.xml", c->paths.root, tops[i], name) >= 0 &&
                    fs_read_file(path, RECORD_SIZE_MAX, &xml, NULL) >= 0)
                        return find_uuid(xml);
        }
        return (HaUuid) { "" };
}

int job_ha_uuid_read(Job *j, const char *id, HaUuid *ret, struct storaged_error *err)
{
        AUTO(freep) char *xml = NULL;
        int r = job_ha_definition_read(j, id, &xml, err);

        if (r >= 0)
                *ret = find_uuid(xml);
        return r;
}

static bool has_had_guest(const Core *c, const char *id)
{
        AUTO(freep) char *path = NULL;

        return record_path(&c->paths, RECORD_HA_SYNCED, id, &path) >= 0 && fs_exists(path) > 0;
}

int job_ha_identify(Job *j, const char *id, const HaUuid *local, const HaRecord *owned, struct storaged_error *err)
{
        HaUuid published;
        int r;

        if (!local->text[0])
                return HA_IDENTITY_UNKNOWN;
        /* The cluster's copy follows the owner's, even if the guest was installed anew there. */
        if (owned && (!owned->is_guarded || has_had_guest(job_get_core(j), id)))
                return HA_IDENTITY_SAME;
        r = job_ha_uuid_read(j, id, &published, err);
        if (r < 0)
                return r;
        if (!published.text[0])
                return HA_IDENTITY_UNKNOWN;
        return str_eq(local->text, published.text) ? HA_IDENTITY_SAME : HA_IDENTITY_NAMESAKE;
}
