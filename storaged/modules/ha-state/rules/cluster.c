/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides the names of HA's states, and the texts that explain why a resource is not in its requested state. */
#include "modules/ha-state/rules/cluster.h"

#include "base/message.h"

const char *const ha_state_names[HA_STATE_MAX] = {
        [HA_STATE_NEW] = "queued",      [HA_STATE_STOPPED] = "stopped",
        [HA_STATE_STARTED] = "started", [HA_STATE_REQUEST_STOP] = "request_stop",
        [HA_STATE_MIGRATE] = "migrate", [HA_STATE_RELOCATE] = "relocate",
        [HA_STATE_FENCE] = "fence",     [HA_STATE_RECOVERY] = "recovery",
        [HA_STATE_FREEZE] = "freeze",   [HA_STATE_ERROR] = "error",
        [HA_STATE_IGNORED] = "ignored",
};

const char *const ha_proof_names[HA_PROOF_MAX] = {
        [HA_PROOF_NONE] = "none",   [HA_PROOF_WATCHDOG] = "watchdog",   [HA_PROOF_STORAGE] = "storage",
        [HA_PROOF_POWER] = "power", [HA_PROOF_CONFIRMED] = "confirmed", [HA_PROOF_REBOOT] = "reboot",
        [HA_PROOF_LEFT] = "left",
};

const char *const ha_reason_names[HA_REASON_MAX] = {
        [HA_REASON_NONE] = "none",
        [HA_REASON_NO_QUORUM] = "no-quorum",
        [HA_REASON_NOT_FOUND] = "not-found",
        [HA_REASON_DISARMED] = "disarmed",
        [HA_REASON_MISTYPED] = "mistyped",
        [HA_REASON_NODE_LOST] = "node-lost",
        [HA_REASON_NODE_SILENT] = "node-silent",
        [HA_REASON_NODE_SHUT_DOWN] = "node-shut-down",
        [HA_REASON_NAME_CONFLICT] = "namesake",
        [HA_REASON_UNFIT] = "unfit",
        [HA_REASON_CUT_OFF] = "cut-off",
        [HA_REASON_NODE_NEEDED] = "node-needed",
        [HA_REASON_MAY_RUN] = "may-run",
        [HA_REASON_NO_WATCHDOG] = "no-watchdog",
        [HA_REASON_UNGUARDED] = "unguarded",
        [HA_REASON_MAY_WRITE] = "may-write",
        [HA_REASON_STORAGE] = "storage",
        [HA_REASON_APART] = "apart",
        [HA_REASON_TOGETHER] = "together",
        [HA_REASON_START_ORDER] = "start-order",
        [HA_REASON_NO_NODE] = "no-node",
        [HA_REASON_RULE] = "rule",
        [HA_REASON_PRIORITY] = "priority",
        [HA_REASON_MEMORY] = "memory",
        [HA_REASON_IN_PROGRESS] = "in-progress",
        [HA_REASON_BLOCKED] = "blocked",
        [HA_REASON_RETRY] = "retry",
        [HA_REASON_START_FAILED] = "start-failed",
        [HA_REASON_STOP_FAILED] = "stop-failed",
        [HA_REASON_MOVE_FAILED] = "move-failed",
};

/* The text of each reason. %s stands for the name of the node, storage, resource or rule concerned. */
static const char *const texts[HA_REASON_MAX] = {
        [HA_REASON_NONE] = "",
        [HA_REASON_NO_QUORUM] = PUBLIC_MSG(HA_NO_QUORUM, "the cluster has no quorum"),
        [HA_REASON_NOT_FOUND] =
                PUBLIC_MSG(HA_NOT_FOUND,
                           "it is not defined on exactly one node that is online, or another node holds its volumes"),
        [HA_REASON_DISARMED] = PUBLIC_MSG(HA_WAITS_FOR_ARMING, "HA is disarmed: run ha-manager crm-command arm-ha"),
        [HA_REASON_MISTYPED] = MSG(SECTION_RESOURCES_CFG_MISTAKE,
                                   "its section in resources.cfg has a mistake, which pvesm doctor names"),
        [HA_REASON_NODE_LOST] = PUBLIC_MSG(HA_NODE_LOST, "node '%s' is lost, and is fenced unless it returns", node),
        [HA_REASON_NODE_SILENT] = PUBLIC_MSG(HA_DAEMON_SILENT, "storaged on node '%s' does not answer", node),
        [HA_REASON_NODE_SHUT_DOWN] =
                PUBLIC_MSG(HA_NODE_SHUT_DOWN, "it waits for node '%s' to return from a shutdown", node),
        [HA_REASON_NAME_CONFLICT] = "node '%s' has another guest of the same name",
        [HA_REASON_UNFIT] = MSG(NODE_CANNOT_RUN, "node '%s' can't run it"),
        [HA_REASON_CUT_OFF] = "it has lost its disks on node '%s', and restarts elsewhere unless they return",
        [HA_REASON_NODE_NEEDED] = "its disks are stuck on node '%s', which is still needed: repair or fence it",
        [HA_REASON_MAY_RUN] = PUBLIC_MSG(HA_MAY_RUN, "it may still run on node '%s'", node),
        [HA_REASON_NO_WATCHDOG] =
                PUBLIC_MSG(HA_NO_WATCHDOG, "it may still run on node '%s', which has no armed watchdog", node),
        [HA_REASON_UNGUARDED] =
                PUBLIC_MSG(HA_UNGUARDED, "it may run on node '%s', which was lost before it could guard it", node),
        [HA_REASON_MAY_WRITE] = PUBLIC_MSG(HA_MAY_WRITE, "storage '%s' has not fenced its node", storage),
        [HA_REASON_STORAGE] = PUBLIC_MSG(HA_NO_STORAGE, "storage '%s' is not active where it could run", storage),
        [HA_REASON_APART] = PUBLIC_MSG(HA_APART, "a rule keeps it apart from %s", name),
        [HA_REASON_TOGETHER] = PUBLIC_MSG(HA_TOGETHER, "it is not yet on one node with %s", name),
        [HA_REASON_START_ORDER] = PUBLIC_MSG(HA_START_ORDER, "%s starts before it", name),
        [HA_REASON_NO_NODE] = PUBLIC_MSG(HA_NO_NODE, "no node is online and out of maintenance"),
        [HA_REASON_RULE] = PUBLIC_MSG(HA_RULE, "'%s' restricts it to other nodes", name),
        [HA_REASON_PRIORITY] =
                PUBLIC_MSG(HA_PRIORITY, "'%s' prefers another node, and would move it there: set failback to 0", name),
        [HA_REASON_MEMORY] = PUBLIC_MSG(HA_NO_MEMORY, "there is not enough free memory where it could run"),
        [HA_REASON_IN_PROGRESS] = PUBLIC_MSG(HA_IN_PROGRESS, "its node is working on it"),
        [HA_REASON_BLOCKED] = PUBLIC_MSG(HA_BLOCKED, "its start has to wait"),
        [HA_REASON_RETRY] = PUBLIC_MSG(HA_RETRY, "the last try has failed, and another follows"),
        [HA_REASON_START_FAILED] = PUBLIC_MSG(
                HA_START_FAILED, "all tries to start it have failed: fix the cause, request disabled, then started"),
        [HA_REASON_STOP_FAILED] =
                PUBLIC_MSG(HA_STOP_FAILED, "it could not be stopped: end it by hand, and request disabled"),
        [HA_REASON_MOVE_FAILED] = PUBLIC_MSG(
                HA_MOVE_FAILED, "all tries to move it have failed: fix the cause, and migrate or relocate it"),
};

HaSubject ha_status_get_subject(const HaCluster *c, int resource, HaStatus s)
{
        if (s.reason >= HA_REASON_NODE_LOST && s.reason <= HA_REASON_UNGUARDED)
                return (HaSubject) { "node", c->policy->nodes[s.subject] };
        if (s.reason == HA_REASON_MAY_WRITE || s.reason == HA_REASON_STORAGE)
                return (HaSubject) { "storage", c->storages[s.subject].id };
        if (s.reason >= HA_REASON_APART && s.reason <= HA_REASON_START_ORDER)
                return (HaSubject) { "resource", c->policy->resources[s.subject].section->id };
        if (s.reason == HA_REASON_RULE || s.reason == HA_REASON_PRIORITY)
                return (HaSubject) { "rule", c->policy->resources[resource].bundle->rule->section->id };
        return (HaSubject) { NULL, "" };
}

const char *ha_status_describe(const HaCluster *c, int resource, HaStatus status, char *buf, size_t size)
{
        const char *name = ha_status_get_subject(c, resource, status).name;
        int n = snprintf(buf, size, texts[status.reason], name);
        bool may_confirm =
                status.reason == HA_REASON_NO_WATCHDOG || status.reason == HA_REASON_UNGUARDED ||
                status.reason == HA_REASON_MAY_WRITE ||
                (status.reason == HA_REASON_NODE_SHUT_DOWN && c->nodes[status.subject].state == HA_NODE_LEFT);

        /* Use another text if the node is still a member, as it is in a predicted failure. */
        if (status.reason == HA_REASON_UNGUARDED && c->node_facts[status.subject].is_member)
                (void) snprintf(buf, size, MSG(NODE_NOT_GUARD_YET, "node '%s' does not guard it yet"), name);
        else if (may_confirm && (size_t) n < size)
                (void) snprintf(buf + n, size - (size_t) n, ": if the node is off, run ha-manager confirm-off");
        return buf;
}

enum ha_outcome ha_get_outcome(const HaRecord *r, const HaFacts *f)
{
        return r->state != HA_STATE_NEW && f->report.order == r->order ? f->report.outcome : HA_OUTCOME_NONE;
}

bool ha_node_is_stopping(const HaNodeRecord *n)
{
        return n->shutdown != HA_SHUTDOWN_NONE && (n->shutdown != HA_SHUTDOWN_MIGRATE || n->is_evacuated);
}

bool ha_node_is_guarded(const HaNodeRecord *n)
{
        return n->watchdog_s > 0 || n->is_on_standby;
}

Evidence ha_node_get_evidence(const HaNodeRecord *n, bool can_be_fenced)
{
        const enum ha_proof proof = n->state == HA_NODE_DOWN ? n->proof : HA_PROOF_NONE;
        const bool has_left = n->state == HA_NODE_LEFT;
        const bool has_ended = has_left || (proof != HA_PROOF_NONE && proof != HA_PROOF_WATCHDOG);
        const bool resets_itself = !n->is_on_standby && !can_be_fenced;

        return (Evidence) {
                .is_powered_off = proof == HA_PROOF_POWER,
                .was_reset = proof == HA_PROOF_WATCHDOG && resets_itself,
                .has_shut_down = has_left,
                .has_rebooted = proof == HA_PROOF_REBOOT,
                .is_declared_off = proof == HA_PROOF_CONFIRMED,
                .is_spared = ha_node_is_guarded(n) && !has_ended && !resets_itself,
        };
}

bool ha_waits_for_node(const HaRecord *r, const HaNodeRecord *n, int node)
{
        const bool is_at_rest = r->state == HA_STATE_STOPPED || r->state == HA_STATE_ERROR;

        if (r->is_released || r->owner == HA_NONE)
                return false;
        return !r->is_guarded || r->target == node || (r->owner == node && !(is_at_rest && n->is_on_standby));
}

bool ha_node_is_online(const HaNodeRecord *n, const HaNodeFacts *f)
{
        return n->state == HA_NODE_UP && f->is_member && f->is_answering && !f->is_fenced;
}

/*
 * Elects the HA manager. The current manager is preferred, because a new manager starts all waiting periods again. A
 * fenced node is the last resort: it can switch other nodes' power and raise alarms, but can neither fence nor unfence
 * nodes on the storages.
 */
int ha_elect(HaNodeSet alive, HaNodeSet fenced, HaNodeSet claiming)
{
        HaNodeSet able = alive & ~fenced ?: alive;

        return able ? ha_first_node(able & claiming ?: able) : HA_NONE;
}

void ha_node_set_down(HaNodeRecord *n)
{
        n->state = HA_NODE_DOWN;
        n->proof = HA_PROOF_NONE;
        n->shutdown = HA_SHUTDOWN_NONE;
        n->is_evacuated = false;
        n->fences++;
}
