/* SPDX-License-Identifier: GPL-2.0-or-later */
/* It keeps nothing between rounds. A decision is made without the lock, and dropped if a record has changed since. */
#include "core/failover/manager.h"

#include "base/log.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/failover/presence.h"
#include "core/failover/view.h"
#include "core/fencing/fence-node.h"

#define ACTION_PAUSE_USEC (5 * USEC_PER_SEC)

/* --- fences */

/* The records are read again under the lock of fencing, because the node may have rebooted since the decision. */
static int is_wanted(Job *j, const char *name, void *data, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int r = job_ha_store_load(j, &s, err), node = r < 0 ? HA_NONE : ha_policy_find_node(&s.policy, name);
        const bool *is_undo = data;

        if (node == HA_NONE)
                return r;
        return s.nodes[node].state == HA_NODE_DOWN && (s.nodes[node].proof == HA_PROOF_REBOOT) == *is_undo;
}

static int follow_record(Job *j, const char *name, struct storaged_error *err)
{
        int r = job_fence_node(j, &(FenceOrder) { name, is_wanted, &(bool) { false } }, err);

        return r == FENCE_E_UNWANTED ? job_unfence_node(j, &(FenceOrder) { name, is_wanted, &(bool) { true } }, err)
                                     : r;
}

/* The next decision says whether it is still needed, so it is not repeated here. */
static int run_fence(Job *j, void *data, struct storaged_error *err)
{
        int r = follow_record(j, data, err);

        if (r < 0 && r != -ECANCELED)
                log_warning("HA: node %s: %s", (const char *) data, err->text);
        if (job_sleep(j, ACTION_PAUSE_USEC, err) >= 0) /* each try wakes the manager, which would ask for the next */
                duty_want(job_get_core(j), &ha_manager_duty, 0);
        return 0;
}

static const Duty fence_duty = { .name = "ha-fence", .run = run_fence, .free_data = free };

/* --- a round */

static void carry_out(Core *c, const HaView *v, const HaAction *a)
{
        const HaPolicy *p = &v->store.policy;
        const char *node = a->node == HA_NONE ? "" : p->nodes[a->node];
        const char *id = a->resource == HA_NONE ? "" : p->resources[a->resource].section->id;
        char *copy;

        switch (a->kind) {
        case HA_ACTION_FENCE:
        case HA_ACTION_UNFENCE:
                if (!duty_has(c, &fence_duty, node) && (copy = strdup(node)))
                        (void) duty_add(c, &fence_duty, node, copy); /* it comes again with the next decision */
                break;
        case HA_ACTION_POWER_OFF: /* the view knows no power agents and no locks, so these don't occur */
        case HA_ACTION_BREAK_LOCKS:
                break;
        case HA_ACTION_NODE_DOWN:
                log_warning("HA: node %s is down", node);
                break;
        case HA_ACTION_NODE_UP:
                log_info("HA: node %s is up again", node);
                break;
        case HA_ACTION_NODE_SIDELINED:
                log_warning("HA: node %s was fenced %d times in an hour, and stays in maintenance", node,
                            HA_FENCES_PER_HOUR);
                break;
        case HA_ACTION_PROVEN:
                log_info("HA: %s on node %s does not run (proof: %s), and can't write (proof: %s)", id, node,
                         ha_proof_names[a->does_not_run], ha_proof_names[a->cannot_write]);
                break;
        case HA_ACTION_RECOVERED:
        case HA_ACTION_MOVED:
                log_info("HA: %s now belongs to node %s", id, node);
                break;
        case HA_ACTION_MOVE_FAILED:
                log_warning("HA: can't move %s to node %s", id, node);
                break;
        case HA_ACTION_ERROR:
                log_error("HA: %s has failed on node %s", id, node);
                break;
        }
}

static bool has_changes(const HaStore *s, const HaDecision *d)
{
        bool has = s->orphans.n > 0;

        for (int i = 0; i < s->policy.n_nodes; i++)
                has |= d->nodes[i].number != s->nodes[i].number;
        for (int i = 0; i < s->policy.n_resources; i++)
                has |= d->records[i].number != s->records[i].number;
        return has;
}

/* 1 if it was written, 0 if it is outdated. */
static int commit(Job *j, const HaView *read, const HaDecision *d, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView now = { 0 };
        int r = job_ha_store_lock(j, &now.store, err);
        const HaCluster current = { .mode = now.store.mode, .nodes = now.store.nodes, .records = now.store.records };

        if (r < 0 || !ha_store_has_same_policy(&read->store, &now.store) ||
            !ha_cluster_is_unchanged(&read->cluster, &current))
                return r;
        return job_ha_view_write(j, &now, d, err) ?: job_ha_store_forget_orphans(j, &now.store, err) ?: 1;
}

static int manage(Job *j, void *data, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        Core *c = job_get_core(j);
        uint64_t now;
        int r;

        (void) data;
        if (!ha_is_used(c) || ha_presence_get_manager_usec(c) == 0)
                return 0;
        membership_request_pulse(c->members, true);
        r = job_ha_view_load(j, &v, err);
        if (r < 0 || v.cluster.manager_usec == 0)
                return r;
        if (ha_decide(&v.cluster, &d) < 0)
                return error_oom(err);
        if (has_changes(&v.store, &d)) {
                r = commit(j, &v, &d, err);
                if (r >= 0)
                        duty_want(c, &ha_manager_duty, 0);
                if (r <= 0)
                        return r;
        }
        VEC_EACH (a, &d.actions)
                carry_out(c, &v, a);
        now = now_usec();
        if (d.wake_usec > 0)
                duty_want(c, &ha_manager_duty, d.wake_usec > now ? d.wake_usec - now : 0);
        return 0;
}

static void on_event(Core *c, const DutyEvent *e)
{
        (void) e;
        if (ha_presence_get_manager_usec(c) > 0)
                duty_want(c, &ha_manager_duty, 0);
}

const Duty ha_manager_duty = {
        .name = "ha",
        .id = "manager",
        .wake_on = DUTY_ON_MEMBERS,
        .files = DUTY_FILES(HA_STORE_FILES, HA_REPORT_FILES, "cluster.cfg", "priv/storaged/fencing*"),
        .on_event = on_event,
        .run = manage,
        .retry_first_usec = USEC_PER_SEC / 2,
        .retry_max_usec = 4 * USEC_PER_SEC,
        .failure = "HA: the manager can't decide",
};
