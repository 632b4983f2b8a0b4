/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that HA is ready for the failure of a node. problems.c reports what has already gone wrong. */
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/options.h"
#include "modules/ha/doctor-ha.h"
#include "modules/fencing/power.h"
#include "modules/guest/inventory.h"
#include "modules/ha-state/fenceable.h"
#include "modules/ha-state/store.h"
#include "modules/ha/failure-plan.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static const char *find_offline_node(const Core *c)
{
        MEMBER_EACH (m, c->members)
                if (!m->is_online)
                        return m->name;
        return NULL;
}

static void report_failure(Doctor *d, json_object *failure)
{
        const char *node = json_get_string(failure, "nodes");
        json_object *fate, *first = NULL;
        char action[320], others[48] = "";
        size_t n_lost = 0;

        for (size_t i = 0; (fate = json_get_row(json_get(failure, "resources"), i)); i++)
                if (json_get_int(fate, "lost", 0) && n_lost++ == 0)
                        first = fate;
        if (!first)
                return;
        if (n_lost > 1)
                (void) snprintf(others, sizeof(others), " and %zu more", n_lost - 1);
        (void) snprintf(action, sizeof(action), MSG(SEE_HA_PLAN_FAIL, "see `pvesm ha plan --fail %s`"), node);
        /* Name the offline node, because its absence is why the quorum would be lost. */
        const char *offline = json_get_bool(failure, "quorate", true) ? NULL : find_offline_node(d->core);
        problem_add(
                &d->problems,
                &(Problem) { "HA_FAILURE_NOT_ABSORBED", SEVERITY_WARNING, .object = node, .member = offline,
                             .remedy = action },
                PUBLIC_MSG(HA_WOULD_NOT_RESTART, "if node '%s' failed, %s%s would not restart: %s", node, name, reason),
                node, json_get_string(first, "sid"), others,
                json_get_string(first, "reason") ?: PUBLIC_MSG(HA_NO_TAKER, "no node can take it"));
}

static int report_failure_plan(Doctor *d, struct storaged_error *err)
{
        AUTO_JSON *failure_plan = NULL, *options = NULL;
        int r = job_ha_failure_plan(d->job, NULL, &failure_plan, err);
        json_object *row;

        if (r == 0)
                r = job_read_options(d->job, &options, err);

        for (size_t i = 0; (row = json_get_row(json_get(failure_plan, "problems"), i)); i++)
                problem_add(&d->problems,
                            &(Problem) { json_get_string(row, "code"), SEVERITY_ERROR,
                                         .object = json_get_string(row, "object"),
                                         .remedy = json_get_string(row, "action") },
                            "%s", json_get_string(row, "summary"));
        /* If HA is disarmed, the problem HA_DISARMED reports that once for all nodes. */
        if (json_get_bool(failure_plan, "armed", false))
                JSON_EACH (failure, json_get(failure_plan, "failures"))
                        report_failure(d, failure);
        if (json_get_int(failure_plan, "ready", 0))
                problem_add(&d->problems, &(Problem) { "HA_READY", SEVERITY_OK }, "%s",
                            json_get_string(failure_plan, "summary"));
        if (json_get(options, "crs"))
                problem_add(&d->problems, &(Problem) { "HA_CRS_UNUSED", SEVERITY_INFO, .object = "datacenter.cfg" },
                            MSG(CRS_NOT_USED,
                                "'crs' is not used: guests are placed by their rules, storages, memory and number"));
        return r;
}

void check_softdog(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList switched = STRLIST_INIT;

        if (!inventory_has_file(d->core, "/sys/module/softdog"))
                return;
        if (job_power_list_nodes(d->job, &switched, &why) < 0)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", why.text);
        else if (!strlist_has(&switched, d->core->node))
                problem_add(
                        &d->problems,
                        &(Problem) {
                                "HA_WEAK_WATCHDOG", SEVERITY_WARNING, .object = d->core->node,
                                .remedy = MSG(
                                        REPLACE_SOFTDOG_HARDWARE_WATCHDOG,
                                        "replace softdog with a hardware watchdog, or run pvesm fence-device add") },
                        MSG(SOFTDOG_CAN_HANG_KERNEL, "softdog can hang with the kernel, and a storage can't fence "
                                                     "this node: a disk could get two writers"));
}

void check_ha(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (!ha_is_used(d->core))
                return;
        if (report_failure_plan(d, &err) < 0)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING }, "%s", err.text);
        else if (ha_depends_on_reset(d->core))
                check_softdog(d);
}
