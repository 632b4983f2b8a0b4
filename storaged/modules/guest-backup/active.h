/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The backups that are reading a guest of this node, and how they give way to that guest. */
#include "core/job/job.h"
#include "core/module-hooks.h"
#include "wire/guest.h"

typedef struct ActiveBackup {
        LIST_ENTRY(ActiveBackup) link;
        Job *job; /* NULL while the struct is not listed */
        const Guest *guest;
        bool has_yielded;
} ActiveBackup;

/* Lists the job's backup of the guest. The struct and the guest must stay until active_backup_leave(). */
void active_backup_enter(ActiveBackup *a, Job *j, const Guest *g);
/* Says that the backup no longer needs its guest. Does nothing if the struct is not listed. */
void active_backup_leave(ActiveBackup *a);

/* Implements the hook yield_backup. */
void job_yield_backup(Job *j, const char *guest, enum guest_change change);
