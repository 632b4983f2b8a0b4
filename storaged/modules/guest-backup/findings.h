/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares what the backup jobs say with the guests, nodes and backups that exist. A job with a finding still makes its
 * backups, but prunes none, because its text may ask to keep more.
 */
#pragma once

#include "modules/guest-backup/job-config.h"
#include "modules/guest/guest.h"

/* Adds a doubt for each node, guest and disk that the job names in vain. Does no I/O. */
void findings_compare_job(const Core *c, BackupJob *job, const Inventory *guests);

/*
 * Adds a doubt for each excluded disk that is no longer the disk that it was when this job first saw it. libvirt gives
 * a new disk the name of a removed one, and it would be left out without anybody's word.
 */
int job_findings_check_exclusions(Job *j, BackupJobs *jobs, const Inventory *guests, struct storaged_error *err);
/* Forgets which disks a job has left out, so that its exclusions mean the disks that have those names now. */
int job_findings_renew_exclusions(Job *j, const char *id, struct storaged_error *err);
