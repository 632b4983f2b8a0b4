/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads an HA resource's definition from the guest's record, and links the two; see definition.h. */
#include "modules/ha-state/definition.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/try.h"
#include "core/nodes/releases.h"
#include "modules/guest-record/record-kinds.h"
#include "modules/ha-state/record-kinds.h"
#include "wire/json-literal.h"

void ha_definition_deinit(HaDefinition *d)
{
        free(d->name);
        free(d->xml);
        *d = (HaDefinition) { 0 };
}

static char *read_name(const char *xml)
{
        const char *text = str_skip(strstr(xml, "<name>") ?: "", "<name>");
        char *name = text ? xasprintf("%.*s", (int) strcspn(text, "</"), text) : NULL;

        if (name)
                domain_xml_unescape(name);
        return name;
}

int ha_definition_identify(const Paths *p, const char *record, HaDefinition *ret, struct storaged_error *err)
{
        AUTO_JSON *link = NULL;

        TRY(record_load_text(p, &ha_definition_record_kind, record, &ret->xml, err));
        if (ret->xml) {
                ret->is_separate = true;
                ret->name = read_name(ret->xml);
                domain_xml_read_uuid(ret->xml, ret->uuid);
                return 0;
        }
        TRY(record_load(p, &ha_link_record_kind, record, &link, err));
        (void) snprintf(ret->uuid, sizeof(ret->uuid), "%s", json_get_string(link, "uuid") ?: "");
        str_assign(&ret->name, json_get_string(link, "name"));
        return 0;
}

typedef struct Query {
        const char *id;
        bool is_whole;
        HaDefinition *result;
} Query;

static int read_time_of_copy(const Paths *p, const char *record, HaDefinition *d, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        FsSeen seen = { 0 };
        int r = record_path(p, &ha_definition_record_kind, record, &path);

        if (r >= 0)
                r = fs_look(path, &seen);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_DEFINITION, "can't read the definition of %s: %s"), record,
                                 fs_strerror(r));
        d->time_s = seen.mtime_ns / 1000 / USEC_PER_SEC;
        return 0;
}

static int load(Core *c, void *data, struct storaged_error *err)
{
        const Query *q = data;
        HaDefinition *d = q->result;
        AUTO(freep) char *name = NULL;
        AUTO_JSON *record = NULL;

        alloc_check(record_name(q->id, &name) >= 0);
        TRY(ha_definition_identify(&c->paths, name, d, err));
        if (q->is_whole && d->is_separate)
                return read_time_of_copy(&c->paths, name, d, err);
        if (!q->is_whole || !d->uuid[0])
                return 0;
        TRY(record_load(&c->paths, &domain_record_kind, d->uuid, &record, err));
        str_assign(&d->xml, json_get_string(record, "xml"));
        d->time_s = json_get_uint(record, "time", 0);
        d->disks_ns = json_get_uint(record, "disks-time", 0);
        return 0;
}

int job_ha_definition_identify(Job *j, const char *id, HaDefinition *ret, struct storaged_error *err)
{
        return job_in_io_thread(j, load, &(Query) { id, false, ret }, err);
}

int job_ha_definition_load(Job *j, const char *id, HaDefinition *ret, struct storaged_error *err)
{
        return job_in_io_thread(j, load, &(Query) { id, true, ret }, err);
}

int job_ha_definition_read(Job *j, const char *id, char **ret, struct storaged_error *err)
{
        AUTO(ha_definition_deinit) HaDefinition d = { 0 };

        TRY(job_ha_definition_load(j, id, &d, err));
        *ret = TAKE(d.xml);
        return 0;
}

bool ha_definition_needs_separate_copy(const Core *c)
{
        return releases_find_before(c, "0.7.0");
}

bool ha_definition_needs_link(const Core *c, const HaDefinition *present, const char *xml)
{
        AUTO(freep) char *name = read_name(xml);
        char uuid[DOMAIN_UUID_SIZE];

        if (ha_definition_needs_separate_copy(c))
                return !present->is_separate || !str_eq(present->xml, xml);
        domain_xml_read_uuid(xml, uuid);
        return present->is_separate || !str_eq(present->uuid, uuid) || !str_eq(present->name, name);
}

int job_ha_definition_link(Job *j, const char *id, const char *xml, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(freep) char *record = NULL, *name = read_name(xml);
        AUTO_JSON *link = NULL;
        char uuid[DOMAIN_UUID_SIZE];

        alloc_check(record_name(id, &record) >= 0);
        if (ha_definition_needs_separate_copy(job_get_core(j)))
                return job_record_write_text(j, &ha_definition_record_kind, record, xml, lock, err);
        domain_xml_read_uuid(xml, uuid);
        link = JSON_OBJECT(J_STRING("uuid", uuid), J_STRING("name", name));
        TRY(job_record_write(j, &ha_link_record_kind, record, link, lock, err));
        return job_record_remove(j, &ha_definition_record_kind, record, lock, err);
}
