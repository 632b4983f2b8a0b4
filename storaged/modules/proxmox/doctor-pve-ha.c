/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that this node's HA guests would find their disks on other nodes, because Proxmox VE's HA chooses a node
 * without considering disks.
 */
#include "cluster/membership.h"
#include "core/config/config.h"
#include "modules/proxmox/doctor-pve.h"
#include "modules/proxmox/pve-ha.h"

/* Reports the first disk that the guest would lack on another node. Returns whether there is one. */
static bool check_guest(Doctor *d, const PveHa *h, const Guest *g, const HaNodeRule *rule)
{
        GUEST_EACH_DISK_REF (n, g)
                for (int i = 0; n->is_drive && disk_ref_is_current(n) && i < h->policy.n_nodes; i++) {
                        const char *node = h->policy.nodes[i],
                                   *why = pve_ha_explain_missing_disk(d->core, h, g, n, node);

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
        if (job_pve_ha_load(d->job, &h, &err) < 0) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", err.text);
                return;
        }
        check_split_option(d, &h);
        INVENTORY_EACH (g, &h.inventory) {
                const int i = str_eq(g->node, d->core->node) ? pve_ha_find_resource(&h, g) : HA_NONE;

                if (i != HA_NONE && h.policy.resources[i].section->request < HA_REQUEST_DISABLED &&
                    n_rows < DOCTOR_ROWS_MAX)
                        n_rows += check_guest(d, &h, g, h.policy.resources[i].bundle->rule);
        }
}
