/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/active.h"

#include "base/clock.h"
#include "core/job/task.h"
#include "modules/guest-backup/module-state.h"

/* This is longer than it takes to give up on a worker that hangs. */
#define WAIT_USEC (15 * USEC_PER_SEC)
#define POLL_USEC (50 * USEC_PER_MSEC)

static const char *const reasons[] = {
        [GUEST_WILL_START] = "starts",
        [GUEST_WILL_MIGRATE] = "migrates",
        [GUEST_WILL_SHUT_DOWN] = "shuts down",
        [GUEST_WILL_END] = "is switched off or removed",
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

/* The backup of a stopped guest always gives way to its start, because QEMU can't open an image that is being read. */
static bool gives_way(const ActiveBackup *a, enum guest_change change)
{
        return change == GUEST_WILL_START && !a->guest->is_running;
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
                job_log(a->job, "the backup is cancelled, because the guest %s", reasons[change]);
                (void) task_store_stop(c->tasks, job_get_upid(a->job), &ignored); /* it may be ending anyway */
        }
        return has_found;
}

void job_yield_backup(Job *j, const char *guest, enum guest_change change)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const uint64_t end_usec = now_usec() + WAIT_USEC;

        while (cancel_backups(job_get_core(j), guest, change) && change != GUEST_WILL_END && now_usec() < end_usec)
                if (job_sleep(j, POLL_USEC, &ignored) < 0)
                        return;
}
