/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a change of a lease or a migration ticket against the rules that give a volume one writer. */
#include "core/volume/invariants.h"

#include <string.h>

LeaseHolders lease_get_holders(const Lease *l)
{
        LeaseHolders h = { .generation = l->generation, .is_split = l->is_split };

        (void) memcpy(h.node, l->node, sizeof(h.node));
        (void) memcpy(h.partner, l->partner, sizeof(h.partner));
        return h;
}

static bool has_holder(const LeaseHolders *h, const char *node)
{
        return str_eq(h->node, node) || str_eq(h->partner, node);
}

static bool is_other(const char *node, const char *here)
{
        return *node && !str_eq(node, here);
}

/* Whether `a` has a holder, apart from `here`, that `b` lacks. */
static bool has_extra_holder(const LeaseHolders *a, const LeaseHolders *b, const char *here)
{
        if (is_other(a->node, here) && !has_holder(b, a->node))
                return true;
        return is_other(a->partner, here) && !has_holder(b, a->partner);
}

static bool is_sole_holder(const LeaseHolders *h, const char *node)
{
        return str_eq(h->node, node) && !h->partner[0];
}

static const char *check_form(const LeaseHolders *h)
{
        if (!h->node[0])
                return h->partner[0] ? "a lease has a second holder without a first" : NULL;
        if (str_eq(h->node, h->partner))
                return "a lease names one node twice";
        return h->generation == 0 ? "a lease has no generation" : NULL;
}

static bool admits(const Ticket *t, const LeaseHolders *stored, const char *node)
{
        if (t->state != TICKET_PREPARED || t->generation != stored->generation)
                return false;
        return str_eq(t->source, stored->node) && str_eq(t->target, node);
}

/* Whether the node has the guest, or will get it, according to the ticket under which it shares the lease. */
static bool has_to_stay(const Ticket *t, const LeaseHolders *stored, const char *node)
{
        if (t->state == TICKET_NONE || t->generation != stored->generation || stored->is_split)
                return false;
        return str_eq(node, t->state == TICKET_COMMITTING ? t->target : t->source);
}

const char *invariant_of_lease(const LeaseHolders *stored, const LeaseHolders *next, const Ticket *ticket,
                               const char *here)
{
        if (check_form(next))
                return check_form(next);
        if (has_extra_holder(stored, next, here))
                return "another node loses its lease without a takeover";
        if (has_extra_holder(next, stored, here))
                return "another node gets a lease that it has not taken";
        if (!is_other(stored->node, here) && !is_other(stored->partner, here))
                return NULL;
        if (next->generation != stored->generation)
                return "the generation of another node's lease changes";
        if (has_holder(next, here) && !has_holder(stored, here) && !admits(ticket, stored, here))
                return "a second node joins a lease without a prepared ticket";
        if (has_holder(stored, here) && !has_holder(next, here) && has_to_stay(ticket, stored, here))
                return "the wrong node leaves the lease of a migration";
        return NULL;
}

const char *invariant_of_takeover(const LeaseHolders *stored, const LeaseHolders *next, const char *here)
{
        if (check_form(next))
                return check_form(next);
        if (is_sole_holder(stored, here))
                return NULL; /* it gives the lease back */
        if (!is_sole_holder(next, here))
                return "a takeover leaves another holder";
        return next->generation > stored->generation ? NULL : "a takeover leaves the old tickets valid";
}

static const char *check_new_ticket(const Ticket *next, const Lease *lease, const char *here)
{
        if (next->state != TICKET_PREPARED)
                return "a ticket is decided before it was prepared";
        if (!str_eq(lease->node, here) || !str_eq(next->source, here))
                return "a ticket is prepared by a node that does not hold the lease";
        if (!is_other(next->target, here))
                return "a ticket has no other node as its target";
        return next->generation == lease->generation ? NULL : "a ticket is prepared for another lease";
}

static bool is_same_migration(const Ticket *a, const Ticket *b)
{
        return str_eq(a->source, b->source) && str_eq(a->target, b->target) && a->generation == b->generation;
}

const char *invariant_of_ticket(const Ticket *stored, const Ticket *next, const Lease *lease, const char *here)
{
        if (!ticket_is_for(stored, lease))
                return next->state == TICKET_NONE ? NULL : check_new_ticket(next, lease, here);
        if (next->state == TICKET_NONE) {
                if (stored->state == TICKET_PREPARED || lease_is_shared(lease))
                        return "a ticket is removed before its migration has ended";
                return NULL;
        }
        if (!is_same_migration(stored, next))
                return "a valid ticket is replaced by that of another migration";
        if (stored->state != TICKET_PREPARED)
                return next->state == stored->state ? NULL : "a ticket is decided twice";
        if (next->state == TICKET_COMMITTING && !lease_holds(lease, next->target))
                return "a ticket is committed to a node that has not joined the lease";
        return NULL;
}
