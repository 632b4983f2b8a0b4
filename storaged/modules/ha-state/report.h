/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the agents tell the manager. Each file has one writer, and needs no lock. */
#include "core/job/job.h"
#include "modules/ha-state/rules/cluster.h"

/* For WATCHED_FILES(). */
#define HA_REPORT_FILES "priv/storaged/ha/reports*", "priv/storaged/ha/profiles*"

/* Nodes of 0.3.0 don't report this "storage", so no manager of any release gives them a guest whose profile has it. */
#define HA_FIRMWARE_STORAGE "UEFI and TPM state"

/* What a node has of a resource. */
typedef struct HaReportRow {
        char *id;
        uint64_t order; /* the last one that it has answered; 0: none */
        enum ha_outcome outcome;
        uint64_t ran_usec; /* HA_OUTCOME_ENDED */
        char *error;       /* why it has failed, or is blocked; or NULL */
        bool is_running, is_defined;
        bool is_held_elsewhere; /* another node holds one of its volumes. Matters only until its record is guarded */
        bool has_name_conflict; /* another domain has its name there */
        bool is_unfit;          /* it would not start there */
        char *why_unfit;        /* or NULL */
        enum ha_reach reach;
} HaReportRow;

/*
 * A node writes its report whenever it changes, first when it has joined and has tried its storages. It has a row for
 * each resource that it owns or has a copy of. And it has one for each whose record is not guarded, even if the node
 * has nothing of it: a missing row means that the node has not looked yet.
 */
typedef struct HaNodeReport {
        char boot_id[40];      /* "": there is no report */
        uint64_t memory;       /* HaNodeFacts.memory */
        StrList storages;      /* those that are active */
        bool has_other_guests; /* HaNodeFacts; known only while a guest has lost its disks */
        VEC(HaReportRow) rows;
} HaNodeReport;

/* What a domain was doing when it last ran. */
typedef struct HaLastRun {
        uint64_t confirmed_s; /* when it ran with the published definition; 0: it has had no layers or backups */
        uint64_t status_ns;   /* the time of the status file that this is from */
        StrList scratch;      /* the files of a backup */
        bool has_block_job;
        bool has_idle_bases; /* none was a commit */
        bool is_taking_snapshot;
        bool has_ended_unseen; /* its last changes were not published, although its node was not lost */
        StrList mirrors;       /* pairs: a disk, and the image to which somebody else may have switched it */
        char *node;            /* whose own definition shows whether that has happened */
} HaLastRun;

/* What placement and the proofs know of a guest. Its owner writes this, and the definition, before it answers. */
typedef struct HaProfile {
        bool is_known;
        StrList storages;    /* of all its disks */
        uint64_t n_optional; /* so many, at their end, count only for the proofs */
        StrList volumes;     /* of a domain; a unit has them in its section */
        uint64_t memory;     /* bytes */
        HaLastRun last;
        bool can_migrate;
        uint64_t order; /* Guest.order */
        bool has_order;
        char *tie; /* why only its owner can run it; or NULL */
} HaProfile;

extern const char *const ha_outcome_names[HA_OUTCOME_MOVED + 1];

void ha_node_report_deinit(HaNodeReport *r);
void ha_profile_deinit(HaProfile *p);
/* Borrowed, or NULL. The rows must be sorted by strcmp(), as those of a loaded report are. */
const HaReportRow *ha_node_report_find(const HaNodeReport *r, const char *id);

/* These block, and fill a zeroed struct. A damaged file counts as missing, and its writer replaces it. */
int ha_node_report_load(const Paths *p, const char *node, HaNodeReport *ret, struct storaged_error *err);
int ha_profile_load(const Paths *p, const char *id, HaProfile *ret, struct storaged_error *err);

/* The latter, for a job. */
int job_ha_profile_read(Job *j, const char *id, HaProfile *ret, struct storaged_error *err);
/* These write only if the file differs. */
int job_ha_report_write(Job *j, const HaNodeReport *report, struct storaged_error *err);
int job_ha_profile_write(Job *j, const char *id, const HaProfile *profile, struct storaged_error *err);
int job_ha_definition_write(Job *j, const char *id, const char *xml, struct storaged_error *err);
/* The caller frees *ret, which is NULL if there is none. */
int job_ha_definition_read(Job *j, const char *id, char **ret, struct storaged_error *err);
