/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Proxmox VE chooses among the nodes that its rules prefer, by their load at that time and without considering disks.
 * So the plan names all of these nodes, and counts a guest as lost if one of them lacks a disk.
 */
#include "modules/proxmox/pve-ha-plan.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "modules/proxmox/pve-ha.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* Returns the nodes that have a guest from which a negative affinity rule keeps the bundle apart. */
static HaNodeSet find_avoided_nodes(const PveHa *h, const HaBundle *bundle)
{
        HaNodeSet avoided = 0;

        VEC_EACH (other, &bundle->apart)
                INVENTORY_EACH (g, &h->inventory)
                        if (pve_ha_find_resource(h, g) == *other)
                                avoided |= ha_node_bit(ha_policy_find_node(&h->policy, g->node));
        return avoided;
}

/* Returns the allowed nodes with the highest priority. */
static HaNodeSet find_targets(const PveHa *h, const HaBundle *bundle, int failed)
{
        const HaNodeSet excluded = find_avoided_nodes(h, bundle) | ha_node_bit(failed);
        const HaNodeRule *rule = bundle->rule;
        HaNodeSet best = 0;
        unsigned best_rank = 0;

        for (int i = 0; i < h->policy.n_nodes; i++) {
                const unsigned rank = rule ? rule->ranks[i] : 0;
                const bool is_allowed = !(excluded & ha_node_bit(i)) && (!rule || (rule->allowed & ha_node_bit(i)));

                if (!is_allowed || rank < best_rank)
                        continue;
                if (rank > best_rank)
                        best = 0;
                best |= ha_node_bit(i);
                best_rank = rank;
        }
        return best;
}

/* Returns why the guest may not start on one of the targets, or NULL. The caller frees the text. */
static char *explain_loss(const Core *c, const PveHa *h, const Guest *g, HaNodeSet targets)
{
        if (!targets)
                return xstrdup(MSG(PVE_RULES_ALLOW_NO_NODE, "its HA rules allow no other node"));
        GUEST_EACH_DISK_REF (disk, g)
                HA_EACH_NODE (i, disk->is_drive && disk_ref_is_current(disk) ? targets : 0) {
                        const char *node = h->policy.nodes[i], *why = pve_ha_explain_missing_disk(c, h, g, disk, node);

                        if (why)
                                return xasprintf(MSG(HA_GUEST_CANNOT_START_NODE,
                                                     "HA guest %s can't start on node '%s': '%s' (%s) %s"),
                                                 g->id, node, disk->volid ?: disk->path, disk->slot, why);
                }
        return NULL;
}

static json_object *describe_fate(const Core *c, const PveHa *h, const Guest *g, int resource, int failed)
{
        const HaNodeSet targets = find_targets(h, h->policy.resources[resource].bundle, failed);
        AUTO(freep) char *sid = xasprintf("%s:%s", g->is_container ? "ct" : "vm", g->id);
        AUTO(freep) char *why = explain_loss(c, h, g, targets);
        AUTO(strbuf_deinit) StrBuf to = STRBUF_INIT;

        HA_EACH_NODE (i, why ? 0 : targets)
                strbuf_addf(&to, "%s%s", to.len > 0 ? " or " : "", h->policy.nodes[i]);
        return JSON_OBJECT(J_STRING("sid", sid), J_STRING("from", g->node), J_STRING("to", to.data),
                           J_BOOL01("lost", why != NULL), J_STRING("reason", why));
}

static json_object *describe_failure(const Core *c, const PveHa *h, int failed)
{
        json_object *fates = json_array();

        INVENTORY_EACH (g, &h->inventory) {
                const int i = str_eq(g->node, h->policy.nodes[failed]) ? pve_ha_find_resource(h, g) : HA_NONE;

                if (i != HA_NONE && h->policy.resources[i].section->request == HA_REQUEST_STARTED)
                        json_array_append(fates, describe_fate(c, h, g, i, failed));
        }
        return JSON_OBJECT(J_STRING("nodes", h->policy.nodes[failed]), J_VALUE("resources", fates));
}

static const char *summarize(json_object *failures)
{
        const char *summary = MSG(PVE_HA_KEEPS_NO_GUEST, "Proxmox VE's HA keeps no guest running yet.");

        JSON_EACH (failure, failures)
                JSON_EACH (fate, json_get(failure, "resources")) {
                        if (json_get_bool(fate, "lost", false))
                                return MSG(PVE_HA_LOSES_GUESTS, "Proxmox VE's HA can't restart every HA guest.");
                        summary = MSG(PVE_HA_PLAN,
                                      "If a node fails, Proxmox VE's HA restarts its HA guests in about two minutes.");
                }
        return summary;
}

int job_pve_ha_plan(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(pve_ha_deinit) PveHa h = { 0 };
        json_object *failures;

        TRY(job_pve_ha_load(j, &h, err));
        failures = json_array();
        for (int i = 0; i < h.policy.n_nodes; i++)
                json_array_append(failures, describe_failure(job_get_core(j), &h, i));
        *ret = JSON_OBJECT(J_STRING("summary", summarize(failures)), J_VALUE("failures", failures));
        return 0;
}
