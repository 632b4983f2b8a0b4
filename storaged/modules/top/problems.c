/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One bad cable slows the paths to many LUNs, so there is only one problem for each pair of ports. */
#include "modules/top/problems.h"

#include "base/alloc.h"
#include "base/message.h"
#include "modules/top/module-state.h"

#define ALARM "path-slow"

/* Adds the path's problem, unless its pair of ports is already in `reported`. */
static void report_path(Problems *list, const MeteredLun *lun, const MeteredPath *path, StrList *reported)
{
        const char *node_port = metered_path_get_node_port(path), *array_port = metered_path_get_array_port(path);
        AUTO(freep) char *ports = xasprintf("%s-%s", node_port, array_port);
        const Problem problem = { .code = "PATH_SLOW",
                                  .severity = SEVERITY_WARNING,
                                  .lun = lun->wwid,
                                  .remedy = MSG(CHECK_CABLES_TRANSCEIVERS_SWITCHES,
                                                "check the cables, transceivers and switches between these ports"),
                                  .alarm = { ALARM, .detail = ports, .is_of_node = true } };

        if (strlist_has(reported, ports))
                return;
        strlist_append(reported, ports);
        problem_add(list, &problem,
                    MSG(PATH_PORT_NODE_ARRAY_SLOW, "the path from port %s of node '%s' to array port %s is slow: a "
                                                   "request to LUN %s takes %.1f ms, but %.1f ms on the other paths"),
                    node_port, list->core->node, array_port, lun->wwid, path->slow.lag.msec,
                    path->slow.lag.others_msec);
}

void problems_of_slow_paths(Problems *list)
{
        const TopModuleState *top = top_module_state(list->core);
        AUTO(strlist_deinit) StrList reported = STRLIST_INIT;
        /* After a restart, an open alarm stays until the paths have been compared for enough whole minutes. */
        bool lacks_samples = top->luns.n_minutes <= SLOW_PATH_MINUTES || top->read_error < 0;

        if (!top->luns.inventory || (top->luns.has_san && lacks_samples))
                problem_undecided(list, ALARM, NULL);
        VEC_EACH (lun, &top->luns.all)
                VEC_EACH (path, &lun->paths)
                        if (str_eq(metered_path_get_state(path), "slow"))
                                report_path(list, lun, path, &reported);
}
