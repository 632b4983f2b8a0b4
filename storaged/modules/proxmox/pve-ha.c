/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/proxmox/pve-ha.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "core/config/config.h"
#include "wire/config/section-edit.h"
#include "wire/volname.h"

void pve_ha_deinit(PveHa *h)
{
        inventory_deinit(&h->inventory);
        strlist_deinit(&h->replications);
        ha_policy_deinit(&h->policy);
        ha_config_deinit(&h->config);
        strlist_deinit(&h->nodes);
}

static int read_ha_file(Job *j, enum ha_file file, HaConfig *config, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &(ClusterFileType) { ha_file_names[file] }, &text, &len, err));
        ha_config_rename_containers(text);
        return ha_config_parse(config, file, text, len) < 0 ? error_oom(err) : 0;
}

/* Lists the jobs in replication.cfg for PveHa.replications. A job is a section `local: VMID-N` with a `target`. */
static int list_replications(const char *text, size_t len, StrList *ret)
{
        AUTO(section_edit_deinit) SectionEdit jobs = { 0 };

        TRY(section_edit_begin(&jobs, text, len, 0));
        for (size_t i = 0; i < jobs.file.n_sections; i++) {
                const Section *s = &jobs.file.sections[i];
                const char *dash = strchr(s->id, '-');

                for (size_t k = 0; dash && k < s->n_pairs; k++) {
                        AUTO(freep) char *entry = NULL;

                        if (!str_eq(s->pairs[k].key, "target"))
                                continue;
                        entry = xasprintf("%.*s %s", (int) (dash - s->id), s->id, s->pairs[k].value ?: "");
                        strlist_append(ret, entry);
                }
        }
        strlist_sort(ret);
        return 0;
}

int job_pve_ha_load(Job *j, PveHa *h, struct storaged_error *err)
{
        AUTO(freep) char *replication = NULL;
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);

        for (size_t i = 0; i < n; i++)
                strlist_append(&h->nodes, members[i].name);
        for (enum ha_file i = 0; i < HA_FILE_MAX; i++)
                TRY(read_ha_file(j, i, &h->config, err));
        if (h->config.files[HA_FILE_RESOURCES].n == 0)
                return 0;
        TRY(job_read_file(j, &(ClusterFileType) { "replication.cfg" }, &replication, &n, err));
        if (list_replications(replication, n, &h->replications) < 0)
                return error_oom(err);
        TRY(ha_policy_init(&h->policy, &h->config, (const char *const *) h->nodes.items, h->nodes.n, err));
        return job_inventory_of_configs(j, NULL, &h->inventory, err);
}

static bool is_replicated(const PveHa *h, const Guest *g, const char *node)
{
        AUTO(freep) char *entry = xasprintf("%s %s", g->id, node);

        return sorted_has(&h->replications, entry);
}

const char *pve_ha_explain_missing_disk(const Core *c, const PveHa *h, const Guest *g, const DiskRef *n,
                                        const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char id[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s;

        if (!n->volid)
                return n->path && n->path[0] == '/' && !n->is_everywhere ? MSG(NO_STORAGE, "is on no storage") : NULL;
        s = volid_split(n->volid, id, &volname, &ignored) < 0 ? NULL : config_find(c->config, id);
        if (!s) /* check_guests() reports a missing storage */
                return NULL;
        if (!storage_config_is_enabled_on(s, node))
                return MSG(STORAGE_NOT_ENABLED, "is on a storage that is not enabled there");
        /* A local cloud-init drive does not count as missing, because Proxmox VE creates it again on the other node. */
        return s->is_shared || n->role == DISK_REF_CLOUDINIT || is_replicated(h, g, node) ? NULL
                                                                                          : MSG(IS_LOCAL, "is local");
}

int pve_ha_find_resource(const PveHa *h, const Guest *g)
{
        AUTO(freep) char *sid = xasprintf("vm:%s", g->id);

        return ha_policy_find_resource(&h->policy, sid);
}
