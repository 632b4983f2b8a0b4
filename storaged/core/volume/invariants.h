/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The rules that each write of a lease or a migration ticket must keep. They are checked where the records are stored,
 * apart from the code that decides on a change. Each function does no I/O, and returns the broken rule, or NULL.
 */
#include "core/volume/ticket.h"

/* The part of a lease that says who may write to the volume. */
typedef struct LeaseHolders {
        char node[NODE_NAME_MAX], partner[NODE_NAME_MAX];
        uint64_t generation;
        bool is_split;
} LeaseHolders;

LeaseHolders lease_get_holders(const Lease *l);

/* The node `here` replaces the stored lease with `next`. `ticket` is the volume's stored ticket. */
const char *invariant_of_lease(const LeaseHolders *stored, const LeaseHolders *next, const Ticket *ticket,
                               const char *here);
/* The same for a takeover with proof, or for giving the lease back after the storage has refused that takeover. */
const char *invariant_of_takeover(const LeaseHolders *stored, const LeaseHolders *next, const char *here);
/* The node `here` replaces the stored ticket with `next`. `lease` is the volume's lease. */
const char *invariant_of_ticket(const Ticket *stored, const Ticket *next, const Lease *lease, const char *here);
