/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 *   check the cluster → give each node a watchdog, and test it → turn fencing on → report
 *
 * Proxmox VE's HA has its own watchdog, so there only the option fence-with-pve-ha is set.
 */
#include "modules/readiness/enable.h"

#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "modules/fencing/fencing-state.h"
#include "modules/ha-state/store.h"
#include "modules/ha/failure-plan.h"
#include "modules/ha/setup.h"
#include "modules/proxmox/pve-ha-plan.h"
#include "modules/readiness/report.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define WHAT ACTION_MSG(TO_ENABLE_HA, "enable HA")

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

static int set_option(Job *j, const char *key, const char *value, struct storaged_error *err)
{
        return job_fencing_change_options(j, &(FencingChange) { &(struct storaged_pair) { key, value }, 1 }, err);
}

/* Leaves fencing manual if HA would refuse its first guest all the same. */
static int turn_fencing_on(Job *j, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        TRY(set_option(j, "fencing", fencing_mode_names[FENCING_MODE_HA], err));
        r = job_ha_check_setup(j, WHAT, err);
        if (r >= 0 || ha_is_used(job_get_core(j)))
                return r;
        job_undo(j);
        if (set_option(j, "fencing", fencing_mode_names[FENCING_MODE_MANUAL], &why) < 0)
                job_log(j, "warning: fencing keeps the mode ha: %s", why.text);
        return r;
}

static int enable_own_ha(Job *j, const char *driver, json_object **ret_plan, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing = { 0 };

        TRY(check_hazards(j, err));
        TRY(job_fencing_state_load_as(j, true, &fencing, err));
        TRY(fencing_check_options_for_ha(job_get_core(j), &fencing.options, err));
        TRY(provide_watchdogs(j, driver, err));
        /* The mode auto stays, because the administrator has chosen it for the time without HA guests. */
        TRY(fencing.options.mode == FENCING_MODE_MANUAL ? turn_fencing_on(j, err) : job_ha_check_setup(j, WHAT, err));
        job_log(j, "fencing is automatic%s",
                fencing.options.mode == FENCING_MODE_AUTO ? "" : " while any guest is under HA");
        return job_ha_failure_plan(j, NULL, ret_plan, err);
}

static int follow_pve_ha(Job *j, json_object **ret_plan, struct storaged_error *err)
{
        TRY(set_option(j, "fence-with-pve-ha", "1", err));
        job_log(j, "storaged now fences each node that Proxmox VE's HA declares dead");
        return job_pve_ha_plan(j, ret_plan, err);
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
