/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/members/storages.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/volume/volume.h"
#include "modules/guest/domain/definitions.h"
#include "wire/json-rows.h"

/* Describes where a storage is. That includes its path, by which guests name their disks. */
static void describe(const StorageConfig *s, char **ret)
{
        *ret = xasprintf("%s %s %s %s", s->id, s->type_name, storage_get_source(s),
                         storage_config_get(s, "path") ?: "");
}

static bool is_needed(const Inventory *guests, const char *id)
{
        INVENTORY_EACH (g, guests)
                GUEST_EACH_DISK_REF (n, g)
                        if (disk_ref_names_storage(n, id))
                                return true;
        return false;
}

/*
 * Returns true if the storage may hold disks of this node's guests. A plain QEMU guest has no definition, so only its
 * disks reveal it. Disks on a shared storage don't count, because they may belong to any node.
 */
static bool may_have_disks(Job *j, const char *id)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        AUTO_JSON *rows = NULL;

        if (!s || (s->is_shared && s->nodes.n != 1))
                return false;
        if (!(s->contents & STORAGED_CONTENT_IMAGES) || !storage_config_is_usable_on(s, c->node))
                return false;
        return job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = id }, &rows, &why) < 0 ||
               json_find_row(rows, "content", "images");
}

int job_member_list_storages(Job *j, StrBuf *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Core *c = job_get_core(j);

        TRY(job_add_recorded_domains(j, &guests, err));
        for (size_t i = 0; i < c->config->n_storages; i++) /* skip the storage `local`, which every cluster has */
                if (!str_eq(c->config->storages[i]->id, "local"))
                        strlist_append(&ids, c->config->storages[i]->id);
        VEC_EACH (id, &ids) {
                const StorageConfig *s =
                        is_needed(&guests, *id) || may_have_disks(j, *id) ? config_find(c->config, *id) : NULL;
                AUTO(freep) char *entry = NULL;

                if (!s)
                        continue;
                describe(s, &entry);
                strbuf_addf(ret, "%s;", entry);
        }
        return strbuf_error(ret) < 0 ? error_oom(err) : job_check_stop(j, err);
}

int member_check_storages(const Core *c, const char *node, const char *list, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT;

        if (strlist_split(&wanted, list, ";") < 0)
                return error_oom(err);
        VEC_EACH (entry, &wanted) {
                AUTO(freep) char *id = xstrndup(*entry, strcspn(*entry, " ")), *ours = NULL;
                const StorageConfig *s = config_find(c->config, id);

                if (s)
                        describe(s, &ours);
                if (!s || !storage_config_is_enabled_on(s, node) || !str_eq(ours, *entry))
                        return error_set(err, -EBUSY,
                                         MSG(NODE_LOSE_STORAGE_DISKS,
                                             "node '%s' would lose storage '%s' and its disks: add the "
                                             "same storage to the cluster first, or use --force"),
                                         node, id);
        }
        return 0;
}
