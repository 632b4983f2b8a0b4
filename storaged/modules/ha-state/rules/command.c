/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements administrators' HA commands. A command only stores its request in the HA records, and the manager carries
 * it out later. The request therefore survives a change of manager.
 */
#include "modules/ha-state/rules/command.h"

#include <limits.h>

#include "base/macro.h"
#include "base/try.h"
#include "modules/ha-state/rules/round.h"

static int check_managed(const HaCluster *c, int i, const char *verb, struct storaged_error *err)
{
        const HaSection *config = c->policy->resources[i].section;

        if (c->mode != HA_ARMED)
                return error_set(err, -EBUSY,
                                 "can't %s %s: " MSG(HA_DISARMED_RUN_MANAGER_CRM,
                                                     "HA is disarmed; run ha-manager crm-command arm-ha"),
                                 verb, config->id);
        if (config->request == HA_REQUEST_IGNORED || c->records[i].is_released)
                return error_set(err, -EBUSY, "can't %s %s: " MSG(HA_IGNORES, "HA ignores it; %s it without HA"), verb,
                                 config->id, verb);
        if (!c->records[i].is_guarded || c->records[i].owner == HA_NONE)
                return error_set(err, -EBUSY,
                                 "can't %s %s: " MSG(NO_NODE_CONFIRMED_YET_GUEST,
                                                     "no node has confirmed yet that it has the guest"),
                                 verb, config->id);
        if (c->records[i].state == HA_STATE_ERROR)
                return error_set(err, -EBUSY,
                                 "can't %s %s: " MSG(STATE_ERROR_REQUEST_DISABLED_FIRST,
                                                     "it is in the state error; request disabled first"),
                                 verb, config->id);
        return 0;
}

static int check_movable(const HaPlacer *p, int i, struct storaged_error *err)
{
        const HaPolicy *policy = p->cluster->policy;
        const HaRecord *r = &p->records[i];
        const char *id = policy->resources[i].section->id;

        if (r->state != HA_STATE_STARTED && r->state != HA_STATE_STOPPED && r->state != HA_STATE_REQUEST_STOP)
                return error_set(
                        err, -EBUSY,
                        MSG(CANNOT_MOVE_STATE, "can't move %s: it is in the state %s; try again when that has ended"),
                        id, ha_state_names[r->state]);
        if (!(p->online & ha_node_bit(r->owner)))
                return error_set(err, -EBUSY,
                                 MSG(CANNOT_MOVE_NODE_NOT_ONLINE, "can't move %s: its node '%s' is not online"), id,
                                 policy->nodes[r->owner]);
        return 0;
}

static int check_target(const HaPlacer *p, int i, int node, bool is_live, struct storaged_error *err)
{
        const char *id = p->cluster->policy->resources[i].section->id, *name = p->cluster->policy->nodes[node];
        HaStatus status = ha_place_check_command(p, i, node);
        const HaFacts *f = &p->cluster->facts[i];
        const bool would_stop_guest =
                !(is_live && f->can_migrate) && ha_get_outcome(&p->records[i], f) == HA_OUTCOME_RUNNING;
        char why[256];

        if (node == p->records[i].owner)
                return error_set_param(err, -EALREADY, "node", MSG(ALREADY_NODE, "%s is already on node '%s'"), id,
                                       name);
        /*
         * Refuse a target where the guest is predicted not to start, if the move would stop the guest. The prediction
         * may be wrong, but a guest is not stopped just to test it.
         */
        if (status.reason == HA_REASON_NONE && f->unfit & ha_node_bit(node) && would_stop_guest)
                status = (HaStatus) { HA_REASON_UNFIT, node };
        if (status.reason == HA_REASON_NONE)
                return 0;
        if (status.reason != HA_REASON_NO_NODE)
                (void) ha_status_describe(p->cluster, i, status, why, sizeof(why));
        else
                (void) snprintf(why, sizeof(why), MSG(THE_NODE_IS, "the node is %s"),
                                p->online & ha_node_bit(node)
                                        ? MSG(MAINTENANCE_SHUTS_DOWN, "in maintenance, or shuts down")
                                        : MSG(NOT_ONLINE, "not online"));
        return error_set_param(err, -EBUSY, "node", MSG(CANNOT_MOVE_NODE, "can't move %s to node '%s': %s"), id, name,
                               why);
}

static bool goes_along(const HaPlacer *p, int i)
{
        enum ha_request request = p->cluster->policy->resources[i].section->request;

        if (check_managed(p->cluster, i, "move", NULL) < 0)
                return false;
        return request == HA_REQUEST_STARTED || (request == HA_REQUEST_STOPPED && check_movable(p, i, NULL) >= 0);
}

int ha_command_move(const HaCluster *c, int resource, int node, bool is_live, HaDecision *ret,
                    struct storaged_error *err)
{
        const HaBundle *bundle = c->policy->resources[resource].bundle;
        HaPlacer placer;

        ha_placer_init(&placer, c, c->nodes, c->records);
        TRY(check_managed(c, resource, "move", err));
        TRY(check_movable(&placer, resource, err));
        TRY(check_target(&placer, resource, node, is_live, err));
        VEC_EACH (i, &bundle->members)
                if (goes_along(&placer, *i))
                        TRY(check_movable(&placer, *i, err));
        if (ha_decision_init(ret, c) < 0)
                return error_oom(err);
        VEC_EACH (i, &bundle->members) {
                HaRecord *record = &ret->records[*i];

                if (*i != resource && !goes_along(&placer, *i))
                        continue;
                ha_record_forget_failures(record);
                if (record->home != HA_NONE && !c->nodes[record->home].is_in_maintenance)
                        record->home = HA_NONE;
                record->wish = record->owner == node ? HA_NONE : node;
                record->is_requested_target_live = is_live;
        }
        ha_decision_finish(ret, c);
        return 0;
}

int ha_command_stop(const HaCluster *c, int resource, unsigned timeout_s, HaDecision *ret, struct storaged_error *err)
{
        TRY(check_managed(c, resource, "stop", err));
        if (ha_decision_init(ret, c) < 0)
                return error_oom(err);
        if (c->records[resource].state != HA_STATE_STOPPED)
                ret->records[resource].stop_timeout_s = timeout_s > INT_MAX ? INT_MAX : (int) timeout_s;
        ha_decision_finish(ret, c);
        return 0;
}

int ha_command_maintenance(const HaCluster *c, int node, bool is_on, HaDecision *ret, struct storaged_error *err)
{
        if (ha_decision_init(ret, c) < 0)
                return error_oom(err);
        ret->nodes[node].is_in_maintenance = is_on;
        for (int i = 0; is_on && i < c->policy->n_resources; i++)
                if (ret->records[i].owner == node)
                        ret->records[i].failed_moves = 0;
        ha_decision_finish(ret, c);
        return 0;
}

int ha_command_confirm_off(const HaCluster *c, int node, HaDecision *ret, struct storaged_error *err)
{
        HaNodeRecord *n;

        if (c->node_facts[node].is_member)
                return error_set_param(err, -EBUSY, "node",
                                       MSG(NODE_NOT_OFF, "node '%s' is not off: it is a member of the cluster"),
                                       c->policy->nodes[node]);
        if (ha_decision_init(ret, c) < 0)
                return error_oom(err);
        n = &ret->nodes[node];
        if (n->state != HA_NODE_DOWN)
                ha_node_set_down(n);
        n->proof = HA_PROOF_CONFIRMED;
        ha_decision_finish(ret, c);
        return 0;
}

int ha_command_check_mode(enum ha_mode present, enum ha_mode wanted, struct storaged_error *err)
{
        if (present != HA_ARMED && wanted != HA_ARMED && present != wanted)
                return error_set(
                        err, -EBUSY,
                        MSG(HA_ALREADY_DISARMED, "HA is already disarmed with %s: arm it first to change that"),
                        present == HA_DISARMED_FREEZE ? "freeze" : "ignore");
        return 0;
}
