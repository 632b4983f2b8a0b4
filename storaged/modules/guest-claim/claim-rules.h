/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides when a volume may be released, whether Proxmox VE's HA has fenced a node, and who has moved a lost
 * node's guest. These functions do no I/O. obstacles.h decides how to clear the leases and migration tickets that
 * block a guest.
 */
#include "core/volume/obstacles.h"
#include "wire/json.h"

/* --- deciding whether this node may give a volume up */

typedef struct ReleaseFacts {
        const char *user;       /* the guest that runs on the volume on this node, or NULL */
        const char *configured; /* a guest of this node whose configuration names the volume, or NULL */
        uint32_t pid;           /* the process that activated the volume, if it still runs; else 0 */
        bool is_migrating, is_moving;
} ReleaseFacts;

/* -EBUSY if node `here` needs the volume. */
int claim_check_release(const ReleaseFacts *f, const char *volid, const char *here, struct storaged_error *err);

/* --- deciding when to release a lease that nothing uses */

enum idle_occasion {
        IDLE_ROUTINE,
        IDLE_STOP,     /* storaged stops, either to restart or because its node shuts down */
        IDLE_SHUTDOWN, /* the node shuts down */
};

typedef struct IdleFacts {
        bool was_taken_by_task; /* the lease names a process; otherwise an administrator may have activated it */
        bool has_guest_left;    /* only configurations on other nodes name the volume */
} IdleFacts;

/* Whether the holder releases a lease that nothing uses. */
bool claim_idle_may_end(const IdleFacts *f, enum idle_occasion occasion);

/* --- deciding whether Proxmox VE's HA has fenced a node; times are in seconds since 1970 */

/* What this node has observed about one loss of another node. */
typedef struct NodeLoss {
        char *boot;            /* the lost node's boot id; with `agent_s`, it tells this loss from a later one */
        uint64_t agent_s;      /* when its HA agent last wrote its status */
        uint64_t earliest_s;   /* what happened to the agent's lock from then on was not the agent's doing */
        uint64_t left_s;       /* by then, the node had left the cluster */
        uint64_t resources_ns; /* the modification time of ha/resources.cfg at the last observation */
        StrList ha_guests;     /* the VMIDs of all guests that were under HA at some time since the loss */
        bool has_gap;          /* ha/resources.cfg has changed unobserved, so `ha_guests` may be incomplete */
        StrList old_guests;    /* the VMIDs of the guests that were on the other nodes before the loss */
        bool had_lock;         /* the agent's lock was seen after the loss, as the agent had last renewed it */
} NodeLoss;

typedef struct HaFacts {
        const char *node;
        NodeLoss loss;
        bool is_readable;     /* HA's list of resources and its manager's status could be read, or don't exist */
        json_object *agent;   /* the status of the node's HA agent, from nodes/NODE/lrm_status; or NULL */
        json_object *manager; /* the status of the HA manager, from ha/manager_status; or NULL */
        uint64_t lock_s;      /* when priv/lock/ha_agent_NODE_lock was taken or renewed; 0: there is none */
        /* The agent's status is not older than the record in which the node's storaged names its last boot. */
        bool is_agent_of_last_boot;
} HaFacts;

enum ha_verdict {
        HA_UNARMED, /* nothing shows that the node's watchdog was armed, so HA can't prove that it was reset */
        HA_PENDING,
        HA_FENCED,
};

enum ha_verdict claim_judge_ha(const HaFacts *f);
/* Whether HA has given up the lost node, and wants the guest with this VMID to run on `node`. */
bool claim_is_recovered(const HaFacts *f, const char *vmid, const char *node);

/* --- deciding who has brought a guest here whose disk a lost node holds */

typedef struct MoverFacts {
        bool is_recovered;        /* claim_is_recovered() for the guest on this node */
        bool is_named_on_holder;  /* a guest on the lost node names the disk */
        bool has_ha_guest;        /* a guest that names the disk is under HA, or was since the loss */
        bool are_ha_guests_known; /* all guests that were under HA since the loss are known */
        bool is_old_guest;        /* the guest did not come from the lost node; see NodeLoss.old_guests */
} MoverFacts;

enum guest_mover {
        MOVER_NOBODY, /* the disk's guest is still on the lost node */
        MOVER_UNKNOWN,
        MOVER_HA,
        MOVER_ADMINISTRATOR,
};

enum guest_mover claim_judge_mover(const MoverFacts *f);
