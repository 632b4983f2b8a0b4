/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/volume/state.h"

#include "host/guest-process.h"
#include "wire/json-literal.h"
#include "wire/json.h"

enum volume_place volume_get_place(const VolumeRecords *v, const char *node)
{
        if (!lease_holds(&v->lease, node))
                return lease_is_held(&v->lease) ? HELD_ELSEWHERE : HELD_NOWHERE;
        if (!lease_is_shared(&v->lease))
                return HELD_HERE;
        return str_eq(v->lease.node, node) ? HELD_LEAVING : HELD_ARRIVING;
}

bool volume_is_free(const VolumeRecords *v)
{
        return !lease_is_held(&v->lease);
}

bool volume_is_held_by(const VolumeRecords *v, const char *node)
{
        return lease_holds(&v->lease, node);
}

const char *volume_get_holder(const VolumeRecords *v)
{
        return lease_is_held(&v->lease) ? v->lease.node : NULL;
}

const char *volume_get_target(const VolumeRecords *v)
{
        return lease_is_shared(&v->lease) ? v->lease.partner : NULL;
}

size_t volume_list_other_holders(const VolumeRecords *v, const char *node, const char *ret[static 2])
{
        size_t n = 0;

        if (lease_is_held(&v->lease) && !str_eq(v->lease.node, node))
                ret[n++] = v->lease.node;
        if (lease_is_shared(&v->lease) && !str_eq(v->lease.partner, node))
                ret[n++] = v->lease.partner;
        return n;
}

const char *volume_get_holder_boot(const VolumeRecords *v, const char *node)
{
        if (str_eq(v->lease.node, node))
                return v->lease.boot;
        return str_eq(v->lease.partner, node) ? v->lease.partner_boot : "";
}

int volume_refuse(const VolumeRecords *v, struct storaged_error *err)
{
        return lease_refuse(&v->lease, err);
}

bool volume_awaits_administrator(const VolumeRecords *v)
{
        switch (v->move_state.state) {
        case MOVE_PHASE_SWITCHING:
                return !v->move_state.is_guarded;
        case MOVE_PHASE_ROLLING_BACK:
                return v->move_state.resumable_since == 0;
        case MOVE_PHASE_MERGING:
        case MOVE_PHASE_MOVED:
        case MOVE_PHASE_UNKNOWN:
                return true;
        default:
                return false;
        }
}

bool volume_is_migrating(const VolumeRecords *v)
{
        return ticket_is_for(&v->ticket, &v->lease);
}

const char *volume_get_leaver(const VolumeRecords *v, enum ticket_state decision)
{
        if (!volume_is_migrating(v) || !lease_is_shared(&v->lease))
                return NULL;
        if (v->ticket.state != TICKET_PREPARED)
                decision = v->ticket.state;
        if (decision == TICKET_COMMITTING)
                return v->ticket.source;
        return decision == TICKET_ABORTING ? v->ticket.target : NULL;
}

int volume_check_migration(const VolumeRecords *v, const char *node, const char *target, struct storaged_error *err)
{
        Ticket copy = v->ticket;

        return ticket_prepare(&copy, &v->lease, node, target, 0, 0, err);
}

bool volume_may_have_lapsed(const VolumeRecords *v, const char *boot)
{
        return lease_has_lapsed(&v->lease, boot);
}

bool volume_was_asked_for(const VolumeRecords *v)
{
        return lease_is_held(&v->lease) && v->lease.boot[0] && !v->lease.is_followed;
}

Tenure volume_get_tenure(const VolumeRecords *v, const char *node)
{
        return volume_get_place(v, node) == HELD_HERE ? (Tenure) { v->lease.since, v->lease.generation }
                                                      : (Tenure) { 0 };
}

uint32_t volume_get_activator(const VolumeRecords *v)
{
        return v->lease.pid;
}

uint32_t volume_find_activator(const VolumeRecords *v, const char *here)
{
        AUTO_JSON *process = json_empty_object();
        const Lease *l = &v->lease;

        if (l->pid == 0 || !str_eq(l->node, here))
                return 0;
        JSON_SET(process, J_UINT("pid", l->pid), J_STRING("started", l->started));
        return guest_process_has_ended(process, 0) ? 0 : l->pid;
}
