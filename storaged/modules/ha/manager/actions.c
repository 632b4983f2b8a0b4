/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the HA manager's actions on nodes, such as fencing and switching the power off. Each action is a separate
 * background task, so that a hung storage does not delay a power agent. An action is repeated, with growing pauses, for
 * as long as a new decision would still ask for it.
 */
#include "modules/ha/manager/actions.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "modules/fencing/fence-node.h"
#include "modules/fencing/locks.h"
#include "modules/fencing/power.h"
#include "modules/ha-state/rules/agent.h"
#include "modules/ha/manager/manager.h"

typedef struct Action {
        enum ha_action_kind kind;
        uint64_t fences; /* the node's fence count when the action was last found to be needed */
        char node[256];
} Action;

/* Returns 1 if the action is still needed, else 0. The node may have rebooted, or the manager may have changed. */
static int is_wanted(Job *j, const char *name, void *data, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };
        Action *action = data;
        int node;

        TRY(job_ha_view_load(j, &v, err));
        node = ha_policy_find_node(&v.store.policy, name);
        if (node == HA_NONE || v.cluster.manager_usec == 0 || v.store.nodes[node].state != HA_NODE_DOWN)
                return 0;
        if (ha_view_explain(&v, &d) < 0)
                return error_oom(err);
        /*
         * Break a node's locks only if its stored record has evidence that it has stopped. Evidence that
         * ha_view_explain() derives does not count, because that function ignores the quorum checks.
         */
        if (action->kind == HA_ACTION_BREAK_LOCKS && v.store.nodes[node].proof == HA_PROOF_NONE)
                return 0;
        action->fences = v.store.nodes[node].fences;
        VEC_EACH (a, &d.actions)
                if (a->kind == action->kind && a->node == node)
                        return 1;
        return 0;
}

static int change_fence(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Action *a = data;
        const FenceOrder order = { a->node, is_wanted, a };
        int r = TRY(a->kind == HA_ACTION_FENCE ? job_fence_node(j, &order, err) : job_unfence_node(j, &order, err));

        (void) ret;
        if (r == FENCE_E_UNWANTED)
                job_log(j, "this is no longer needed");
        return 0;
}

static int break_locks(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Action *a = data;

        (void) ret;
        return job_locks_break(j, a->node, err);
}

static int note_off(Job *j, const Action *a, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int r = job_ha_store_lock(j, &s, err), node = r < 0 ? HA_NONE : ha_policy_find_node(&s.policy, a->node);
        HaNodeRecord record;

        if (node == HA_NONE)
                return r;
        record = s.nodes[node];
        ha_node_note_off(&record, a->fences);
        return record.number == s.nodes[node].number ? 0 : job_ha_store_write_node(j, &s, node, &record, err);
}

/*
 * Switches the node off and on. The node is switched on even if the power-off can't be recorded, because a reboot also
 * proves that its guests have ended.
 */
static int cycle_power(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Action *a = data;
        struct storaged_error why = STORAGED_ERROR_INIT;

        (void) ret;
        TRY(job_power_off(j, a->node, err));
        job_undo(j);
        if (note_off(j, a, &why) < 0)
                job_log(j, "warning: can't note that node %s is off: %s", a->node, why.text);
        return job_power_on(j, a->node, err);
}

typedef struct Kind {
        BackgroundTask background_task; /* its name is also the type of the task that users see */
        int (*run)(Job *j, void *action, json_object **ret, struct storaged_error *err);
} Kind;

static const Kind kinds[HA_ACTION_UNFENCE + 1];

/* Runs the action as a task. The task gets a copy of the action, because it may outlive this job at shutdown. */
static int run_task(Job *j, const Action *a, struct storaged_error *err)
{
        AUTO(freep) Action *copy = xcalloc(1, sizeof(*copy));
        const Kind *k = &kinds[a->kind];
        JobCall *call;

        call = job_call_new(j, err, "waiting for the task %s", k->background_task.name);
        if (!call)
                return err->code;
        *copy = *a;
        job_begin(job_get_core(j),
                  &(JobSpec) { .name = k->background_task.name,
                               .id = a->node,
                               .has_task = true,
                               .is_sync = true,
                               .run = k->run,
                               .data = TAKE(copy),
                               .free_data = free },
                  job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

/* Repeats the action while it is needed. The pauses keep an action that has no effect from running in a tight loop. */
static int run(Job *j, void *data, struct storaged_error *err)
{
        Action *a = data;
        int r = is_wanted(j, a->node, a, err);

        if (r > 0) {
                r = run_task(j, a, err);
                if (r == 0)
                        r = is_wanted(j, a->node, a, err);
        }
        background_task_schedule(job_get_core(j), &ha_manager_background_task, 0);
        return r > 0 ? BACKGROUND_E_AGAIN : r;
}

#define ACTION_BACKGROUND_TASK(type, text)      \
        { .name = (type),                       \
          .failure = (text),                    \
          .run = run,                           \
          .free_data = free,                    \
          .retry_first_usec = 2 * USEC_PER_SEC, \
          .retry_max_usec = 60 * USEC_PER_SEC }

static const Kind kinds[HA_ACTION_UNFENCE + 1] = {
        [HA_ACTION_FENCE] = { ACTION_BACKGROUND_TASK("fence", "HA: can't fence node %s"), change_fence },
        [HA_ACTION_POWER_OFF] = { ACTION_BACKGROUND_TASK("powercycle", "HA: can't switch node %s off and on"),
                                  cycle_power },
        [HA_ACTION_BREAK_LOCKS] = { ACTION_BACKGROUND_TASK("breaklocks", "HA: can't break the locks of node %s"),
                                    break_locks },
        [HA_ACTION_UNFENCE] = { ACTION_BACKGROUND_TASK("unfence", "HA: can't unfence node %s"), change_fence },
};

/* Starts the action's background task. If that fails, the next decision asks for the action again. */
static void begin(Core *c, enum ha_action_kind kind, const char *node)
{
        Action *a;

        if (background_task_has(c, &kinds[kind].background_task, node))
                return;
        a = xcalloc(1, sizeof(*a));
        a->kind = kind;
        (void) snprintf(a->node, sizeof(a->node), "%s", node);
        (void) background_task_add(c, &kinds[kind].background_task, node, a);
}

void ha_action_begin(Core *c, const HaView *v, const HaAction *a)
{
        const HaPolicy *p = &v->store.policy;
        const char *node = a->node == HA_NONE ? "" : p->nodes[a->node];
        const char *id = a->resource == HA_NONE ? "" : p->resources[a->resource].section->id;

        switch (a->kind) {
        case HA_ACTION_FENCE:
        case HA_ACTION_UNFENCE:
        case HA_ACTION_POWER_OFF:
        case HA_ACTION_BREAK_LOCKS:
                begin(c, a->kind, node);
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
