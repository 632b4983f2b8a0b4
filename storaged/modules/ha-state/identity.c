/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha-state/identity.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/report.h"
#include "wire/domain-xml.h"
#include "wire/guest.h"

static HaUuid find_uuid(const char *xml)
{
        HaUuid uuid;

        domain_xml_read_uuid(xml, uuid.text);
        return uuid;
}

/* Returns the XML of a local domain, which the caller frees, or NULL if there is no such domain. */
static char *read_local(const Paths *p, const char *name)
{
        static const char *const tops[] = { "etc", "run" };

        for (size_t i = 0; i < ELEMENTSOF(tops); i++) {
                AUTO(freep) char *path = NULL, *xml = NULL;

                path = xasprintf("%s/%s/libvirt/qemu/%s.xml", p->root, tops[i], name);
                if (fs_read_file(path, RECORD_SIZE_MAX, &xml, NULL) >= 0)
                        return TAKE(xml);
        }
        return NULL;
}

HaUuid ha_uuid_read_local(const Core *c, const char *name)
{
        AUTO(freep) char *xml = read_local(&c->paths, name);

        return find_uuid(xml);
}

int ha_read_published_name(const Paths *p, const char *record, char **ret, struct storaged_error *err)
{
        AUTO(ha_definition_deinit) HaDefinition d = { 0 };

        TRY(ha_definition_identify(p, record, &d, err));
        *ret = TAKE(d.name);
        return 0;
}

bool ha_is_defined_here(const Paths *p, const char *record)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *name = NULL, *local = NULL;

        if (ha_read_published_name(p, record, &name, &ignored) >= 0 && name)
                local = read_local(p, name);
        return local != NULL;
}

int job_ha_uuid_read(Job *j, const char *id, HaUuid *ret, struct storaged_error *err)
{
        AUTO(ha_definition_deinit) HaDefinition d = { 0 };

        TRY(job_ha_definition_identify(j, id, &d, err));
        (void) snprintf(ret->text, sizeof(ret->text), "%s", d.uuid);
        return 0;
}

static bool has_had_guest(const Core *c, const char *id)
{
        AUTO(freep) char *path = NULL;

        return record_path(&c->paths, &ha_synced_record_kind, id, &path) >= 0 && fs_exists(path) > 0;
}

static int list_own_disks(const char *xml, StrList *ret)
{
        AUTO(domain_disks_deinit) DomainDisks disks = { 0 };

        TRY(domain_xml_read_disks(xml, &disks));
        VEC_EACH (disk, &disks.all)
                strlist_append(ret, disk->image);
        return 0;
}

int ha_domains_share_disk(const char *a, const char *b, const StrList *volumes)
{
        AUTO(strlist_deinit) StrList of_a = STRLIST_INIT, of_b = STRLIST_INIT;

        if (list_own_disks(a, &of_a) < 0 || list_own_disks(b, &of_b) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < volumes->n; i++) {
                /*
                 * All paths with the volume's file name must match, because a local disk may have the same file name.
                 */
                size_t n_named = 0, n_common = 0;

                for (size_t k = 0; k < of_b.n; k++) {
                        const char *slash = strrchr(of_b.items[k], '/');

                        if (!slash || !str_eq(slash + 1, volid_get_file_name(volumes->items[i])))
                                continue;
                        n_named++;
                        n_common += strlist_has(&of_a, of_b.items[k]);
                }
                if (n_common > 0 && n_common == n_named)
                        return 1;
        }
        return 0;
}

/*
 * Returns whether another domain of the same name may replace a missing HA guest. That is refused for a guest that HA
 * has released from its control, because the guest may be moving between two nodes. It is still allowed if the resource
 * has no owner node, because such a resource stays released.
 */
bool ha_may_be_reinstalled(const HaRecord *r, HaNodeSet answering, int n_nodes)
{
        if (r->is_guarded || __builtin_popcountll(answering) != n_nodes) /* a silent node may have the guest */
                return false;
        return r->owner == HA_NONE || !r->is_released;
}

typedef struct ProfileQuery {
        const char *id;
        HaProfile *profile;
} ProfileQuery;

static int load_profile(Core *c, void *data, struct storaged_error *err)
{
        const ProfileQuery *q = data;

        return ha_profile_load(&c->paths, q->id, q->profile, err);
}

int job_ha_list_shared_volumes(Job *j, const char *id, StrList *ret, struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };

        TRY(job_in_io_thread(j, load_profile, &(ProfileQuery) { id, &profile }, err));
        for (size_t i = 0; i < profile.storages.n; i++) {
                const StorageConfig *s = config_find(job_get_core(j)->config, profile.storages.items[i]);

                for (size_t k = 0; s && s->is_shared && k < profile.volumes.n; k++)
                        if (volid_is_on(profile.volumes.items[k], s->id))
                                strlist_append(ret, profile.volumes.items[k]);
        }
        return 0;
}

int job_ha_identify(Job *j, const char *id, const char *name, const HaRecord *owned, struct storaged_error *err)
{
        AUTO(freep) char *local = read_local(&job_get_core(j)->paths, name), *published = NULL;
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        HaUuid ours = find_uuid(local), theirs;
        int r;

        if (!local || !ours.text[0])
                return HA_IDENTITY_UNKNOWN;
        /*
         * On the owner, the local domain is the HA guest even if it was reinstalled, because the cluster's definition
         * is copied from the owner's.
         */
        if (owned && (!owned->is_guarded || has_had_guest(job_get_core(j), id)))
                return HA_IDENTITY_SAME;
        TRY(job_ha_definition_read(j, id, &published, err));
        theirs = find_uuid(published);
        if (!published || !theirs.text[0])
                return HA_IDENTITY_UNKNOWN;
        if (str_eq(ours.text, theirs.text))
                return HA_IDENTITY_SAME;
        TRY(job_ha_list_shared_volumes(j, id, &volumes, err));
        r = ha_domains_share_disk(local, published, &volumes);
        if (r < 0)
                return error_oom(err);
        return r > 0 ? HA_IDENTITY_COPY : HA_IDENTITY_NAME_CONFLICT;
}
