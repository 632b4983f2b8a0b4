/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that this node's HA guests would find their disks on other nodes, because Proxmox VE's HA chooses a node
 * without considering disks.
 */
#include "base/alloc.h"
#include "base/macro.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "core/config/config.h"
#include "modules/proxmox/doctor-pve.h"
#include "modules/guest/inventory.h"
#include "modules/ha-state/rules/policy.h"
#include "wire/config/section-edit.h"
#include "wire/volname.h"

typedef struct PveHa {
        StrList nodes;
        HaConfig config;
        HaPolicy policy;
        StrList replications; /* sorted: "VMID NODE" for each node to which a guest is replicated */
        Inventory inventory;
} PveHa;

static void pve_ha_deinit(PveHa *h)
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

static int load(Job *j, PveHa *h, struct storaged_error *err)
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

/* Returns why the guest would not find the disk on that node, or NULL. */
static const char *why_missing(const Core *c, const PveHa *h, const Guest *g, const DiskRef *n, const char *node)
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

/* Reports the first disk that the guest would lack on another node. Returns whether there is one. */
static bool check_guest(Doctor *d, const PveHa *h, const Guest *g, const HaNodeRule *rule)
{
        GUEST_EACH_DISK_REF (n, g)
                for (int i = 0; n->is_drive && disk_ref_is_current(n) && i < h->policy.n_nodes; i++) {
                        const char *node = h->policy.nodes[i], *why = why_missing(d->core, h, g, n, node);

                        bool may_run_there = !str_eq(node, g->node) && (!rule || rule->ranks[i] != 0);

                        if (!why || !may_run_there)
                                continue;
                        problem_add(
                                &d->problems,
                                &(Problem) { "HA_DISK_UNAVAILABLE", SEVERITY_WARNING, .guest = g->id,
                                             .volume = n->volid,
                                             .remedy = PUBLIC_MSG(DO_SHARE_HA_DISK,
                                                                  "move it to a storage that these nodes share, or "
                                                                  "change the guest's HA rule") },
                                MSG(HA_GUEST_CANNOT_START_NODE, "HA guest %s can't start on node '%s': '%s' (%s) %s"),
                                g->id, node, n->volid ?: n->path, n->slot, why);
                        return true;
                }
        return false;
}

/* HA's verdict on a lost node counts only where that node can't have a quorum of its own. */
static void check_split_option(Doctor *d, const PveHa *h)
{
        const char *option = membership_get_split_option(d->core->members);

        if (option && h->config.files[HA_FILE_RESOURCES].n > 0)
                problem_add(&d->problems,
                            &(Problem) { "HA_GUESTS_WAIT_FOR_FENCE", SEVERITY_WARNING, .object = option,
                                         .remedy = "remove that option from corosync.conf; until then, run `pvesm "
                                                   "fence` for a lost node" },
                            "with %s both sides of a split can have quorum, so HA's guests on managed storages don't "
                            "return by themselves after a node is lost",
                            option);
}

void check_pve_ha(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(pve_ha_deinit) PveHa h = { 0 };
        unsigned n_rows = 0;

        if (!pve_is_host(d->core))
                return;
        if (load(d->job, &h, &err) < 0) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", err.text);
                return;
        }
        check_split_option(d, &h);
        INVENTORY_EACH (g, &h.inventory) {
                char sid[32];
                int i;

                (void) snprintf(sid, sizeof(sid), "vm:%s", g->id);
                i = str_eq(g->node, d->core->node) ? ha_policy_find_resource(&h.policy, sid) : HA_NONE;
                if (i != HA_NONE && h.policy.resources[i].section->request < HA_REQUEST_DISABLED &&
                    n_rows < DOCTOR_ROWS_MAX)
                        n_rows += check_guest(d, &h, g, h.policy.resources[i].bundle->rule);
        }
}
