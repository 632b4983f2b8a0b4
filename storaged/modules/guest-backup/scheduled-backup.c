/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/scheduled-backup.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define SUCCESS_PAUSE_USEC (5 * USEC_PER_SEC) /* until the listing certainly has the new backup */
#define BUSY_PAUSE_USEC (30 * USEC_PER_SEC)
/* Each attempt freezes the guest for a moment, and may fill the storage, so the pauses after failures grow. */
#define FAILURE_PAUSE_USEC (300 * USEC_PER_SEC)
#define FAILURE_PAUSE_MAX_USEC (3600 * USEC_PER_SEC)

void scheduled_backup_deinit(ScheduledBackup *d)
{
        free(d->job);
        free(d->storage);
        free(d->uuid);
        free(d->name);
        free(d->node);
        free(d->reason);
        free(d->freeze_failure);
        free(d->bypassed_disk);
        free(d->secrets);
}

void scheduled_backups_deinit(ScheduledBackups *backups)
{
        VEC_EACH (scheduled, backups)
                scheduled_backup_deinit(scheduled);
        VEC_DEINIT(backups);
}

static int compare_scheduled(const void *a, const void *b)
{
        const ScheduledBackup *x = a, *y = b;
        int order = strcmp(x->job, y->job);

        if (order == 0)
                order = strcmp(x->storage, y->storage);
        return order != 0 ? order : strcmp(x->uuid, y->uuid);
}

void scheduled_backups_sort(ScheduledBackups *backups)
{
        if (backups->n > 0)
                qsort(backups->items, backups->n, sizeof(ScheduledBackup), compare_scheduled);
}

ScheduledBackup *scheduled_backups_find(const ScheduledBackups *backups, const ScheduledBackup *key)
{
        return backups->n > 0 ? bsearch(key, backups->items, backups->n, sizeof(ScheduledBackup), compare_scheduled)
                              : NULL;
}

/* Returns the time at which the next backup becomes due, which may be in the past. */
static int64_t find_due_time(const ScheduledBackup *d, const Calendar *schedule)
{
        /* Without a list, it is only certain that the times scheduled since then were not served by this node. */
        if (!d->is_listed)
                return calendar_next(schedule, d->watched_since);
        if (d->newest > 0)
                return calendar_next(schedule, d->newest);
        /* Nothing tells since when a guest has lacked its first backup. */
        return MAX(calendar_next(schedule, 0), d->watched_since);
}

void scheduled_backup_judge(ScheduledBackup *d, const Calendar *schedule, int64_t grace_s, int64_t now)
{
        const int64_t due = find_due_time(d, schedule);

        if (due > now) {
                d->state = d->is_listed ? SCHEDULED_CURRENT : SCHEDULED_UNKNOWN;
                d->due_since = CALENDAR_NEVER;
                d->n_failures = 0;
                free(TAKE(d->reason));
                return;
        }
        d->due_since = due;
        d->state = d->n_failures > 0 || now - due >= grace_s ? SCHEDULED_OVERDUE : SCHEDULED_DUE;
}

void scheduled_backup_note_backup(ScheduledBackup *d, int64_t time, json_object *row)
{
        AUTO(strlist_deinit) StrList secrets = STRLIST_INIT;

        JSON_EACH (secret, json_get(row, "secrets"))
                strlist_append(&secrets, json_object_get_string(secret));
        d->newest = time;
        str_assign(&d->freeze_failure, json_get_string(row, "freeze-failure"));
        str_assign(&d->bypassed_disk, json_get_string(row, "bypass"));
        free(d->secrets);
        d->secrets = secrets.n > 0 ? strlist_join(&secrets, ", ") : NULL;
}

void scheduled_backup_note_attempt(ScheduledBackup *d, int code, const char *reason, uint64_t now_usec)
{
        uint64_t pause_usec = SUCCESS_PAUSE_USEC;

        if (code == -EBUSY || code == -EAGAIN) { /* the guest is in other work, which is no failure */
                pause_usec = BUSY_PAUSE_USEC;
        } else if (code < 0) {
                pause_usec = MIN(FAILURE_PAUSE_USEC << MIN(d->n_failures, 8), FAILURE_PAUSE_MAX_USEC);
                d->n_failures++;
        } else {
                d->n_failures = 0;
        }
        str_assign(&d->reason, code < 0 ? reason : NULL);
        d->not_before_usec = now_usec + pause_usec;
}

json_object *scheduled_backup_to_json(const ScheduledBackup *d)
{
        static const char *const states[] = { [SCHEDULED_UNKNOWN] = "unknown",
                                              [SCHEDULED_CURRENT] = "current",
                                              [SCHEDULED_DUE] = "due",
                                              [SCHEDULED_OVERDUE] = "overdue" };

        return JSON_OBJECT(J_STRING("guest", d->name), J_STRING("uuid", d->uuid), J_STRING("node", d->node),
                           J_STRING("job", d->job), J_STRING("storage", d->storage),
                           J_STRING("state", states[d->state]), J_IF(d->newest > 0, J_INT("newest", d->newest)),
                           J_IF(d->due_since != CALENDAR_NEVER, J_INT("due-since", d->due_since)),
                           J_STRING("reason", d->reason), J_STRING("freeze-failure", d->freeze_failure));
}
