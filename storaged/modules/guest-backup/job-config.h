/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and edits the backup jobs in jobs.cfg, which are sections of the type `vzdump` as in Proxmox VE. An edit leaves
 * other sections and unknown keys as they are. Does no I/O; fuzzed.
 */
#include "base/vec.h"
#include "modules/guest-backup/method.h"
#include "wire/config/calendar.h"
#include "wire/json.h"

#define BACKUP_JOB_GRACE_MINUTES 360 /* the default of overdue-after */

typedef struct BackupJob {
        char *id;
        json_object *pairs; /* the section's keys and their texts, from which the strings below are borrowed */
        char *error;        /* why the job is invalid, in which case only `is_enabled` is reliable; or NULL */
        bool is_enabled, takes_all;
        const char *storage;
        const char *node;      /* only this node's guests are selected; or NULL */
        const char *retention; /* NULL: the storage's */
        Calendar calendar;
        StrList guests, excluded; /* names or UUIDs, sorted */
        StrList excluded_disks;   /* GUEST:SLOT */
        int64_t bwlimit;          /* as in LimitSpec */
        int64_t grace_s;          /* how long a backup may be due before it is overdue */
        ChainOptions chain;
        bool keeps_all; /* `remove 0`: the job never prunes */
        StrList doubts; /* what the job's text says and the job does not do */
} BackupJob;

typedef VEC(BackupJob) BackupJobs;

void backup_jobs_deinit(BackupJobs *jobs);
/*
 * Appends the jobs of the file, including the invalid ones. `stray` may be NULL, and gets a text for each line that is
 * ignored and belongs to no job. Returns 0 or -ENOMEM.
 */
int backup_jobs_parse(const char *text, size_t len, BackupJobs *ret, StrList *stray);
/* Returns the job with this id, borrowed, or NULL. */
const BackupJob *backup_jobs_find(const BackupJobs *jobs, const char *id);

/* Returns whether the job is valid and enabled, and selects that guest. */
bool backup_job_selects(const BackupJob *job, const char *name, const char *uuid, const char *node);
/* Returns the slots of the guest's disks that the job leaves out, separated by commas. The caller frees the result. */
char *backup_job_list_excluded_disks(const BackupJob *job, const char *name, const char *uuid);
/* Returns the job as a new BackupJob of the API. */
json_object *backup_job_to_json(const BackupJob *job, int64_t now);

enum backup_job_op { BACKUP_JOB_ADD, BACKUP_JOB_SET, BACKUP_JOB_REMOVE };

typedef struct BackupJobEdit {
        enum backup_job_op op;
        const char *id;
        json_object *pairs; /* the keys to set, with their texts; null deletes a key */
} BackupJobEdit;

/* Appends the edited file to `to`. Fails if the job would be invalid. */
int backup_jobs_edit(const BackupJobEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err);
/* Reports that there is no such job, and returns -ENOENT. */
int backup_job_fail_missing(const char *id, struct storaged_error *err);
