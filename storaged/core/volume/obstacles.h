/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides, as pure functions, what keeps a guest from its volume, and which step of a claim clears that obstacle. */
#include "core/volume/state.h"

typedef struct ClaimFacts {
        const VolumeRecords *records;
        const char *here;
        const char *target;      /* the target of a migration that begins on this node, or NULL */
        enum ticket_guest guest; /* where the ticket's guest is, if there is a ticket */
        bool is_configured_here; /* a guest's configuration on this node names the volume */
        bool is_other_online;    /* a holder other than this node is an online member */
} ClaimFacts;

enum claim_step {
        CLAIM_PROCEED,   /* nothing is in the way, or it must not be cleared: the call itself then refuses */
        CLAIM_DECIDE,    /* a ticket was left behind */
        CLAIM_AWAIT,     /* the two nodes of a ticket are completing it */
        CLAIM_ASK,       /* the holder decides whether it releases the volume */
        CLAIM_TAKE_OVER, /* the guest was moved here from a node that is offline */
};

enum claim_step claim_next(const ClaimFacts *f);
/* How a migration has ended: TICKET_COMMITTING or TICKET_ABORTING. */
enum ticket_state claim_decide(const VolumeRecords *v, bool is_on_source, bool is_on_target, const char *here);
