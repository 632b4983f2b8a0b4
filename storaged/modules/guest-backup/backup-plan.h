/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The backup plan lists which job backs up which guest (scheduled-backup.h), for the guests of all nodes. */
#include "core/config/cluster-file.h"
#include "modules/guest-backup/job-config.h"
#include "modules/guest-backup/scheduled-backup.h"
#include "modules/guest/inventory.h"

extern const ClusterFileType backup_jobs_file;

/* The backup jobs at one time, and what this node has found out about their guests. */
typedef struct BackupPlan {
        BackupJobs jobs;
        ScheduledBackups backups; /* sorted */
        bool has_jobs;        /* jobs.cfg had jobs when it was last read, even if the rest of that update has failed */
        StrList stray;        /* the lines of jobs.cfg that are ignored, and belong to no job */
        json_object *orphans; /* {a guest's name: the newest backup of an earlier guest with that name}; or NULL */
} BackupPlan;

void backup_plan_deinit(BackupPlan *s);
/* Reads the jobs as backup_jobs_parse() does. On Proxmox VE there are none, because jobs.cfg belongs to its own
 * scheduler. */
int job_backup_jobs_read(Job *j, BackupJobs *ret, StrList *stray, struct storaged_error *err);
/* Lists the libvirt guests that are defined on any node, without asking libvirt or other nodes. Ours come first. */
int job_backup_plan_list_guests(Job *j, Inventory *ret, struct storaged_error *err);
/* Updates the plan. What the earlier one knew about a scheduled backup is kept. A failure changes only `has_jobs`. */
int job_backup_plan_update(Job *j, BackupPlan *plan, struct storaged_error *err);
/* Judges all scheduled backups again, for the present time. */
void backup_plan_judge(BackupPlan *plan);
/* Returns whether the job is known to do all that its text says, which it must in order to prune. */
bool backup_plan_trusts_job(const BackupPlan *plan, const BackupJob *job);
