/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports HA's problems. Nearly all are derived from the shared records, so every node reports the same problems,
 * whichever node is the manager.
 */
#include "modules/ha/problems.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/manager/presence.h"
#include "modules/ha/manager/view.h"

#define FAILOVER_SHOWN_S 3600
#define DOWN_USEC (60 * USEC_PER_SEC)

static void check_failover(Problems *list, const HaView *v, int node)
{
        const HaNodeRecord *n = &v->store.nodes[node];
        const char *name = v->store.policy.nodes[node];
        Problem p = { "HA_FAILOVER", .member = name, .since = n->fenced_s[0],
                      .alarm = { "ha-failover", .is_shared = true, .is_immediate = true } };

        if (n->fenced_s[0] == 0 || n->fenced_s[0] + FAILOVER_SHOWN_S < v->cluster.wall_usec / USEC_PER_SEC)
                return;
        p.alarm.detail = problem_text(list, "%" PRIu64, n->fences);
        p.remedy = PUBLIC_MSG(DO_FIND_FAILURE,
                              "find out why the node failed; the task `hafailover` shows what became of its resources");
        problem_add(
                list, &p,
                PUBLIC_MSG(HA_FAILOVER, "node '%s' has failed within the last hour, and HA has marked it down", node),
                name);
}

static void check_node(Problems *list, const HaView *v, int node)
{
        const HaNodeRecord *n = &v->store.nodes[node];
        const HaNodeFacts *f = &v->node_facts[node];
        const char *name = v->store.policy.nodes[node];
        const bool should_report = f->is_member && n->state != HA_NODE_LEFT && n->state != HA_NODE_DOWN;
        uint64_t oldest_s = n->fenced_s[HA_FENCES_PER_HOUR - 1];
        Problem p = { .member = name, .alarm = { "ha-node", .is_shared = true } };

        check_failover(list, v, node);
        if (n->is_in_maintenance && oldest_s > 0 && oldest_s + 3600 > n->fenced_s[0]) {
                p.code = "HA_NODE_SIDELINED";
                p.remedy = problem_text(
                        list,
                        PUBLIC_MSG(DO_END_MAINTENANCE,
                                   "repair it, then run `ha-manager crm-command node-maintenance disable %s`", node),
                        name);
                problem_add(list, &p,
                            PUBLIC_MSG(HA_NODE_SIDELINED,
                                       "node '%s' has failed %d times in an hour, and stays in maintenance", node,
                                       count),
                            name, HA_FENCES_PER_HOUR);
        } else if (should_report && !f->is_answering) {
                p.code = "HA_NODE_SILENT";
                p.remedy = PUBLIC_MSG(
                        DO_START_GUARD,
                        "start storaged and storaged-guard on it; the log of storaged says why it has not joined");
                problem_add(list, &p,
                            PUBLIC_MSG(HA_NODE_SILENT,
                                       "node '%s' does not report to the HA manager, so it gets no guests", node),
                            name);
        }
}

/* Whether an administrator has to act. The other reasons end by themselves, or were requested. */
static bool needs_help(enum ha_reason reason)
{
        switch (reason) {
        case HA_REASON_NOT_FOUND:
        case HA_REASON_NAME_CONFLICT:
        case HA_REASON_UNFIT:
        case HA_REASON_CUT_OFF:
        case HA_REASON_NODE_NEEDED:
        case HA_REASON_MISTYPED:
        case HA_REASON_NO_WATCHDOG:
        case HA_REASON_UNGUARDED:
        case HA_REASON_MAY_WRITE:
        case HA_REASON_STORAGE:
        case HA_REASON_APART:
        case HA_REASON_NO_NODE:
        case HA_REASON_RULE:
        case HA_REASON_MEMORY:
        case HA_REASON_BLOCKED:
        case HA_REASON_MOVE_FAILED:
                return true;
        default:
                return false;
        }
}

/* Whether a guest that should run has been down for a while, for whatever reason. */
static bool is_overdue(Core *c, const HaView *v, int i)
{
        const HaSection *section = v->store.policy.resources[i].section;
        bool is_down = section->request == HA_REQUEST_STARTED && v->store.mode == HA_ARMED;
        AUTO(freep) char *subject = xasprintf("outage of %s", section->id);

        for (int node = 0; is_down && node < v->store.policy.n_nodes; node++) {
                const HaReportRow *row = ha_node_report_find(&v->reports[node], section->id);

                is_down = !row || !row->is_running || !v->node_facts[node].is_member;
        }
        return ha_presence_note(c, subject, is_down) + DOWN_USEC < now_usec() && is_down;
}

/* Returns the guest of an HA resource, or NULL if the resource is a unit. */
static const char *get_guest(const HaSection *section)
{
        return section->type == HA_TYPE_UNIT ? NULL : ha_resource_get_name(section);
}

static void check_resource(Problems *list, const HaView *v, int i, HaStatus status)
{
        const HaRecord *r = &v->store.records[i];
        const char *id = v->store.policy.resources[i].section->id, *error = ha_view_get_error(v, i, status);
        bool has_failed = status.reason == HA_REASON_START_FAILED || status.reason == HA_REASON_STOP_FAILED;
        bool is_wanted = v->store.policy.resources[i].section->request == HA_REQUEST_STARTED;
        bool is_running = r->state == HA_STATE_STARTED && ha_get_outcome(r, &v->facts[i]) == HA_OUTCOME_RUNNING &&
                          v->facts[i].reach == HA_REACH_OK;
        bool is_late = is_overdue(list->core, v, i);
        const Problem p = { has_failed ? "HA_RESOURCE_ERROR" : "HA_RESOURCE_WAITS",
                            has_failed || (is_wanted && !is_running) ? SEVERITY_ERROR : SEVERITY_WARNING,
                            .object = id,
                            .guest = get_guest(v->store.policy.resources[i].section),
                            .remedy = PUBLIC_MSG(DO_SHOW_HA, "`ha-manager status` shows its node and state"),
                            .alarm = { "ha-resource", .is_shared = true, .is_immediate = has_failed || is_late } };
        char buffer[256];
        const char *state = ha_status_describe(&v->cluster, i, status, buffer, sizeof(buffer));
        /* A blocked start is tried again and again, so its last error is also shown while a try runs. */
        AUTO(freep) char *why = error ? xasprintf("%s (%s)", state, error) : xstrdup(state);

        if (has_failed || needs_help(status.reason))
                problem_add(list, &p, "%s: %s", id, why);
        else if (is_late)
                problem_add(list, &p, MSG(SHOULD_RUN, "%s should run, and does not: %s"), id, why);
}

static void check_name_conflicts(Problems *list, const HaView *v, int i)
{
        const char *id = v->store.policy.resources[i].section->id;
        const Problem p = {
                "HA_NAMESAKE", SEVERITY_WARNING, .object = id, .guest = get_guest(v->store.policy.resources[i].section),
                .remedy = PUBLIC_MSG(DO_RENAME_NAMESAKE, "rename that guest with `virsh domrename`, or undefine it")
        };

        HA_EACH_NODE (node, v->facts[i].name_conflicts)
                problem_add(list, &p,
                            PUBLIC_MSG(HA_NAMESAKE, "%s can't run on node '%s', where another guest has its name", name,
                                       node),
                            id, v->store.policy.nodes[node]);
}

/*
 * Warns if the cluster's copy of a guest is incomplete. Only the guest's owner node can give this warning, because a
 * full cluster directory would also reject the report that tells the other nodes.
 */
static void check_copies(Problems *list, const HaSection *section)
{
        const char *id = section->id;
        const LocalResource *r = local_resource_find(list->core, id);
        const Problem p = { "HA_FAILURE_NOT_ABSORBED", SEVERITY_WARNING, .guest = get_guest(section), .object = id,
                            .alarm = { "ha-resource" } };

        if (!r || !r->role.is_owner)
                return;
        if (r->role.is_managed && r->sync.error)
                problem_add(list, &p, MSG(MAY_FAIL_OVER_OLD_DEFINITION, "%s may fail over with an old definition: %s"),
                            id, r->sync.error);
        else if (r->firmware.error)
                problem_add(list, &p,
                            MSG(FAIL_OVER_OLD_UEFI_VARIABLES_TPM,
                                "%s would fail over with old UEFI variables and TPM state: %s"),
                            id, r->firmware.error);
        else if (r->role.is_managed && r->sync.lacks_history)
                problem_add(list, &p,
                            MSG(FAIL_OVER_WITHOUT_SNAPSHOTS,
                                "%s would fail over without its snapshots and checkpoints, "
                                "for which the cluster directory has no room: delete some"),
                            id);
}

/* Reports a crashed guest that libvirt keeps for inspection, as its definition asks. HA does not restart it. */
static void check_halted(Problems *list, const HaSection *section)
{
        const char *id = section->id;
        static const char *const states[] = { "<domstatus state='crashed'",
                                              "<domstatus state='paused' reason='watchdog'",
                                              "<domstatus state='paused' reason='panicked'" };
        const Problem p = { "HA_RESOURCE_WAITS", SEVERITY_ERROR, .guest = get_guest(section), .object = id,
                            .alarm = { "ha-resource" } };
        const LocalResource *r = local_resource_find(list->core, id);
        const bool is_started_domain = r && local_resource_is_domain(r) && r->role.is_wanted && r->process.pid > 0;
        AUTO(freep) char *status = is_started_domain ? domain_read_file(list->core, "run", r->guest.name) : NULL;

        for (size_t i = 0; status && i < ELEMENTSOF(states); i++)
                if (strstr(status, states[i]))
                        problem_add(list, &p, MSG(SHOULD_RUN, "%s should run, and does not: %s"), id,
                                    MSG(LIBVIRT_HALTED_AFTER_CRASH,
                                        "libvirt has halted it after a crash: see virsh domstate --reason"));
}

static void check_cluster(Problems *list, const HaView *v)
{
        const Problem disarmed = { "HA_DISARMED", .object = "ha",
                                   .remedy = PUBLIC_MSG(DO_ARM_HA, "run `ha-manager crm-command arm-ha`") };
        AUTO(ha_decision_deinit) HaDecision d = { 0 };

        alloc_check(ha_view_explain(v, &d) >= 0);
        if (v->store.mode != HA_ARMED)
                problem_add(
                        list, &disarmed,
                        PUBLIC_MSG(HA_DISARMED, "HA is disarmed: the guests of a node that fails are not restarted"));
        for (int i = 0; i < v->store.policy.n_nodes; i++)
                check_node(list, v, i);
        for (int i = 0; i < v->store.policy.n_resources; i++) {
                check_resource(list, v, i, d.statuses[i]);
                check_name_conflicts(list, v, i);
                check_halted(list, v->store.policy.resources[i].section);
                check_copies(list, v->store.policy.resources[i].section);
        }
}

void problems_of_ha(Problems *list)
{
        static const char *const alarms[] = { "ha-failover", "ha-node", "ha-resource" };
        const Problem damaged = { "HA_RECORD_DAMAGED", SEVERITY_ERROR, .object = "ha",
                                  .alarm = { "ha-node", .is_shared = true } };
        AUTO(ha_view_deinit) HaView v = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (!ha_is_used(list->core))
                return;
        r = job_ha_view_load(list->job, &v, &why);
        if (r == -EBADMSG)
                problem_add(list, &damaged, PUBLIC_MSG(HA_STANDS_STILL, "HA stands still: %s", reason), why.text);
        /*
         * Skip the checks if there is no manager: this node then has no quorum, or has not received the other nodes'
         * heartbeats yet.
         */
        if (r >= 0 && v.manager != HA_NONE)
                check_cluster(list, &v);
        else
                for (size_t i = 0; i < ELEMENTSOF(alarms); i++)
                        problem_undecided(list, alarms[i], NULL);
}

static bool was_rescued_from(const HaView *v, const HaRecord *r, const char *lost)
{
        const HaNodeRecord *n =
                r->rescued_fence > 0 && r->rescued_from != HA_NONE ? &v->store.nodes[r->rescued_from] : NULL;

        return n && n->state == HA_NODE_DOWN && n->fences == r->rescued_fence &&
               str_eq(v->store.policy.nodes[r->rescued_from], lost);
}

int job_ha_each_fate(Job *j, const char *lost, guest_fate_fn fn, void *userdata, struct storaged_error *err)
{
        AUTO(ha_view_deinit) HaView v = { 0 };
        int r = TRY(ha_is_used(job_get_core(j)) ? job_ha_view_load(j, &v, err) : 0);

        for (int i = 0; i < v.store.policy.n_resources; i++) {
                const HaSection *section = v.store.policy.resources[i].section;
                const HaRecord *record = &v.store.records[i];
                const char *owner = record->owner == HA_NONE ? NULL : v.store.policy.nodes[record->owner];
                enum guest_fate fate =
                        v.store.mode == HA_ARMED && record->state != HA_STATE_ERROR ? FATE_WAITING : FATE_STRANDED;
                const HaReportRow *row;

                if (!owner || section->request != HA_REQUEST_STARTED)
                        continue;
                if (!str_eq(owner, lost) && !was_rescued_from(&v, record, lost))
                        continue;
                row = ha_node_report_find(&v.reports[record->owner], section->id);
                if (row && row->is_running && v.node_facts[record->owner].is_member)
                        fate = FATE_RESTARTED;
                r = TRY(fn(userdata, strchr(section->id, ':') + 1, ha_resource_get_name(section), owner, fate));
        }
        return r;
}
