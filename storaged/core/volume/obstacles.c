/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides how to clear the leases and migration tickets that keep a guest from using its volume.
 *
 * Proxmox VE moves a guest's configuration to another node when a migration has succeeded, or when HA recovers the
 * guest. So the node with the configuration is the one that should have the volume. That never proves that another node
 * has stopped writing. Only that node's own answer, or fencing it, proves this.
 */
#include "core/volume/obstacles.h"

enum claim_step claim_next(const ClaimFacts *f)
{
        const Lease *l = &f->records->lease;
        const Ticket *t = &f->records->ticket;

        if (!lease_is_held(l) || l->is_split)
                return CLAIM_PROCEED;
        if ((lease_is_shared(l) || !lease_holds(l, f->here)) && !f->is_other_online)
                return f->is_configured_here ? CLAIM_TAKE_OVER : CLAIM_PROCEED;
        if (!ticket_is_for(t, l))
                return lease_holds(l, f->here) ? CLAIM_PROCEED : CLAIM_ASK;
        if (t->state != TICKET_PREPARED)
                return CLAIM_AWAIT;
        if (!f->is_configured_here)
                return CLAIM_PROCEED;
        /*
         * A guest has only one migration at a time. So if a new one begins, the guest's migration lock belongs to the
         * new one, and does not show that the existing ticket is still in use.
         */
        if (f->target)
                return str_eq(t->source, f->here) && str_eq(t->target, f->target) ? CLAIM_PROCEED : CLAIM_DECIDE;
        return f->guest == TICKET_GUEST_MIGRATING ? CLAIM_PROCEED : CLAIM_DECIDE;
}

enum ticket_state claim_decide(const VolumeRecords *v, bool is_on_source, bool is_on_target, const char *here)
{
        if (!lease_is_shared(&v->lease) || !is_on_target)
                return TICKET_ABORTING;
        /*
         * If guest configurations on both nodes name the volume, this node is the one that is done with it and leaves
         * the lease. So the source commits the migration, and the target aborts it.
         */
        return is_on_source && !str_eq(here, v->ticket.source) ? TICKET_ABORTING : TICKET_COMMITTING;
}
