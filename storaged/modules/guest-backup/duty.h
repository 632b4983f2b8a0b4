/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A duty is one guest of one backup job. Whether its backup is due follows from the job's schedule and from the newest
 * backup on the job's storage. So nothing has to be stored, and a missed time or a migrated guest is no special case.
 * These functions do no I/O.
 */
#include "base/vec.h"
#include "wire/config/calendar.h"
#include "wire/json.h"

enum duty_state {
        DUTY_UNKNOWN, /* this node has never been able to list the guest's backups */
        DUTY_CURRENT,
        DUTY_DUE,
        DUTY_OVERDUE,
};

/* All times are in seconds since 1970. */
typedef struct Duty {
        char *job, *storage, *uuid; /* together they identify the duty */
        char *name, *node;          /* the guest's */
        int64_t watched_since;      /* when this node began to watch the duty */
        bool is_listed;             /* the guest's backups were listed, now or earlier */
        int64_t newest;             /* the time of the newest good backup in that list; 0 if there is none */
        char *freeze_failure;       /* why the guest was not frozen for that backup, or NULL */
        char *secrets;              /* libvirt's secrets that a restore of that backup needs, or NULL */

        /* This node's attempts since the backup became due. */
        unsigned n_failures;
        char *reason;             /* why the last attempt did not succeed, or NULL */
        uint64_t not_before_usec; /* the earliest time of the next attempt, on the monotonic clock */

        /* duty_judge() sets these members. */
        enum duty_state state;
        int64_t due_since; /* CALENDAR_NEVER unless the backup is due or overdue */
} Duty;

typedef VEC(Duty) Duties;

void duty_deinit(Duty *d);
void duties_deinit(Duties *duties);
void duties_sort(Duties *duties);
/* Finds the duty with the identity of `key` in a sorted list. The result is borrowed, or NULL. */
Duty *duties_find(const Duties *duties, const Duty *key);

/* Decides the duty's state. `grace_s` is how long a backup may be due before it is overdue. */
void duty_judge(Duty *d, const Calendar *schedule, int64_t grace_s, int64_t now);
/* Records the newest backup. `row` is that of job_backups_find(). */
void duty_note_backup(Duty *d, int64_t time, json_object *row);
/* Records an attempt that has ended with `code`, and sets the time of the next one. `reason` is the error's text. */
void duty_note_attempt(Duty *d, int code, const char *reason, uint64_t now_usec);
/* Returns the duty as a new BackupDuty of the API. */
json_object *duty_to_json(const Duty *d);
