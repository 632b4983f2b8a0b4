/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the duties of the backup jobs (duty.h), for the guests of all nodes. */
#include "core/config/cluster-file.h"
#include "modules/guest-backup/duty.h"
#include "modules/guest-backup/job-config.h"
#include "modules/guest/inventory.h"

extern const ClusterFileType backup_jobs_file;

/* The backup jobs at one time, and what this node has found out about their guests. */
typedef struct Survey {
        BackupJobs jobs;
        Duties duties;        /* sorted */
        bool has_jobs;        /* jobs.cfg had jobs when it was last read, even if the rest of that update has failed */
        StrList stray;        /* the lines of jobs.cfg that are ignored, and belong to no job */
        json_object *orphans; /* {a guest's name: the newest backup of an earlier guest with that name}; or NULL */
} Survey;

void survey_deinit(Survey *s);
/* Reads the jobs as backup_jobs_parse() does. On Proxmox VE there are none, because jobs.cfg belongs to its own
 * scheduler. */
int job_backup_jobs_read(Job *j, BackupJobs *ret, StrList *stray, struct storaged_error *err);
/* Lists the libvirt guests that are defined on any node, without asking libvirt or other nodes. Ours come first. */
int job_survey_list_guests(Job *j, Inventory *ret, struct storaged_error *err);
/* Updates the survey. What the earlier one knew about a duty is kept. A failure changes only `has_jobs`. */
int job_survey_update(Job *j, Survey *survey, struct storaged_error *err);
/* Judges all duties again, for the present time. */
void survey_judge(Survey *survey);
/* Returns whether the job is known to do all that its text says, which it must in order to prune. */
bool survey_trusts_job(const Survey *survey, const BackupJob *job);
