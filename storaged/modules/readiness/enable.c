/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 *   check the cluster → give each node a watchdog → turn fencing on → wait until the watchdogs are armed → report
 *
 * Proxmox VE's HA has its own watchdog, so there only the option fence-with-pve-ha is set.
 */
#include "modules/readiness/enable.h"

#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "modules/fencing/fencing-state.h"
#include "modules/ha-state/store.h"
#include "modules/ha/failure-plan.h"
#include "modules/ha/setup.h"
#include "modules/readiness/report.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define WHAT ACTION_MSG(TO_ENABLE_HA, "enable HA")
#define ARM_WAIT_USEC (30 * USEC_PER_SEC)
#define ARM_POLL_USEC (500 * USEC_PER_MSEC)

static int refuse(const char *reason, const char *remedy, struct storaged_error *err)
{
        return error_set(err, -EBUSY, "can't %s: %s; %s", WHAT, reason, remedy);
}

static int check_members(const Core *c, struct storaged_error *err)
{
        if (!membership_is_cluster(c->members))
                return refuse(MSG(NODE_NOT_CLUSTER, "this node is not in a cluster"),
                              MSG(CREATE_ONE_PVECM, "create one with pvecm create"), err);
        TRY(membership_check_quorum(c->members, err));
        if (membership_needs_all(c->members) || membership_get_split_option(c->members))
                return refuse(
                        MSG(NO_MAJORITY_AFTER_FAILURE,
                            "the nodes that survive a failure could not prove that they are the majority"),
                        MSG(ADD_THIRD_VOTE_NO_SPLIT,
                            "add a third node or a quorum device, and use no option such as two_node in corosync.conf"),
                        err);
        MEMBER_EACH (m, c->members)
                if (!m->is_online)
                        return error_set(err, -EHOSTDOWN, PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node),
                                         m->name);
        return 0;
}

/* Refuses a setup that would make HA unsafe, except for what the later steps put right. */
static int check_hazards(Job *j, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;

        TRY(job_ha_failure_plan(j, NULL, &plan, err));
        JSON_EACH (problem, json_get(plan, "problems")) {
                const char *code = json_get_string(problem, "code");

                if (!str_eq(code, "HA_FENCING_MANUAL") && !str_eq(code, "HA_NO_WATCHDOG"))
                        return refuse(json_get_string(problem, "summary"), json_get_string(problem, "action"), err);
        }
        return 0;
}

static int provide_watchdogs(Job *j, const char *driver, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        int r;

        if (driver)
                everywhere_add_param(&form, "driver", driver);
        r = job_ask(j, &(EverywhereCall) { .method = "POST", .path = "/watchdog-driver", .form = form.data }, &answers,
                    &why);
        VEC_EACH (a, &answers) {
                const char *identity = json_get_string(a->data, "identity"),
                           *loaded = json_get_string(a->data, "driver");

                if (!a->data)
                        return error_set(err, r, PUBLIC_MSG(ON_NODE, "node %s: %.900s", node, reason), a->node,
                                         a->err.text);
                if (loaded)
                        job_log(j, "%s: loaded %s, also for each boot", a->node, loaded);
                job_log(j, "%s: the watchdog is %s%s%s", a->node, json_get_string(a->data, "device") ?: "?",
                        identity ? ", " : "", identity ?: "");
        }
        return r < 0 ? error_set(err, r, "%s", why.text) : 0;
}

static int set_option(Job *j, const char *key, const char *value, bool is_for_ha, struct storaged_error *err)
{
        return job_fencing_change_options(j, &(FencingChange) { &(struct storaged_pair) { key, value }, 1, is_for_ha },
                                          err);
}

/* A node arms its watchdog only if it has something to protect. With HA, that is a running guest. */
static bool arms_at_once(const Core *c)
{
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared)
                        return !ha_is_used(c);
        return false;
}

static int check_armed(Job *j, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing = { 0 };

        TRY(job_ha_check_setup(j, WHAT, err));
        TRY(job_fencing_state_load(j, &fencing, err));
        VEC_EACH (node, &fencing.nodes)
                if (arms_at_once(job_get_core(j)) && !fencing_state_has_watchdog(&fencing, *node))
                        return error_set(
                                err, -EAGAIN,
                                MSG(WATCHDOG_NOT_ARMED,
                                    "node '%s' has not armed its watchdog %s: storaged's log there has the reason"),
                                *node, fencing.options.watchdog);
        return 0;
}

static int wait_until_armed(Job *j, struct storaged_error *err)
{
        for (const uint64_t end = now_usec() + ARM_WAIT_USEC;;) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const int r = check_armed(j, &why);

                if (r >= 0)
                        return 0;
                if (r != -EAGAIN || now_usec() >= end)
                        return error_set(err, r, "%s", why.text);
                TRY(job_sleep(j, ARM_POLL_USEC, err));
        }
}

/* Leaves fencing as it was if a watchdog does not work, because the other nodes would rely on that watchdog. */
static int turn_fencing_on(Job *j, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(fencing_state_deinit) FencingState before = { 0 };
        int r;

        TRY(job_fencing_state_load(j, &before, err));
        TRY(set_option(j, "fencing", "auto", true, err));
        r = wait_until_armed(j, err);
        if (r >= 0 || before.options.is_automatic || ha_is_used(job_get_core(j)))
                return r;
        job_undo(j);
        if (set_option(j, "fencing", "manual", false, &why) < 0)
                job_log(j, "warning: fencing stays automatic: %s", why.text);
        return r;
}

static int enable_own_ha(Job *j, const char *driver, json_object **ret_plan, struct storaged_error *err)
{
        TRY(check_hazards(j, err));
        TRY(provide_watchdogs(j, driver, err));
        TRY(turn_fencing_on(j, err));
        job_log(j, "fencing is automatic");
        if (!ha_is_used(job_get_core(j)))
                job_log(j,
                        "until a guest is under HA, the watchdogs reset all nodes if the whole cluster loses quorum");
        return job_ha_failure_plan(j, NULL, ret_plan, err);
}

static int follow_pve_ha(Job *j, json_object **ret_plan, struct storaged_error *err)
{
        TRY(set_option(j, "fence-with-pve-ha", "1", false, err));
        job_log(j, "storaged now fences each node that Proxmox VE's HA declares dead");
        *ret_plan = JSON_OBJECT(J_STRING(
                "summary",
                MSG(PVE_HA_PLAN, "If a node fails, Proxmox VE's HA restarts its HA guests in about two minutes.")));
        return 0;
}

int job_ha_enable(Job *j, const char *driver, const char *user, json_object **ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *plan = NULL;

        if (driver && pve_is_host(c))
                return error_set_param(err, -EINVAL, "driver",
                                       MSG(PVE_CHOOSES_WATCHDOG,
                                           "Proxmox VE loads the driver that /etc/default/pve-ha-manager names"));
        TRY(check_members(c, err));
        TRY(job_become_task(j, &(TaskSpec) { user }, err));
        TRY(pve_is_host(c) ? follow_pve_ha(j, &plan, err) : enable_own_ha(j, driver, &plan, err));
        TRY(job_readiness_report_with_hints(j, ret, err));
        JSON_SET(*ret, J_VALUE("plan", TAKE(plan)));
        return 0;
}
