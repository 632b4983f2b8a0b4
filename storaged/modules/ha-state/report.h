/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The reports and guest profiles that each node's HA agent writes for the HA manager. Each file has only one writer,
 * and so needs no lock.
 */
#include "core/job/job.h"
#include "modules/ha-state/rules/cluster.h"

/* The patterns of the reports and profiles, for WATCHED_FILES(). */
#define HA_REPORT_FILES "priv/storaged/ha/reports*", "priv/storaged/ha/profiles*"

/*
 * The name of a pseudo storage that every node reports as active. Stored profiles of guests with UEFI or TPM state may
 * list it among their storages.
 */
#define HA_FIRMWARE_STORAGE "UEFI and TPM state"

/* A node's report about one resource. */
typedef struct HaReportRow {
        char *id;
        uint64_t order; /* the number of the manager's last order that the node has answered, or 0 */
        enum ha_outcome outcome;
        uint64_t ran_usec; /* how long the guest ran, with HA_OUTCOME_ENDED */
        char *error;       /* why the order has failed or is blocked, or NULL */
        bool is_running, is_defined;
        /*
         * Another node holds a volume of the guest. This is ignored once the guest's owner has confirmed that it has
         * the guest (HaRecord.is_guarded).
         */
        bool is_held_elsewhere;
        bool has_name_conflict; /* another domain on the node has the guest's name */
        bool is_unfit;          /* the guest would not start on the node */
        char *why_unfit;        /* why the guest would not start, or NULL */
        enum ha_reach reach;
} HaReportRow;

/*
 * A node's report to the HA manager. The node first writes the report after it has joined HA and tried to activate its
 * storages, and then after each change.
 *
 * The report has a row for each resource that the node owns or has a copy of. It also has a row for every resource
 * whose owner has not confirmed the guest yet (HaRecord.is_guarded is false). If such a row is missing, the node has
 * not searched for that guest yet.
 */
typedef struct HaNodeReport {
        char boot_id[40]; /* empty if there is no report */
        uint64_t memory;  /* the bytes available for HA guests */
        StrList storages; /* the active storages */
        /*
         * The node has guests that HA does not manage, and that can still access their disks. This is determined only
         * while an HA guest has lost its disks.
         */
        bool has_other_guests;
        VEC(HaReportRow) rows;
} HaNodeReport;

/* The disks that a guest had when its node was lost. */
typedef struct HaDisksAtLoss {
        uint64_t lost_s;  /* that of the guest's HaRecord, which identifies the loss; 0 if there is none */
        StrList images;   /* of the disks that the guest wrote */
        StrList slots;    /* of all its disks, without the slots that have been emptied since */
        StrList detached; /* those of `images` whose disks have been removed since */
} HaDisksAtLoss;

/* What a domain was doing when it last ran. */
typedef struct HaLastRun {
        /*
         * When the domain was last known to run with the published definition. This is 0 if the domain has had neither
         * backing files nor backups.
         */
        uint64_t confirmed_s;
        uint64_t status_ns; /* the modification time of libvirt's status file */
        StrList scratch;    /* the scratch files of a backup */
        HaDisksAtLoss at_loss;
        bool has_block_job;
        bool has_idle_bases; /* block jobs were running, but none was committing data into a base image */
        bool is_taking_snapshot;
        /* The domain has ended without its last changes being published, although its node was not lost. */
        bool has_ended_unseen;
        /*
         * Pairs of a disk and the target of its block job. A program other than storaged may have switched the disk to
         * that target.
         */
        StrList mirrors;
        char *node; /* the node whose local definition shows whether a disk was switched to its mirror */
} HaLastRun;

/*
 * A guest's profile: the facts that placement and failover need. The owner node writes the profile and the guest's
 * definition before it answers an order of the HA manager.
 */
typedef struct HaProfile {
        bool is_known;
        StrList storages;    /* the storages of all disks */
        uint64_t n_optional; /* the number of storages at the list's end that matter for fencing, but not for a start */
        StrList volumes;     /* a domain's volumes; a unit's volumes are in resources.cfg */
        uint64_t memory;     /* the guest's memory size in bytes */
        HaLastRun last;
        bool can_migrate;
        uint64_t order; /* the start order, as in Guest.order */
        bool has_order;
        char *tie; /* why only the owner can run the guest, or NULL */
} HaProfile;

extern const char *const ha_outcome_names[HA_OUTCOME_MOVED + 1];

void ha_node_report_deinit(HaNodeReport *r);
void ha_profile_deinit(HaProfile *p);
/* Returns the resource's row (borrowed), or NULL. The rows must be sorted by strcmp(), as in a loaded report. */
const HaReportRow *ha_node_report_find(const HaNodeReport *r, const char *id);

/* Both functions block, and fill a zeroed struct. A damaged file counts as missing, and its writer replaces it. */
int ha_node_report_load(const Paths *p, const char *node, HaNodeReport *ret, struct storaged_error *err);
int ha_profile_load(const Paths *p, const char *id, HaProfile *ret, struct storaged_error *err);

/* Runs ha_profile_load() in the I/O thread. */
int job_ha_profile_read(Job *j, const char *id, HaProfile *ret, struct storaged_error *err);
/* Returns the profile as it is stored, or NULL without memory. */
json_object *ha_profile_to_json(const HaProfile *profile);
/*
 * These functions write a report or a profile, unless the file already has that content. `lock` is HA_LOCK.
 * The resource's owner writes through ownership.h.
 */
int job_ha_report_write(Job *j, const HaNodeReport *report, struct storaged_error *err);
int job_ha_profile_write(Job *j, const char *id, const HaProfile *profile, const ClusterLock *lock,
                         struct storaged_error *err);
