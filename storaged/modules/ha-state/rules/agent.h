/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The rules that each node's HA agent applies: how to change the node's own HA record, what to do next for a resource,
 * and whether a guest may start. These functions do no I/O. Call them only while the node has quorum, because the
 * records that they get must be current.
 */
#include "modules/ha-state/rules/cluster.h"

/*
 * --- changing the node's own record. Under HA_LOCK, read the record, call a function below, and write the record if
 * its version number has changed.
 */

enum ha_join {
        HA_JOIN_RESUME, /* write the record, and then call ha_guard_resume() */
        HA_JOIN_WAIT,   /* the manager has yet to unfence the node */
        HA_JOIN_REBOOT, /* the node is marked down: kill the guests without thawing them, and reboot */
};

/*
 * Joins the node to HA. Call this after a boot or a pause, when the record says `down`, and when the watchdog changes.
 * Arm the watchdog before the call, and disarm it (`watchdog_s` 0) only after HA_JOIN_RESUME.
 */
enum ha_join ha_node_join(HaNodeRecord *n, const char *boot_id, unsigned watchdog_s);
/*
 * Puts the node on standby, where its watchdog is off. The records, read under the lock, must show that no guest needs
 * the watchdog. Disarm the watchdog only after writing the record.
 */
void ha_node_stand_by(HaNodeRecord *n);
/* Records a shutdown. The node stops its guests once ha_node_is_stopping() holds, or when it has no quorum. */
void ha_node_begin_shutdown(HaNodeRecord *n, enum ha_shutdown_policy policy, bool is_reboot);
/*
 * Records that the node has left HA, and that none of its guests uses an HA volume any more. The node's next join
 * counts as a new boot even if the boot id is the same, because a soft reboot keeps that id.
 */
void ha_node_leave(HaNodeRecord *n);
/*
 * Records that the power agent has reported the node as `off`. `fences` is the value of n->fences from before the power
 * agent was called.
 */
void ha_node_note_off(HaNodeRecord *n, uint64_t fences);

/*
 * Whether the node is confirmed to be off, so that a majority is counted without its votes. A power agent's report does
 * not count, because the agent switches the node on again.
 */
bool ha_node_is_confirmed_off(const HaNodeRecord *n);

/* --- deciding the agent's next step for a resource, and whether its guest may run here */

enum ha_copy {
        HA_COPY_NONE,
        HA_COPY_INCOMING, /* a migration's target process, which has not been resumed yet */
        HA_COPY_RUNNING,
};

typedef struct HaLocal {
        enum ha_copy copy;
        bool is_defined;
        bool is_busy; /* a start, stop or migration is under way, even one of an earlier storaged */
        /*
         * The number of the manager's last order that the node has answered. Store the number before answering, so that
         * it survives a restart of storaged.
         */
        uint64_t answered;
} HaLocal;

/*
 * The agent's next step for a resource. The owner defines the guest and registers it with the guard before answering.
 */
enum ha_step {
        HA_STEP_WAIT,
        HA_STEP_RELEASE, /* make the guard forget the guest */
        HA_STEP_REPORT,  /* only report the guest's state, as RUNNING or STOPPED */
        HA_STEP_START,   /* start the guest; report RUNNING, FAILED or BLOCKED, and ENDED if it ends later */
        HA_STEP_STOP,    /* stop the guest; report STOPPED or FAILED */
        HA_STEP_MIGRATE, /* migrate the guest; report MOVED, or FAILED if it still runs here, or else STOPPED */
        HA_STEP_DISCARD, /* kill the QEMU process of an incoming migration */
        HA_STEP_EVICT,   /* kill and undefine a guest that belongs to another node */
};

/*
 * Returns whether the guest needs the watchdog of node `self`, because it runs there or is about to. A node on standby,
 * whose watchdog is off, must then join HA again.
 */
bool ha_needs_watchdog(const HaRecord *r, int self, const HaLocal *local);
/* Returns the next step of node `self` for the resource. The node's guard must not be paused. */
enum ha_step ha_agent_next(const HaRecord *r, const HaNodeRecord *n, int self, const HaLocal *local);

enum ha_entry {
        HA_ENTRY_START,
        HA_ENTRY_INCOMING, /* a migration arrives, or resumes once the source has confirmed that its copy is gone */
        HA_ENTRY_RESUME,   /* the guest resumes after an I/O error */
        HA_ENTRY_MANUAL,   /* a domain's start that HA has not ordered; allowed in any requested state */
};

/* Whether the records let the guest run on node `self`. A guest under HA's control also needs ha_guard_consents(). */
bool ha_gate_admits(const HaRecord *r, const HaNodeRecord *n, int self, enum ha_entry entry);

/* --- deciding about orphans: records whose resource is missing in resources.cfg, although no command has removed it */

enum ha_orphan_fate {
        HA_ORPHAN_KEEP,
        /* Release the guest from HA's control, as the state `ignored` does. Only then may storaged-guard forget it. */
        HA_ORPHAN_RELEASE,
        HA_ORPHAN_FORGET,
};

typedef struct HaOrphanFacts {
        bool is_domain;    /* the guest is a libvirt domain, so the cluster may have its only definition */
        bool has_mistakes; /* resources.cfg has invalid lines */
        bool is_owner_lost;
        bool is_defined_here; /* this node has a domain with the guest's name, although the owner is lost */
} HaOrphanFacts;

enum ha_orphan_fate ha_judge_orphan(const HaRecord *r, const HaOrphanFacts *f);
