/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The state of this node's HA agent. For each resource, it has the guest's local state and the one job that works on
 * the resource.
 */
#include "base/strmap.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/rules/agent.h"
#include "modules/ha/agent/disks.h"
#include "modules/ha/agent/runner.h"
#include "wire/domain-xml.h"

/* The progress of a guest's start that HA has not ordered; see manual-start.c. */
enum manual_start {
        MANUAL_START_NONE,
        MANUAL_START_ADMITTED, /* HA's admission check has allowed the start */
        MANUAL_START_PAUSED,   /* the guest has a process, but has not run yet */
        MANUAL_START_FOLLOWED, /* the state `started` was requested for the present process */
};

/*
 * This node's role for the resource, according to HA's stored configuration and records. Only is_removed changes while
 * a job runs.
 */
typedef struct ResourceRole {
        char *target;    /* the name of the node in record.target, or NULL */
        bool is_owner;   /* this node owns the resource */
        bool is_managed; /* the resource has a stored record, and is under HA's control */
        bool is_wanted;  /* the requested state is `started` */
        bool is_removed; /* the resource is no longer configured */
} ResourceRole;

/* The guest's process on this node. */
typedef struct ResourceProcess {
        pid_t pid;             /* 0 if there is no process */
        sd_event_source *end;  /* fires when the process ends, and owns its pidfd */
        uint64_t started_usec; /* when the process was first seen, or 0 if an earlier storaged saw it */
        bool is_starting;      /* a start is under way, but has no process yet */
} ResourceProcess;

/* The result of the last search for the guest on this node. */
typedef struct ResourceInspection {
        bool is_done;              /* the guest has been inspected at least once */
        bool is_stale;             /* the guest has to be inspected again */
        bool is_defined;           /* the guest is defined on this node */
        HaUuid uuid;               /* the UUID of the local domain with the guest's name */
        enum ha_identity identity; /* a domain that only shares the name counts as neither defined nor running */
} ResourceInspection;

/* The requests to start the guest that libvirt, systemd or a migration have made. */
typedef struct ResourceGate {
        unsigned n_requests; /* the requests that are being checked now */
        bool is_admitted;    /* a request may have been admitted since the last inspection */
        enum manual_start manual_start;
} ResourceGate;

/* The synchronization of the guest's definition and profile with the cluster's copies. */
typedef struct ResourceSync {
        FsSeen definition;   /* the definition's files when they were last copied */
        FsSeen status;       /* libvirt's status file when it was last copied */
        bool had_old_member; /* a member ran 0.6.0 then, and needed a separate copy of the definition */
        bool has_new_config; /* the resource's configuration has changed, so its profile is outdated */
        bool lacks_history;  /* the snapshots and checkpoints don't fit into the cluster's copy */
        uint64_t ended_usec; /* when the last synchronization ended */
        uint64_t retry_usec; /* when a failed synchronization is repeated */
        char *error;         /* why the synchronization has failed, or NULL */
} ResourceSync;

/* The copying of the guest's UEFI variables and TPM state to the cluster. */
typedef struct ResourceFirmware {
        StrList files;
        uint64_t hash;          /* a checksum of the files' inodes and times at the last copy */
        uint64_t retry_usec;    /* no copy begins before this time */
        bool is_due;            /* another copy is needed, because the last one has failed */
        char *error;            /* why a copy has failed; not set if the guest was merely writing to the files */
        sd_event_source *timer; /* polls the files for changes */
} ResourceFirmware;

/* The state of the guest's disks. */
typedef struct ResourceDisks {
        /* Which nodes hold the volumes. This is checked only for a stopped guest that no owner has confirmed yet. */
        enum ha_disks_place place;
        enum ha_reach reach;   /* whether the running guest reaches its disks */
        bool has_lost_storage; /* a storage has failed, and the storage or the disks don't work again yet */
} ResourceDisks;

/* Whether the guest would start on this node; see fitness.c. */
typedef struct ResourceFitness {
        char *obstacle;            /* why the guest would not start here, or NULL */
        char *accepted;            /* identifies the definition that libvirt has last accepted here, or NULL */
        uint64_t unfit_until_usec; /* after a failed start, no check clears the obstacle before this time */
        /* The number of failed starts since the guest last ran here. Each doubles the time until unfit_until_usec. */
        unsigned n_unfit_starts;
        uint64_t due_usec;           /* the time of the next check */
        char uuid[DOMAIN_UUID_SIZE]; /* names the guest's record, whose changes call for another check; or "" */
} ResourceFitness;

/* The reasons that delay the guest's start. */
typedef struct ResourceStart {
        int refusal;           /* the error with which storaged itself has refused the current start, or 0 */
        uint64_t blocked_usec; /* since when the start has been blocked by a problem that another node may not have */
        uint64_t restore_usec; /* after `virsh save`, the guest is not booted before this time */
        /*
         * The node loss (HaRecord.lost_s) after which the guest's disks were already verified to be the newest images.
         */
        uint64_t checked_lost_s;
        bool is_held_back; /* the last start was refused because an image may be newer than the guest's disks */
} ResourceStart;

/* A migration of the guest from or to this node. */
typedef struct ResourceMigration {
        bool is_active;
        uint64_t orphan_usec; /* since when an unfinished migration has had no process here */
        uint64_t moved_usec;  /* when the guest left; cleared once libvirt has removed it here */
} ResourceMigration;

/* This node's answer to the manager's last order. */
typedef struct ResourceAnswer {
        uint64_t order; /* the order that was answered, or 0 */
        enum ha_outcome outcome;
        uint64_t ran_usec; /* how long the guest ran before it ended */
        char *error;       /* why the order has failed or is blocked, or NULL */
} ResourceAnswer;

/* The job that works on the resource. Only one runs at a time. */
typedef struct ResourceJob {
        bool is_running;
        bool is_renaming;  /* it is following a `virsh domrename` */
        enum ha_step step; /* HA_STEP_WAIT means that the job only inspects the guest */
        uint64_t begun_usec;
        uint64_t retry_usec; /* no new job begins before this time */
        char *last_warning;  /* keeps a repeated failure from being logged again */
} ResourceJob;

/* An HA resource as this node's agent sees it. */
typedef struct LocalResource {
        Core *core;
        LIST_ENTRY(LocalResource) entry;
        StrMapEntry by_id;

        /*
         * These members are copied from HA's stored configuration and records. They are not updated while a job runs.
         */
        HaGuest guest;
        HaRecord record;

        ResourceRole role;
        ResourceProcess process;
        ResourceInspection inspection;
        ResourceGate gate;
        ResourceSync sync;
        ResourceFirmware firmware;
        ResourceDisks disks;
        ResourceFitness fitness;
        ResourceStart start;
        ResourceMigration migration;
        ResourceAnswer answer;
        ResourceJob job;
} LocalResource;

typedef struct HaAgent {
        LIST_HEAD(, LocalResource) local_resources;
        StrMap by_id;
        char boot_id[40];
        bool has_answers; /* the answers to the manager's orders have been restored from the last report */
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
        /*
         * For fitness.c: a checksum of the node's network, libvirt setup and packages, and the time of the next
         * periodic check.
         */
        uint64_t node_seen, spot_check_usec;
} HaAgent;

/* Returns the agent, which is created on first use. Returns NULL if memory is short or the boot id can't be read. */
HaAgent *ha_agent_get(Core *c);
/* Returns the resource with this id (borrowed), or NULL. */
LocalResource *local_resource_find(const Core *c, const char *id);
/*
 * Returns the other name by which an HA guest is known (borrowed), or NULL. A guest has a resource id and a domain
 * name: for example, the resource vm:100 may have the domain `web`.
 */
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

/* --- handling a domain that is started outside HA, by `virsh start`, a revert or a backup (manual-start.c) */

/* Records that HA's admission check has allowed a start that the agent did not initiate. */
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

/* --- updating a resource after its domain was renamed (rename.c) */

/* Returns the name from a `virsh domrename` that HA has not followed yet, or NULL. The caller frees the name. */
char *local_resource_find_new_name(const LocalResource *r);
/* After `virsh domrename`, writes the new name to the resource and to the cluster's definition. */
int job_local_resource_follow_rename(Job *j, LocalResource *r, struct storaged_error *err);
