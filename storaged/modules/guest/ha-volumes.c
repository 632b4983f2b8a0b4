/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/ha-volumes.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/cluster-file.h"
#include "modules/guest/inventory-index.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/report.h"
#include "modules/ha-state/store.h"
#include "wire/volname.h"

typedef struct Search {
        const InventoryQuery *query;
        const HaStore *store;
        Inventory *inventory;
} Search;

static void add_volume(const Search *s, int resource, const char *volid)
{
        const HaSection *section = s->store->policy.resources[resource].section;
        const HaRecord *record = &s->store->records[resource];
        HaVolume *added;

        if (s->query->volid ? !volid_is_same(volid, s->query->volid) : !volid_is_on(volid, s->query->storage))
                return;
        VEC_APPEND(&s->inventory->ha_volumes, (HaVolume) { 0 });
        added = &s->inventory->ha_volumes.items[s->inventory->ha_volumes.n - 1];
        added->is_of_unit = section->type == HA_TYPE_UNIT;
        added->is_managed = ha_store_is_managed(s->store, resource);
        added->is_changing_nodes = record->state == HA_STATE_MIGRATE || record->state == HA_STATE_RELOCATE ||
                                   record->state == HA_STATE_FENCE || record->state == HA_STATE_RECOVERY;
        str_assign(&added->volid, volid);
        str_assign(&added->resource, section->id);
        str_assign(&added->name, ha_resource_get_name(section));
        str_assign(&added->owner, record->owner == HA_NONE ? "" : s->store->policy.nodes[record->owner]);
}

static int search(Core *c, void *data, struct storaged_error *err)
{
        const Search *s = data;

        for (int i = 0; i < s->store->policy.n_resources; i++) {
                AUTO(ha_profile_deinit) HaProfile profile = { 0 };
                const HaSection *section = s->store->policy.resources[i].section;
                const StrList *volumes = section->type == HA_TYPE_UNIT ? &section->volumes : &profile.volumes;

                if (section->request == HA_REQUEST_IGNORED)
                        continue;
                if (section->type != HA_TYPE_UNIT)
                        TRY(ha_profile_load(&c->paths, section->id, &profile, err));
                for (size_t k = 0; k < volumes->n; k++)
                        add_volume(s, i, volumes->items[k]);
        }
        return 0;
}

int job_add_ha_volumes(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore store = { 0 };
        Search s = { q, &store, v };

        if (!ha_is_used(job_get_core(j)) || !(q->volid ?: q->storage))
                return 0;
        if (q->depth == INVENTORY_PROCESSES || q->part == INVENTORY_UNDER_LOCK)
                return 0;
        TRY(job_ha_store_load(j, &store, err));
        return job_in_io_thread(j, search, &s, err);
}

enum ha_domains { DOMAINS_WATCHED, DOMAINS_MANAGED, DOMAINS_IGNORED };

static int list_domains(Job *j, enum ha_domains which, StrList *uuids, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore store = { 0 };
        int r = ha_is_used(job_get_core(j)) ? job_ha_store_load(j, &store, err) : 0;

        for (int i = 0; r >= 0 && i < store.policy.n_resources; i++) {
                const HaSection *section = store.policy.resources[i].section;
                HaUuid uuid = { "" };

                if (which == DOMAINS_WATCHED && store.records[i].is_released)
                        continue;
                if (section->type != HA_TYPE_UNIT &&
                    (section->request == HA_REQUEST_IGNORED) == (which == DOMAINS_IGNORED))
                        r = job_ha_uuid_read(j, section->id, &uuid, err);
                if (uuid.text[0])
                        strlist_append(uuids, uuid.text);
        }
        strlist_sort(uuids);
        return r;
}

int job_list_ha_domains(Job *j, StrList *uuids, struct storaged_error *err)
{
        return list_domains(j, DOMAINS_MANAGED, uuids, err);
}

int job_list_watched_domains(Job *j, StrList *uuids, struct storaged_error *err)
{
        return list_domains(j, DOMAINS_WATCHED, uuids, err);
}

int job_list_ignored_domains(Job *j, StrList *uuids, struct storaged_error *err)
{
        return list_domains(j, DOMAINS_IGNORED, uuids, err);
}

int job_guest_is_under_ha(Job *j, const Guest *g, struct storaged_error *err)
{
        const char *name = g->owner == GUEST_LIBVIRT ? g->name : g->id;
        AUTO(ha_config_deinit) HaConfig config = { 0 };
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &(ClusterFileType) { ha_file_names[HA_FILE_RESOURCES] }, &text, &len, err));
        ha_config_rename_containers(text);
        if (ha_config_parse(&config, HA_FILE_RESOURCES, text, len) < 0)
                return error_oom(err);
        VEC_EACH (s, &config.files[HA_FILE_RESOURCES])
                if (s->type == HA_TYPE_VM && s->request != HA_REQUEST_IGNORED && str_eq(ha_resource_get_name(s), name))
                        return 1;
        return 0;
}

/*
 * Returns whether the guest is defined on the node that owns its HA resource. Only then is the definition updated when
 * the volume changes, and published to the cluster.
 */
static bool is_defined_on_owner(const Inventory *v, const HaVolume *ha)
{
        INVENTORY_EACH_WITH_NAME (g, v, ha->name)
                if (g->owner == GUEST_LIBVIRT && str_eq(g->name, ha->name) && str_eq(g->node, ha->owner))
                        return true;
        return false;
}

int ha_volumes_check(const Inventory *v, const char *volid, enum in_use_intent intent, struct storaged_error *err)
{
        INVENTORY_SEARCH_EACH (ha, v, ha_volumes, HA_VOLUMES_BY_VOLUME, volid) {
                if (intent < IN_USE_FREE || !volid_is_same(ha->volid, volid))
                        continue;
                if (intent == IN_USE_FREE || intent == IN_USE_DISCARD)
                        return error_set(err, -EBUSY,
                                         MSG(VOLUME_BELONGS_HA_RESOURCE,
                                             "volume '%s' belongs to HA resource %s: detach it, or "
                                             "run `ha-manager remove %s` first"),
                                         volid, ha->resource, ha->resource);
                if (ha->is_of_unit)
                        return error_set(err, -EBUSY,
                                         MSG(VOLUME_BELONGS_HA_RESOURCE_STORAGED,
                                             "volume '%s' belongs to HA resource %s, and storaged can't edit a unit: "
                                             "set its state to ignored first, and afterwards change the unit on every "
                                             "node and its --volumes"),
                                         volid, ha->resource);
                if (ha->is_changing_nodes || !is_defined_on_owner(v, ha))
                        return error_set(err, -EBUSY,
                                         MSG(VOLUME_BELONGS_HA_RESOURCE_CHANGING,
                                             "volume '%s' belongs to HA resource %s, which is changing nodes or whose "
                                             "node is down: see `ha-manager status`, and try again"),
                                         volid, ha->resource);
        }
        return 0;
}
