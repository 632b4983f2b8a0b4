/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The agent's state: what this node has of each resource, and the one job that works on it. */
#include "base/strmap.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/rules/agent.h"
#include "modules/ha/runner.h"

/* How far HA has followed a start that it has not ordered; see manual-start.c. */
enum manual_start {
        MANUAL_START_NONE,
        MANUAL_START_ADMITTED, /* the gate has allowed the start */
        MANUAL_START_PAUSED,   /* the guest has a process, but has not run yet */
        MANUAL_START_FOLLOWED, /* the state `started` was requested for the present process */
};

typedef struct LocalResource {
        Core *core;
        LIST_ENTRY(LocalResource) entry;
        StrMapEntry by_id;

        /* From the store. They stay as they are while it is busy. */
        HaGuest guest;
        HaRecord record;
        char *target; /* the name of record.target */
        bool is_owner, is_managed, is_removed;
        bool is_wanted;      /* its section asks that it runs */
        bool has_new_config; /* so its profile is outdated */

        /* What was found. */
        pid_t pid;
        sd_event_source *end; /* of that process; it owns the pidfd */
        uint64_t started_usec;
        bool is_known;      /* it was looked for */
        bool is_stale;      /* it has to be looked for again */
        unsigned n_at_gate; /* requests that are at the gate now */
        bool is_admitted;   /* it has passed the gate since */
        enum manual_start manual_start;
        bool is_starting, is_migrating, is_defined, is_held_here, is_held_elsewhere;
        HaUuid uuid;               /* of the domain with its name */
        enum ha_identity identity; /* a namesake counts as neither defined nor running */
        uint64_t sync_usec;        /* when a synchronization last ended */
        uint64_t sync_retry_usec;  /* when one that has failed is repeated */
        char *sync_error;          /* why it has */
        bool lacks_history;        /* the cluster's copy, which has no room for its snapshots and checkpoints */
        FsSeen synced, profiled;   /* its definition and its status file, when they were last copied */

        StrList firmware;             /* the files with its UEFI variables and TPM state */
        uint64_t firmware_seen;       /* their state, when they were last copied */
        uint64_t firmware_retry_usec; /* no copy begins before this */
        bool is_firmware_due;         /* the last one has failed */
        char *firmware_error;         /* why, unless the guest was just writing */
        sd_event_source *firmware_timer;

        enum ha_reach reach;
        bool has_lost_storage; /* since its disks were last read */

        char *unfit;               /* why it would not start here; or NULL */
        uint64_t unfit_until_usec; /* a start has shown that, whatever a check says */
        unsigned n_unfit_starts;   /* since it last ran here; each doubles that pause */
        uint64_t fit_due_usec;     /* when that is checked again */

        /* The answer to the last order. */
        uint64_t answered, ran_usec;
        enum ha_outcome outcome;
        char *error;

        bool is_busy;
        enum ha_step step;       /* of its job; HA_STEP_WAIT: it only looks */
        uint64_t begun_usec;     /* likewise */
        int refusal;             /* with which storaged itself has refused the start under way; or 0 */
        uint64_t blocked_usec;   /* since when its starts have had to wait for something that another node may have */
        uint64_t restore_usec;   /* after `virsh save`, it is not booted before this */
        uint64_t checked_lost_s; /* the loss after which its disks were found to be the newest */
        bool is_held_back;       /* its last start has found an image that may be newer */
        uint64_t retry_usec;     /* its job has failed, and no other begins before this */
        uint64_t orphan_usec;    /* since when an unfinished migration has had no process here */
        uint64_t moved_usec;     /* when a migration took it away, until libvirt here has removed it */
        char *logged;            /* the last warning */
} LocalResource;

typedef struct HaAgent {
        LIST_HEAD(, LocalResource) local_resources;
        StrMap by_id;
        char boot_id[40];
        bool has_answers; /* the answers in an earlier storaged's report have been restored */
        bool has_joined, has_reported;
        bool is_stopping; /* the node shuts down, and stops its guests */
        bool has_left;    /* the node has completed its shutdown, and does not join again */
        bool is_rebooting;
        bool has_other_guests;
        json_object *readings;          /* the last results of reading the guests' disks (helpers/guest/reach.h) */
        struct storaged_error libvirt;  /* why no domain would start here, if the code is set */
        struct storaged_error watchdog; /* why the watchdog can't be armed after a standby, if the code is set */
        uint64_t standby_usec;          /* when to check again whether the node may go on standby */
        bool is_on_standby;
        unsigned armed_for_s;       /* the timeout that was asked of the watchdog */
        uint64_t ask_storages_usec; /* when to ask the storages again whether they can fence */
        sd_event_source *definitions, *statuses, *guard;
        uint64_t memory, measured_usec;
        uint64_t node_seen, spot_check_usec; /* for fitness.c: a checksum of the node, and the next check's time */
} HaAgent;

/* Returns the agent, which is created on first use. Returns NULL if memory is short or the boot id can't be read. */
HaAgent *ha_agent_get(Core *c);
/* Returns the resource with this id (borrowed), or NULL. */
LocalResource *local_resource_find(const Core *c, const char *id);
/* Returns a guest's second id (borrowed), or NULL. For example, the resource vm:100 may have the domain `web`. */
const char *local_resource_find_other_id(const Core *c, const char *guest);
LocalResource *local_resource_new(HaAgent *a, Core *c, const HaSection *resource);
void local_resource_free(HaAgent *a, LocalResource *r);
/* Begins the job for a step; HA_STEP_WAIT only inspects the guest. The agent runs again when the job has ended. */
void local_resource_begin(LocalResource *r, enum ha_step step);
/* Whether the guest's process exists now. The stored pid is cleared only when a job has noticed the end. */
bool local_resource_is_alive(const LocalResource *r);
/* Sends SIGKILL to the guest's process, if there is one. */
void local_resource_kill(const LocalResource *r);
bool local_resource_is_domain(const LocalResource *r);
bool local_resource_has_name_conflict(const LocalResource *r);
/* Whether the guest's definition has changed here, so that the cluster's copy has to be updated. */
bool local_resource_needs_sync(const LocalResource *r);
/* Whether the guest runs here, and may have changed its disks since they were last published. */
bool local_resource_is_unpublished(const LocalResource *r);
bool local_resource_has_new_firmware(const LocalResource *r);

/* --- manual-start.c: a domain that somebody else than HA starts here, by `virsh start`, a revert or a backup */

/* Records that the gate has admitted a start that the agent did not initiate. */
void manual_start_note(LocalResource *r);
/* Whether a guest that was started paused has been resumed since, so that the agent has to look at it again. */
bool manual_start_was_resumed(const LocalResource *r);
/* Whether the guest has a process that HA has not taken over yet. Such a guest is still reported as stopped. */
bool manual_start_is_pending(const LocalResource *r);
/* Whether HA has accepted a manual start and keeps the guest here, even if the manager does not know that yet. */
bool manual_start_is_wanted(const LocalResource *r);
/* Requests the state `started` once a manually started guest runs. Call this after each inspection of the guest. */
int job_manual_start_follow(Job *j, LocalResource *r, struct storaged_error *err);
/* Whether the order to stop the guest was meant for its previous process. */
bool job_manual_start_is_newer_than_stop(Job *j, const LocalResource *r);

/* --- rename.c */

/* Returns the name from a `virsh domrename` that HA has not followed yet, or NULL. The caller frees the name. */
char *local_resource_find_new_name(const LocalResource *r);
/* After `virsh domrename`, writes the new name to the resource and to the cluster's definition. */
int job_local_resource_follow_rename(Job *j, LocalResource *r, struct storaged_error *err);
