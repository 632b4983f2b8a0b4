/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What each node decides for itself: the changes to its own record, the next step for a resource, and the gate. The
 * records must be current, so none of this is asked without quorum. Pure.
 */
#include "modules/ha-state/rules/cluster.h"

/* --- its own record. Read it, call one of these, and write it if its number has changed, all under the lock. */

enum ha_join {
        HA_JOIN_RESUME, /* after the write, ha_guard_resume() */
        HA_JOIN_WAIT,   /* the manager has yet to unfence it */
        HA_JOIN_REBOOT, /* it is down: kill the guests without a thaw, and reboot */
};

/*
 * After a boot or a pause, when the record says `down`, and when the watchdog changes. Arm the watchdog before this,
 * and disarm it (`watchdog_s` 0) only after HA_JOIN_RESUME.
 */
enum ha_join ha_node_join(HaNodeRecord *n, const char *boot_id, unsigned watchdog_s);
/* No resource needs its watchdog, by the records under that lock. Disarm it after the write. */
void ha_node_stand_by(HaNodeRecord *n);
/* The node stops its guests once ha_node_is_stopping(), or when it has no quorum. */
void ha_node_begin_shutdown(HaNodeRecord *n, enum ha_shutdown_policy policy, bool is_reboot);
/* No guest uses an HA volume any more. Its next join counts as a boot, since a soft reboot keeps the boot id. */
void ha_node_leave(HaNodeRecord *n);
/* For the manager: the power agent has reported `off`. `fences` is the record's from before it was called. */
void ha_node_note_off(HaNodeRecord *n, uint64_t fences);

/* Whether a majority does without the node's votes. One that a power agent has switched off is switched on again. */
bool ha_node_is_confirmed_off(const HaNodeRecord *n);

/* --- a resource */

enum ha_copy {
        HA_COPY_NONE,
        HA_COPY_INCOMING, /* of a migration; it has not been resumed */
        HA_COPY_RUNNING,
};

typedef struct HaLocal {
        enum ha_copy copy;
        bool is_defined;
        bool is_busy; /* a start, stop or migration is under way, even one of an earlier storaged */
        /* The last order that it has answered. Store it before answering, where it survives a restart of storaged. */
        uint64_t answered;
} HaLocal;

/* Before it answers, the owner defines the guest, and names it to the guard. */
enum ha_step {
        HA_STEP_WAIT,
        HA_STEP_RELEASE, /* the guard forgets it */
        HA_STEP_REPORT,  /* RUNNING or STOPPED */
        HA_STEP_START,   /* RUNNING, FAILED or BLOCKED. If it ends later, ENDED */
        HA_STEP_STOP,    /* STOPPED or FAILED */
        HA_STEP_MIGRATE, /* MOVED; FAILED if it is still here; else STOPPED */
        HA_STEP_DISCARD, /* kill the incoming copy */
        HA_STEP_EVICT,   /* it belongs elsewhere: kill and undefine it */
};

/* Whether the guest runs on node `self`, or is about to. A node on standby then joins again. */
bool ha_needs_watchdog(const HaRecord *r, int self, const HaLocal *local);
/* What node `self`, whose guard is not paused, does next. */
enum ha_step ha_agent_next(const HaRecord *r, const HaNodeRecord *n, int self, const HaLocal *local);

enum ha_entry {
        HA_ENTRY_START,
        HA_ENTRY_INCOMING, /* also its resumption, which needs the source's word that its own copy is gone */
        HA_ENTRY_RESUME,   /* after an I/O error */
        HA_ENTRY_MANUAL,   /* a start of a domain that HA has not ordered; it passes whatever state is requested */
};

/* Whether the records let the guest run on node `self`. Unless it is released, ha_guard_consents() must, too. */
bool ha_gate_admits(const HaRecord *r, const HaNodeRecord *n, int self, enum ha_entry entry);

/* --- a record whose resource is missing in resources.cfg, although no command has removed it */

enum ha_orphan_fate {
        HA_ORPHAN_KEEP,
        HA_ORPHAN_RELEASE, /* as with the state `ignored`. Only then may its guard forget it */
        HA_ORPHAN_FORGET,
};

typedef struct HaOrphanFacts {
        bool is_domain;    /* so the cluster may have the only copy of its definition */
        bool has_mistakes; /* the file has lines that are not understood */
        bool is_owner_lost;
        bool is_defined_here; /* this node has a domain of its name, although the owner is lost */
} HaOrphanFacts;

enum ha_orphan_fate ha_judge_orphan(const HaRecord *r, const HaOrphanFacts *f);
