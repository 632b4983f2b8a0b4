/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs the progress of a failover in a task. Times are measured from Corosync's report of the node's loss. If the
 * manager changes, the new manager begins its own task for the remaining guests.
 */
#include "modules/ha/manager/failover-task.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/job/task.h"
#include "wire/json-struct.h"

/* The progress of one resource's failover. A time is 0 until its step is reached. */
typedef struct Fate {
        char *id, *node, *state;
        enum ha_proof does_not_run, cannot_write;
        uint64_t proven_ms, placed_ms, running_ms;
        enum ha_reason reason; /* the last reason that was logged */
        bool has_failed;
} Fate;

typedef struct FailoverTask {
        char *node;
        uint64_t detection_ms, down_ms, fenced_ms, stopped_ms;
        VEC(Fate) fates;
        Task *task;
        uint64_t lost_usec;
} FailoverTask;

/* The running failover tasks. The list is global, because a process has only one manager. */
static VEC(FailoverTask) failover_tasks;

static const JsonField fate_fields[] = {
        JSON_STRING(Fate, id, "sid"),
        JSON_STRING(Fate, node, "node"),
        JSON_STRING(Fate, state, "state"),
        JSON_ENUM(Fate, does_not_run, "does-not-run", ha_proof_names),
        JSON_ENUM(Fate, cannot_write, "cannot-write", ha_proof_names),
        JSON_UINT(Fate, proven_ms, "proven-ms"),
        JSON_UINT(Fate, placed_ms, "placed-ms"),
        JSON_UINT(Fate, running_ms, "running-ms"),
        { 0 },
};

static const JsonField failover_fields[] = {
        JSON_STRING(FailoverTask, node, "node"),
        JSON_UINT(FailoverTask, detection_ms, "detection-ms"),
        JSON_UINT(FailoverTask, down_ms, "down-ms"),
        JSON_UINT(FailoverTask, fenced_ms, "fenced-ms"),
        JSON_UINT(FailoverTask, stopped_ms, "stopped-ms"),
        JSON_STRUCTS(FailoverTask, fates, "resources", fate_fields, JSON_ALWAYS),
        { 0 },
};

static const char *const steps[] = { "prove", "start", NULL };

static const char *const proof_texts[HA_PROOF_MAX] = {
        [HA_PROOF_WATCHDOG] = MSG(NODE_WATCHDOG_RUN_OUT, "the node's watchdog has run out"),
        [HA_PROOF_STORAGE] = MSG(STORAGES_HAVE_FENCED_NODE, "its storages have fenced the node"),
        [HA_PROOF_POWER] = MSG(POWER_AGENT_REPORTED_NODE_OFF, "the power agent has reported the node off"),
        [HA_PROOF_CONFIRMED] =
                MSG(ADMINISTRATOR_CONFIRMED_NODE_OFF, "an administrator has confirmed that the node is off"),
        [HA_PROOF_REBOOT] = MSG(NODE_HAS_REBOOTED, "the node has rebooted"),
        [HA_PROOF_LEFT] = MSG(NODE_HAS_SHUT_DOWN, "the node has shut down"),
};

/* Logs a line with the time since the node's loss, and returns that time in milliseconds. */
__attribute__((format(printf, 2, 3))) static uint64_t log_progress(const FailoverTask *s, const char *fmt, ...)
{
        uint64_t ms = MAX((now_usec() - s->lost_usec) / USEC_PER_MSEC, 1);
        char text[1024];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        task_log(s->task, "%5.1f s  %s", (double) ms / 1000, text);
        return ms;
}

static void finish(FailoverTask *s, const struct storaged_error *err)
{
        AUTO_JSON *result = json_struct_new(failover_fields, s);

        task_set_result(s->task, result);
        task_finish(s->task, err);
        json_struct_deinit(failover_fields, s);
}

void ha_failover_tasks_end(const char *why)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (why)
                (void) error_set(&err, -EINTR, "%s", why);
        VEC_EACH (s, &failover_tasks)
                finish(s, why ? &err : NULL);
        VEC_DEINIT(&failover_tasks);
}

/* --- starting the task that logs a lost node's failover */

static FailoverTask *begin(Core *c, const HaView *v, int node)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *name = v->store.policy.nodes[node];
        bool is_lost = !v->node_facts[node].is_member && v->store.nodes[node].state != HA_NODE_LEFT;
        FailoverTask s = { .node = xstrdup(name), .lost_usec = is_lost ? v->node_facts[node].lost_usec : now_usec() };

        if (!s.node || task_new(c->tasks, "hafailover", name, "root@pam", &s.task, &err) < 0) {
                log_warning("HA: the failover of node %s has no task: %s", name, s.node ? err.text : "out of memory");
                free(s.node);
                return NULL;
        }
        task_set_unstoppable(s.task);
        task_plan(s.task, steps);
        if (is_lost) {
                s.detection_ms = membership_get_stall_usec(c->members) / USEC_PER_MSEC;
                task_log(s.task, "%5.1f s  Corosync has dropped node %s, which takes it about %.1f s", 0.0, name,
                         (double) s.detection_ms / 1000);
        }
        VEC_APPEND(&failover_tasks, s);
        return &failover_tasks.items[failover_tasks.n - 1];
}

static FailoverTask *get_failover_task(Core *c, const HaView *v, int node)
{
        VEC_EACH (s, &failover_tasks)
                if (str_eq(s->node, v->store.policy.nodes[node]))
                        return s;
        return begin(c, v, node);
}

static Fate *get_fate(FailoverTask *s, const char *id)
{
        Fate fate = { 0 };

        if (!s)
                return NULL;
        VEC_EACH (f, &s->fates)
                if (!f->state && str_eq(f->id, id))
                        return f;
        if ((fate.id = xstrdup(id))) {
                VEC_APPEND(&s->fates, fate);
                return &s->fates.items[s->fates.n - 1];
        }
        free(fate.id);
        return NULL;
}

/* --- logging each resource's progress in the failover */

static const char *describe_proof(const HaNodeRecord *n, enum ha_proof proof)
{
        return proof == HA_PROOF_WATCHDOG && n->is_on_standby ? "the node ran no HA guest when it was lost"
                                                              : proof_texts[proof];
}

static void follow_node(FailoverTask *s, const HaView *v, const HaDecision *d, int node)
{
        const HaNodeRecord *n = &d->nodes[node];
        const HaNodeFacts *f = &v->node_facts[node];

        if (n->state != HA_NODE_DOWN)
                return;
        if (s->down_ms == 0)
                s->down_ms = log_progress(s, "node %s is marked down", s->node);
        if (s->fenced_ms == 0 && f->is_fenced && f->is_fence_complete)
                s->fenced_ms = log_progress(s, "node %s is fenced on all storages that can fence it", s->node);
        if (s->stopped_ms == 0 && n->proof != HA_PROOF_NONE)
                s->stopped_ms = log_progress(s, "its HA guests do not run: %s", describe_proof(n, n->proof));
}

static void take_proofs(Core *c, const HaView *v, const HaDecision *d, const HaAction *a)
{
        FailoverTask *s = get_failover_task(c, v, a->node);
        Fate *f = get_fate(s, v->store.policy.resources[a->resource].section->id);

        if (!f)
                return;
        follow_node(s, v, d, a->node);
        f->does_not_run = a->does_not_run;
        f->cannot_write = a->cannot_write;
        (void) log_progress(s, "%s: proof 1, the old copy does not run: %s", f->id,
                            describe_proof(&d->nodes[a->node], a->does_not_run));
        f->proven_ms = log_progress(s, "%s: proof 2, the old copy can't write: %s", f->id,
                                    describe_proof(&d->nodes[a->node], a->cannot_write));
        task_reach(s->task, "start");
}

static void explain(const FailoverTask *s, Fate *f, const HaView *v, int i, HaStatus status)
{
        const bool has_error = status.reason == HA_REASON_RETRY || status.reason == HA_REASON_BLOCKED ||
                               status.reason == HA_REASON_START_FAILED || status.reason == HA_REASON_UNFIT;
        const char *error = has_error ? ha_view_get_error(v, i, status) : NULL;
        char why[256];

        if (status.reason != f->reason && status.reason != HA_REASON_NONE && status.reason != HA_REASON_IN_PROGRESS)
                (void) log_progress(s, "%s: %s%s%s", f->id,
                                    ha_status_describe(&v->cluster, i, status, why, sizeof(why)), error ? ": " : "",
                                    error ?: "");
        f->reason = status.reason;
}

/* Logs a resource's progress. Returns its final state, or NULL while its failover continues. */
static const char *follow_resource(const FailoverTask *s, Fate *f, const HaView *v, const HaDecision *d)
{
        int i = ha_policy_find_resource(&v->store.policy, f->id);
        const HaRecord *r = i == HA_NONE ? NULL : &d->records[i];
        const char *owner = r && r->owner != HA_NONE ? v->store.policy.nodes[r->owner] : NULL;

        if (!owner || r->is_released) {
                (void) log_progress(s, "%s is no longer under HA", f->id);
                return ha_state_names[HA_STATE_IGNORED];
        }
        explain(s, f, v, i, d->statuses[i]);
        if (r->state == HA_STATE_FENCE || r->state == HA_STATE_RECOVERY)
                return NULL;
        if (!str_eq(f->node, owner)) {
                str_assign(&f->node, owner);
                f->placed_ms = log_progress(s, "%s belongs to node %s", f->id, owner);
        }
        f->has_failed = r->state == HA_STATE_ERROR;
        if (r->state == HA_STATE_STARTED && ha_get_outcome(r, &v->facts[i]) == HA_OUTCOME_RUNNING)
                f->running_ms = log_progress(s, "%s runs on node %s", f->id, owner);
        else if (!f->has_failed && r->state != HA_STATE_FREEZE &&
                 v->store.policy.resources[i].section->request == HA_REQUEST_STARTED)
                return NULL;
        return ha_state_names[r->state];
}

/* Logs a failover's progress. Returns true if the task has ended. */
static bool follow(FailoverTask *s, const HaView *v, const HaDecision *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int node = ha_policy_find_node(&v->store.policy, s->node);
        size_t n_ended = 0;

        if (node != HA_NONE)
                follow_node(s, v, d, node);
        VEC_EACH (f, &s->fates) {
                if (!f->state)
                        f->state = xstrdup(follow_resource(s, f, v, d));
                n_ended += f->state != NULL;
                if (f->has_failed)
                        (void) error_set(
                                &err, -EIO,
                                MSG(CANNOT_STARTED_SEE_HA_MANAGER, "%s could not be started: see ha-manager status"),
                                f->id);
        }
        task_progress(s->task, n_ended, s->fates.n);
        if (n_ended < s->fates.n)
                return false;
        if (s->fates.n == 0)
                (void) log_progress(s, "node %s has no HA resources to recover", s->node);
        finish(s, err.code < 0 ? &err : NULL);
        return true;
}

void ha_failover_tasks_follow(Core *c, const HaView *v, const HaDecision *d)
{
        const HaPolicy *p = &v->store.policy;

        VEC_EACH (a, &d->actions) {
                if (a->kind == HA_ACTION_NODE_DOWN)
                        (void) get_failover_task(c, v, a->node);
                else if (a->kind == HA_ACTION_PROVEN)
                        take_proofs(c, v, d, a);
        }
        for (int i = 0; i < p->n_resources; i++) {
                const HaRecord *r = &d->records[i];

                if (r->owner != HA_NONE && (r->state == HA_STATE_FENCE || r->state == HA_STATE_RECOVERY))
                        (void) get_fate(get_failover_task(c, v, r->owner), p->resources[i].section->id);
        }
        for (size_t i = failover_tasks.n; i-- > 0;)
                if (follow(&failover_tasks.items[i], v, d))
                        VEC_REMOVE(&failover_tasks, i);
}
