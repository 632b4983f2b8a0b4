/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The main loop of the HA manager, which keeps no state between rounds. It decides without holding HA_LOCK, and
 * discards the decision if a record has changed meanwhile.
 */
#include "modules/ha/manager/manager.h"

#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/ha/manager/actions.h"
#include "modules/ha/manager/failover-task.h"
#include "modules/ha/manager/presence.h"
#include "modules/ha/manager/unwatched.h"
#include "modules/ha/manager/view.h"

static bool has_changes(const HaStore *s, const HaDecision *d)
{
        bool has = s->orphans.n > 0;

        for (int i = 0; i < s->policy.n_nodes; i++)
                has |= d->nodes[i].number != s->nodes[i].number;
        for (int i = 0; i < s->policy.n_resources; i++)
                has |= d->records[i].number != s->records[i].number;
        return has;
}

/* Writes a decision under the lock. Returns 1, or 0 if the decision is outdated. */
static int commit(Job *j, const HaView *read, const HaDecision *d, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView now = { 0 };
        int r = TRY(job_ha_store_lock(j, &now.store, err));
        const HaCluster current = { .mode = now.store.mode, .nodes = now.store.nodes, .records = now.store.records };

        if (!ha_store_has_same_policy(&read->store, &now.store) || !ha_cluster_is_unchanged(&read->cluster, &current))
                return r;
        (void) fault_point("ha.manager.locked");
        TRY(job_ha_view_write_nodes(j, &now, d, err));
        /*
         * Start the fences now. A fence depends only on its node's record, and need not wait until the records of many
         * guests are written.
         */
        VEC_EACH (a, &d->actions)
                if (a->kind == HA_ACTION_FENCE)
                        ha_action_begin(job_get_core(j), read, a);
        TRY(job_ha_update_unwatched(j, &now, d, err));
        TRY(job_ha_view_write_resources(j, &now, d, err));
        TRY(job_ha_store_reconcile_orphans(j, &now.store, err));
        return 1;
}

static int manage(Job *j, void *data, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        Core *c = job_get_core(j);
        uint64_t now;
        bool is_blind;
        int r;

        (void) data;
        if (!ha_is_used(c) || ha_presence_get_manager_usec(c) == 0) {
                ha_failover_tasks_end(ha_is_used(c) ? "this node is no longer the manager, and the next one continues"
                                                    : NULL);
                return 0;
        }
        membership_request_quorum_check(c->members, true);
        if (membership_get_quorum_check_usec(c->members) + HA_QUORUM_CHECK_AGE_MAX_USEC < now_usec()) {
                background_task_schedule(c, &ha_manager_background_task, HA_QUORUM_CHECK_INTERVAL_USEC);
                return 0;
        }
        TRY(job_ha_view_load(j, &v, err));
        if (v.cluster.manager_usec == 0)
                return 0;
        if (ha_decide(&v.cluster, &d) < 0)
                return error_oom(err);
        /* A decision made without a recent quorum check has no progress to report to the failover tasks. */
        is_blind = v.store.policy.n_resources > 0 && d.statuses[0].reason == HA_REASON_NO_QUORUM;
        if (has_changes(&v.store, &d)) {
                r = commit(j, &v, &d, err);
                if (r >= 0)
                        background_task_schedule(c, &ha_manager_background_task, 0);
                if (r <= 0)
                        return r;
        }
        VEC_EACH (a, &d.actions)
                ha_action_begin(c, &v, a);
        if (!is_blind)
                ha_failover_tasks_follow(c, &v, &d);
        now = now_usec();
        if (d.wake_usec > 0)
                background_task_schedule(c, &ha_manager_background_task, d.wake_usec > now ? d.wake_usec - now : 0);
        return 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (ha_presence_get_manager_usec(c) > 0)
                background_task_schedule(c, &ha_manager_background_task, 0);
}

void ha_manager_close(Core *c)
{
        ha_failover_tasks_end("storaged has stopped, and the next manager continues");
        ha_presence_close(c);
}

const BackgroundTask ha_manager_background_task = {
        .name = "ha",
        .id = "manager",
        .wake_on = WAKE_ON_MEMBERS,
        .files = WATCHED_FILES(HA_STORE_FILES, HA_REPORT_FILES, "cluster.cfg", "datacenter.cfg", "priv/storaged/fenc*"),
        .on_event = on_event,
        .run = manage,
        .retry_first_usec = USEC_PER_SEC / 2,
        .retry_max_usec = 4 * USEC_PER_SEC,
        .failure = "HA: the manager can't decide",
        .is_paced = true,
};
