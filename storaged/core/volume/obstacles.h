/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pure functions that find out what prevents a guest from using its volume, and choose the next step to remove that
 * obstacle.
 */
#include "core/volume/state.h"

typedef struct ClaimFacts {
        const VolumeRecords *records;
        const char *here;
        const char *target;      /* the target of a migration that begins on this node, or NULL */
        enum ticket_guest guest; /* where the migrating guest is, if the volume has a migration ticket */
        bool is_configured_here; /* a guest's configuration on this node names the volume */
        bool is_other_online;    /* another node holds the lease, and is an online member of the cluster */
} ClaimFacts;

enum claim_step {
        CLAIM_PROCEED,   /* go ahead: either there is no obstacle, or it must stay and the operation will refuse */
        CLAIM_DECIDE,    /* a migration has left its ticket behind; decide whether to commit or abort it */
        CLAIM_AWAIT,     /* wait, because the source and target are completing a migration */
        CLAIM_ASK,       /* ask the node that holds the volume to release it */
        CLAIM_TAKE_OVER, /* take the lease, because the guest was moved here from a node that is offline */
};

enum claim_step claim_next(const ClaimFacts *f);
/*
 * Decides whether to commit or abort a migration that has left its ticket behind. Returns TICKET_COMMITTING or
 * TICKET_ABORTING.
 */
enum ticket_state claim_decide(const VolumeRecords *v, bool is_on_source, bool is_on_target, const char *here);
