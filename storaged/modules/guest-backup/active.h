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
        bool is_scheduled; /* a job has begun it, and will repeat it; set before active_backup_enter() */
        bool has_yielded;
} ActiveBackup;

/* Lists the job's backup of the guest. The struct and the guest must stay until active_backup_leave(). */
void active_backup_enter(ActiveBackup *a, Job *j, const Guest *g);
/* Says that the backup no longer needs its guest. Does nothing if the struct is not listed. */
void active_backup_leave(ActiveBackup *a);

/* Returns until when the guest must get no scheduled backup, on the monotonic clock, because it is being changed. */
uint64_t backup_get_postponement(const Core *c, const char *name, const char *uuid);

/* These implement the hooks yield_backup and has_yielding_backup. */
void job_yield_backup(Job *j, const char *guest, enum guest_change change);
bool has_yielding_backup(const Core *c, const char *uuid);
