/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The scheduled backup of one guest by one backup job. Whether it is due follows from the job's schedule and from the
 * newest backup on the job's storage. So nothing has to be stored, and a missed time or a migrated guest is no special
 * case. These functions do no I/O.
 */
#include "base/vec.h"
#include "wire/config/calendar.h"
#include "wire/json.h"

enum scheduled_backup_state {
        SCHEDULED_UNKNOWN, /* this node has never been able to list the guest's backups */
        SCHEDULED_CURRENT,
        SCHEDULED_DUE,
        SCHEDULED_OVERDUE,
};

/* All times are in seconds since 1970. */
typedef struct ScheduledBackup {
        char *job, *storage, *uuid; /* together they identify the scheduled backup */
        char *name, *node;          /* the guest's */
        int64_t watched_since;      /* when this node began to watch the scheduled backup */
        bool is_listed;             /* the guest's backups were listed, now or earlier */
        int64_t newest;             /* the time of the newest good backup in that list; 0 if there is none */
        char *freeze_failure;       /* why the guest was not frozen for that backup, or NULL */
        char *bypassed_disk;        /* the slot in which that backup has found writes that bypassed QEMU, or NULL */
        char *secrets;              /* libvirt's secrets that a restore of that backup needs, or NULL */

        /* This node's attempts since the backup became due. */
        unsigned n_failures;
        char *reason;             /* why the last attempt did not succeed, or NULL */
        uint64_t not_before_usec; /* the earliest time of the next attempt, on the monotonic clock */

        /* scheduled_backup_judge() sets these members. */
        enum scheduled_backup_state state;
        int64_t due_since; /* CALENDAR_NEVER unless the backup is due or overdue */
} ScheduledBackup;

typedef VEC(ScheduledBackup) ScheduledBackups;

void scheduled_backup_deinit(ScheduledBackup *d);
void scheduled_backups_deinit(ScheduledBackups *backups);
void scheduled_backups_sort(ScheduledBackups *backups);
/* Finds the scheduled backup with the identity of `key` in a sorted list. The result is borrowed, or NULL. */
ScheduledBackup *scheduled_backups_find(const ScheduledBackups *backups, const ScheduledBackup *key);

/* Decides the scheduled backup's state. `grace_s` is how long a backup may be due before it is overdue. */
void scheduled_backup_judge(ScheduledBackup *d, const Calendar *schedule, int64_t grace_s, int64_t now);
/* Records the newest backup. `row` is that of job_backups_find(). */
void scheduled_backup_note_backup(ScheduledBackup *d, int64_t time, json_object *row);
/* Records an attempt that has ended with `code`, and sets the time of the next one. `reason` is the error's text. */
void scheduled_backup_note_attempt(ScheduledBackup *d, int code, const char *reason, uint64_t now_usec);
/* Returns the scheduled backup as a new BackupDuty of the API. */
json_object *scheduled_backup_to_json(const ScheduledBackup *d);
