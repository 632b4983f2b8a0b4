/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides when a volume may be released, and whether Proxmox VE's HA has fenced a node. These functions do no I/O.
 * obstacles.h decides how to clear the leases and migration tickets that block a guest.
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

typedef struct HaFacts {
        const char *node;
        uint64_t left_s;      /* when the node left the cluster */
        json_object *agent;   /* the status of the node's HA agent, from nodes/NODE/lrm_status; or NULL */
        json_object *manager; /* the status of the HA manager, from ha/manager_status; or NULL */
        uint64_t lock_s;      /* when priv/lock/ha_agent_NODE_lock was taken or renewed; 0: there is none */
} HaFacts;

enum ha_verdict {
        HA_UNARMED, /* nothing shows that the node's watchdog was armed, so HA can't prove that it was reset */
        HA_PENDING,
        HA_FENCED,
};

enum ha_verdict claim_judge_ha(const HaFacts *f);
