/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The decisions of a claim. Pure. */
#include "core/volume/ticket.h"
#include "wire/json.h"

/* --- getting a volume */

typedef struct ClaimFacts {
        const Lease *lease;
        const Ticket *ticket;
        const char *here;
        const char *target;      /* this node is the source of a migration that begins; or NULL */
        enum ticket_guest guest; /* if there is a ticket */
        bool is_configured_here; /* a guest's configuration on this node names the volume */
        bool is_other_online;    /* a holder other than this node is an online member */
} ClaimFacts;

enum claim_step {
        CLAIM_PROCEED,   /* nothing is in the way, or it must not be cleared: the call itself then refuses */
        CLAIM_DECIDE,    /* a ticket was left behind */
        CLAIM_AWAIT,     /* its two nodes are settling a ticket */
        CLAIM_ASK,       /* the holder decides whether it releases the volume */
        CLAIM_TAKE_OVER, /* the guest was moved here from a node that is offline */
};

enum claim_step claim_next(const ClaimFacts *f);
/* How a migration has ended: TICKET_COMMITTING or TICKET_ABORTING. */
enum ticket_state claim_decide(const Ticket *t, const Lease *l, bool is_on_source, bool is_on_target, const char *here);

/* --- giving it up */

typedef struct ReleaseFacts {
        const char *user;       /* the guest that runs on it here; or NULL */
        const char *configured; /* a guest here whose configuration names it; or NULL */
        uint32_t pid;           /* the process that activated it, if that still runs; or 0 */
        bool is_migrating, is_moving;
} ReleaseFacts;

/* -EBUSY if node `here` needs the volume. */
int claim_check_release(const ReleaseFacts *f, const char *volid, const char *here, struct storaged_error *err);

/* --- Proxmox VE's HA; times are in seconds since 1970 */

typedef struct HaFacts {
        const char *node;
        uint64_t left_s;      /* when it left the cluster */
        json_object *agent;   /* nodes/NODE/lrm_status; or NULL */
        json_object *manager; /* ha/manager_status; or NULL */
        uint64_t lock_s;      /* when priv/lock/ha_agent_NODE_lock was taken or renewed; 0: there is none */
} HaFacts;

enum ha_verdict {
        HA_UNARMED, /* nothing shows that the node's watchdog was armed, so HA will prove nothing */
        HA_PENDING,
        HA_FENCED,
};

enum ha_verdict claim_judge_ha(const HaFacts *f);
