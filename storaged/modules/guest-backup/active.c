/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/active.h"

#include <sys/param.h>

#include "base/clock.h"
#include "core/job/task.h"
#include "modules/guest-backup/module-state.h"
#include "wire/json-literal.h"

/* This is longer than it takes to give up on a worker that hangs. */
#define WAIT_USEC (15 * USEC_PER_SEC)
#define POLL_USEC (50 * USEC_PER_MSEC)

static const struct {
        const char *reason;
        unsigned postponement_s; /* how long the change may take to become visible otherwise */
} changes[] = {
        [GUEST_WILL_START] = { "starts", 30 },
        [GUEST_WILL_MIGRATE] = { "migrates", 30 },
        [GUEST_WILL_SHUT_DOWN] = { "shuts down", 200 },
        [GUEST_WILL_END] = { "is switched off or removed", 10 },
};

void active_backup_enter(ActiveBackup *a, Job *j, const Guest *g)
{
        a->job = j;
        a->guest = g;
        LIST_INSERT_HEAD(&guest_backup_module_state(job_get_core(j))->active, a, link);
}

void active_backup_leave(ActiveBackup *a)
{
        if (TAKE(a->job))
                LIST_REMOVE(a, link);
}

/*
 * The backup of a stopped guest always gives way to its start, because QEMU can't open an image that is being read.
 * Otherwise only a scheduled backup gives way, as nobody would repeat one that was asked for by hand.
 */
static bool gives_way(const ActiveBackup *a, enum guest_change change)
{
        return change == GUEST_WILL_START ? !a->guest->is_running : a->is_scheduled;
}

bool has_yielding_backup(const Core *c, const char *uuid)
{
        const ActiveBackup *a;

        LIST_FOREACH (a, &guest_backup_module_state(c)->active, link)
                if (str_eq(a->guest->uuid, uuid) && gives_way(a, GUEST_WILL_MIGRATE))
                        return true;
        return false;
}

uint64_t backup_get_postponement(const Core *c, const char *name, const char *uuid)
{
        json_object *postponed = guest_backup_module_state(c)->postponed;

        return MAX(json_get_uint(postponed, name, 0), json_get_uint(postponed, uuid, 0));
}

/* Keeps the next scheduled backup from getting in the way of the same change. Expired entries are dropped. */
static void postpone(Core *c, const char *guest, enum guest_change change)
{
        GuestBackupModuleState *state = guest_backup_module_state(c);
        const uint64_t now = now_usec();

        if (!state->plan.has_jobs)
                return;
        if (!state->postponed)
                state->postponed = json_empty_object();
        json_object_object_foreach (state->postponed, key, until)
                if (json_object_get_uint64(until) <= now)
                        json_object_object_del(state->postponed, key);
        JSON_SET(state->postponed, J_UINT(guest, now + changes[change].postponement_s * USEC_PER_SEC));
}

/* Cancels the guest's backups that give way to the change. Returns whether there are any. */
static bool cancel_backups(Core *c, const char *guest, enum guest_change change)
{
        bool has_found = false;
        ActiveBackup *a;

        LIST_FOREACH (a, &guest_backup_module_state(c)->active, link) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;

                if (!guest_has_name(a->guest, guest) || !gives_way(a, change))
                        continue;
                has_found = true;
                if (a->has_yielded)
                        continue;
                a->has_yielded = true;
                job_log(a->job, "the backup is cancelled, because the guest %s", changes[change].reason);
                (void) task_store_stop(c->tasks, job_get_upid(a->job), &ignored); /* it may be ending anyway */
        }
        return has_found;
}

void job_yield_backup(Job *j, const char *guest, enum guest_change change)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const uint64_t end_usec = now_usec() + WAIT_USEC;

        postpone(job_get_core(j), guest, change);
        while (cancel_backups(job_get_core(j), guest, change) && change != GUEST_WILL_END && now_usec() < end_usec)
                if (job_sleep(j, POLL_USEC, &ignored) < 0)
                        return;
}
