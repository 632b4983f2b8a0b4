/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds hazards: properties of the cluster's setup that make HA unsafe. Adding a resource fails with the first hazard.
 * The doctor and the status show the hazards that arise later.
 */
#include "modules/ha-state/rules/hazard.h"

#include <stdarg.h>
#include <stdio.h>

void ha_hazards_deinit(HaHazards *list)
{
        VEC_DEINIT(list);
}

__attribute__((format(printf, 5, 6))) static int add(HaHazards *list, const char *code, const char *object,
                                                     const char *action, const char *format, ...)
{
        HaHazard h = { .code = code };
        va_list ap;

        (void) snprintf(h.object, sizeof(h.object), "%s", object);
        (void) snprintf(h.action, sizeof(h.action), "%s", action);
        va_start(ap, format);
        (void) vsnprintf(h.text, sizeof(h.text), format, ap);
        va_end(ap);
        return VEC_PUSH(list, h);
}

static int judge_node(const HaSetupNode *n, HaHazards *ret)
{
        if (n->answer == HA_SETUP_SILENT)
                return add(ret, "HA_NODE_UNKNOWN", n->name, "start it, or remove it with pvecm delnode",
                           "node '%s' does not answer, so it is not known whether it can take part", n->name);
        if (n->answer == HA_SETUP_OLD)
                return add(ret, "HA_OLD_RELEASE", n->name, "upgrade storaged on it",
                           "node '%s' runs an older release, which could start a second copy of a guest", n->name);
        if (n->is_proxmox)
                return add(ret, "HA_ON_PROXMOX", n->name, "use its own ha-manager", "node '%s' runs Proxmox VE",
                           n->name);
        if (n->has_pacemaker)
                return add(ret, "HA_PACEMAKER", n->name, "stop and disable pacemaker.service",
                           "node '%s' uses Pacemaker, which also starts guests and fences nodes", n->name);
        if (n->is_watchdog_busy)
                return add(ret, "HA_NO_WATCHDOG", n->name,
                           "stop wdmd, unset RuntimeWatchdogSec, or name another device in cluster.cfg",
                           "another program uses the watchdog of node '%s'", n->name);
        if (n->lacks_watchdog)
                return add(ret, "HA_NO_WATCHDOG", n->name,
                           "load the driver of its watchdog, or softdog, and name the device in cluster.cfg",
                           "node '%s' has no watchdog, so nothing would stop its guests if it hung", n->name);
        return 0;
}

int ha_hazards_find(const HaSetup *s, HaHazards *ret)
{
        int r = 0;

        if (!s->is_cluster)
                return add(ret, "HA_NO_CLUSTER", "", "create one with pvecm create", "this node is not in a cluster");
        if (s->split_option)
                r = add(ret, "HA_SPLIT_QUORUM", s->split_option,
                        "add a third node or a quorum device, and remove that option",
                        "with %s in corosync.conf, both sides of a split could run a guest", s->split_option);
        else if (!s->is_fencing_automatic && s->fencing_error[0])
                r = add(ret, "HA_FENCING_MANUAL", "cluster.cfg", "correct that file", "fencing is not automatic: %s",
                        s->fencing_error);
        else if (!s->is_fencing_automatic)
                r = add(ret, "HA_FENCING_MANUAL", "cluster.cfg", "run pvesm fencing set --mode auto",
                        "fencing is not automatic");
        for (size_t i = 0; r >= 0 && i < s->n_nodes; i++)
                r = judge_node(&s->nodes[i], ret);
        return r;
}
