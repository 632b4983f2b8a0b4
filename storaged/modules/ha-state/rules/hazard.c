/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds hazards: properties of the cluster's setup that make HA unsafe. Adding a resource fails with the first hazard.
 * The doctor and the status show the hazards that arise later.
 */
#include "modules/ha-state/rules/hazard.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"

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
        VEC_APPEND(list, h);
        return 0;
}

static int judge_node(const HaSetupNode *n, HaHazards *ret)
{
        if (n->answer == HA_SETUP_SILENT)
                return add(
                        ret, "HA_NODE_UNKNOWN", n->name,
                        MSG(START_REMOVE_PVECM_DELNODE, "start it, or remove it with pvecm delnode"),
                        MSG(NODE_NOT_ANSWER, "node '%s' does not answer, so it is not known whether it can take part"),
                        n->name);
        if (n->answer == HA_SETUP_OLD)
                return add(ret, "HA_OLD_RELEASE", n->name, MSG(UPGRADE_STORAGED, "upgrade storaged on it"),
                           MSG(NODE_RUNS_OLDER_RELEASE,
                               "node '%s' runs an older release, which could start a second copy of a guest"),
                           n->name);
        if (n->is_proxmox)
                return add(ret, "HA_ON_PROXMOX", n->name, MSG(USE_OWN_HA_MANAGER, "use its own ha-manager"),
                           MSG(NODE_RUNS_PVE, "node '%s' runs Proxmox VE"), n->name);
        if (n->has_pacemaker)
                return add(
                        ret, "HA_PACEMAKER", n->name,
                        MSG(STOP_DISABLE_PACEMAKER_SERVICE, "stop and disable pacemaker.service"),
                        MSG(NODE_USES_PACEMAKER, "node '%s' uses Pacemaker, which also starts guests and fences nodes"),
                        n->name);
        if (n->is_watchdog_busy)
                return add(ret, "HA_NO_WATCHDOG", n->name,
                           MSG(FREE_WATCHDOG_OR_NAME_ANOTHER, "stop wdmd, unset RuntimeWatchdogSec, or name another "
                                                              "device with pvesm fencing set --watchdog"),
                           MSG(ANOTHER_PROGRAM_USES_WATCHDOG_NODE, "another program uses the watchdog of node '%s'"),
                           n->name);
        if (n->lacks_watchdog)
                return add(ret, "HA_NO_WATCHDOG", n->name, MSG(RUN_HA_ENABLE, "run ha-manager enable"),
                           MSG(NODE_HAS_NO_WATCHDOG,
                               "node '%s' has no watchdog, so nothing would stop its guests if it hung"),
                           n->name);
        return 0;
}

int ha_hazards_find(const HaSetup *s, HaHazards *ret)
{
        if (!s->is_cluster)
                return add(ret, "HA_NO_CLUSTER", "", MSG(CREATE_ONE_PVECM, "create one with pvecm create"),
                           MSG(NODE_NOT_CLUSTER, "this node is not in a cluster"));
        if (s->split_option)
                TRY(add(ret, "HA_SPLIT_QUORUM", s->split_option,
                        MSG(ADD_THIRD_NODE_QUORUM_DEVICE,
                            "add a third node or a quorum device, and remove that option"),
                        MSG(COROSYNC_CONF_BOTH_SIDES_SPLIT,
                            "with %s in corosync.conf, both sides of a split could run a guest"),
                        s->split_option));
        else if (!s->is_fencing_automatic && s->fencing_error[0])
                TRY(add(ret, "HA_FENCING_MANUAL", "cluster.cfg",
                        MSG(CORRECT_WITH_FENCING_SET, "correct that with pvesm fencing set"),
                        MSG(FENCING_IS_NOT_AUTOMATIC, "fencing is not automatic: %s"), s->fencing_error));
        else if (!s->is_fencing_automatic)
                TRY(add(ret, "HA_FENCING_MANUAL", "cluster.cfg", MSG(RUN_HA_ENABLE, "run ha-manager enable"),
                        MSG(FENCING_NOT_AUTOMATIC, "fencing is not automatic")));
        for (size_t i = 0; i < s->n_nodes; i++)
                TRY(judge_node(&s->nodes[i], ret));
        return 0;
}
