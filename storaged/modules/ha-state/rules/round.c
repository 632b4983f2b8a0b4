/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Helpers with which the stages of ha_decide() add actions, set timers and change a resource's state. */
#include "modules/ha-state/rules/round.h"

#include "base/alloc.h"

void ha_round_act(HaRound *round, HaAction action)
{
        VEC_APPEND(&round->d->actions, action);
}

bool ha_round_is_due(HaRound *round, uint64_t usec)
{
        if (usec <= round->c->now_usec)
                return true;
        if (round->d->wake_usec == 0 || usec < round->d->wake_usec)
                round->d->wake_usec = usec;
        return false;
}

void ha_round_enter(HaRound *round, int resource, enum ha_state state, int owner)
{
        HaRecord *r = &round->d->records[resource];

        r->order++;
        r->state = state;
        r->owner = owner;
        r->boots = round->d->nodes[owner].boots;
        r->target = HA_NONE;
        r->is_commanded = r->is_queued = false;
}

bool ha_round_is_start_pending(const HaRound *round, int resource)
{
        const HaRecord *r = &round->d->records[resource];
        const HaNodeRecord *n = &round->d->nodes[r->owner];

        return r->state == HA_STATE_STARTED && r->boots == n->boots && !ha_node_is_stopping(n) &&
               round->c->policy->resources[resource].section->request == HA_REQUEST_STARTED &&
               ha_get_outcome(r, &round->c->facts[resource]) == HA_OUTCOME_NONE &&
               ha_node_is_online(n, &round->c->node_facts[r->owner]);
}

void ha_record_forget_failures(HaRecord *r)
{
        r->restarts = r->relocations = r->failed_moves = 0;
        r->tried = 0;
}
