/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/scheduler.h"

#include <sys/param.h>

#include "access/users.h"
#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/task.h"
#include "core/volume/prune.h"
#include "modules/guest-backup/active.h"
#include "modules/guest-backup/backup.h"
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/module-state.h"
#include "modules/migration/migration.h"
#include "wire/backup-name.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define MINUTE_USEC (60 * USEC_PER_SEC)
#define DELAY_USEC (200 * USEC_PER_MSEC)

/* --- one scheduled backup, which is a task of its own */

/* It has copies of everything, because the plan is replaced while it runs. */
typedef struct Attempt {
        Core *core;
        ScheduledBackup scheduled; /* only its identity */
        char *excluded, *retention;
        bool may_prune;
        int64_t bwlimit;
        ChainOptions chain;
        int64_t time;     /* of the new backup, once the storage has listed it */
        json_object *row; /* its row in that list */
        struct storaged_error result;
} Attempt;

/* Lists the guest's backups that this job has made with the same disks as the new one, as rows of a storage's content.
 */
static int list_own_backups(Job *j, Attempt *a, const char *volid, json_object *own, struct storaged_error *err)
{
        GuestBackupName made = { 0 };
        AUTO_JSON *rows = NULL;

        (void) guest_backup_name_parse(volid, &made);
        TRY(job_backups_find(j, a->scheduled.storage, JSON_OBJECT(J_STRING("uuid", a->scheduled.uuid)), &rows, err));
        JSON_EACH (row, rows) {
                AUTO(freep) char *id = xasprintf("%s:backup/%s", a->scheduled.storage, json_get_string(row, "file"));
                const bool is_whole = json_get_bool(row, "whole", false);
                GuestBackupName name = { 0 };

                (void) guest_backup_name_parse(id, &name);
                if (!str_eq(json_get_string(row, "job"), a->scheduled.job) || !str_eq(name.excluded, made.excluded))
                        continue;
                if (is_whole && str_eq(id, volid)) {
                        a->time = name.time;
                        a->row = json_object_get(row);
                }
                json_array_append(
                        own,
                        JSON_OBJECT(J_STRING("volid", id), J_STRING("content", "backup"), J_COPY("protected", row),
                                    J_STRING("format", is_whole ? GUEST_BACKUP_FORMAT : GUEST_BACKUP_DAMAGED_FORMAT)));
        }
        return 0;
}

/* The job's text is judged twice, because it may have been changed during a long backup. */
static bool still_may_prune(const Attempt *a)
{
        const BackupPlan *plan = &guest_backup_module_state(a->core)->plan;
        const BackupJob *job = backup_jobs_find(&plan->jobs, a->scheduled.job);

        if (!a->may_prune || !job || job->error)
                return false;
        if (job->keeps_all || !backup_plan_trusts_job(plan, job))
                return false;
        return str_eq(job->retention ?: "", a->retention ?: "");
}

static int prune(Job *j, Attempt *a, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *own = json_array();
        const PruneCall call = {
                .storage = a->scheduled.storage, .rule = a->retention, .backups = own, .is_part = true
        };

        TRY(list_own_backups(j, a, volid, own, err));
        const StorageConfig *s = config_find(a->core->config, a->scheduled.storage);
        if (!a->retention && !(s && storage_config_get(s, "prune-backups")))
                return 0;
        if (still_may_prune(a))
                return job_prune(j, &call, err);
        job_log(j, "the job prunes nothing: see `pvesm backup-job list`");
        return 0;
}

static int run_attempt(Job *j, void *attempt, json_object **ret, struct storaged_error *err)
{
        Attempt *a = attempt;
        const BackupSpec spec = { .guest = a->scheduled.uuid,
                                  .storage = a->scheduled.storage,
                                  .user = ROOT_USER,
                                  .excluded = a->excluded,
                                  .bwlimit = a->bwlimit,
                                  .chain = a->chain,
                                  .job = a->scheduled.job };

        str_assign(&guest_backup_module_state(a->core)->scheduled_upid, job_get_upid(j));
        job_log(j, "the job '%s' backs up this guest", a->scheduled.job);
        TRY(job_guest_backup(j, &spec, ret, err));
        return prune(j, a, json_object_get_string(*ret), err);
}

static int run_and_note(Job *j, void *attempt, json_object **ret, struct storaged_error *err)
{
        Attempt *a = attempt;
        int r = run_attempt(j, a, ret, err);

        /* If only the pruning has failed, the backup exists, and the task alone reports the failure. */
        if (r >= 0 || *ret)
                a->result.code = 0;
        else
                (void) error_quote(&a->result, r, err, "%s", err->text);
        return r;
}

static const BackgroundTask next_backup_background_task;

/*
 * Runs when the attempt's job has ended, or could not begin. After a success the plan is still right, so that the
 * next backup begins without one, whose cost grows with the number of guests.
 */
static void end_attempt(void *attempt)
{
        Attempt *a = attempt;
        GuestBackupModuleState *state = guest_backup_module_state(a->core);
        ScheduledBackup *scheduled = scheduled_backups_find(&state->plan.backups, &a->scheduled);

        if (scheduled)
                scheduled_backup_note_attempt(scheduled, a->result.code, a->result.text, now_usec());
        state->has_scheduled_backup = false;
        free(TAKE(state->scheduled_upid));
        const bool is_plan_current =
                !state->plan_error && !background_task_is_running(a->core, &backup_scheduler_background_task);
        if (scheduled && a->row && is_plan_current) {
                scheduled_backup_note_backup(scheduled, a->time, a->row);
                backup_plan_judge(&state->plan);
                background_task_schedule(a->core, &next_backup_background_task, 0);
        } else {
                background_task_schedule(a->core, &backup_scheduler_background_task, 0);
        }
        json_object_put(a->row);
        scheduled_backup_deinit(&a->scheduled);
        free(a->excluded);
        free(a->retention);
        free(a);
}

static void on_begun(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply;
        if (err)
                log_warning("can't begin a scheduled backup: %s", err->text);
}

static void begin_attempt(Core *c, const ScheduledBackup *d)
{
        GuestBackupModuleState *state = guest_backup_module_state(c);
        const BackupJob *job = backup_jobs_find(&state->plan.jobs, d->job);
        Attempt *a = xcalloc(1, sizeof(*a));

        *a = (Attempt) { .core = c,
                         .scheduled = { xstrdup(d->job), xstrdup(d->storage), xstrdup(d->uuid), xstrdup(d->name) },
                         .excluded = backup_job_list_excluded_disks(job, d->name, d->uuid),
                         .retention = xstrdup(job->retention),
                         .may_prune = backup_plan_trusts_job(&state->plan, job),
                         .bwlimit = job->bwlimit,
                         .chain = job->chain,
                         .result = STORAGED_ERROR_INIT };
        (void) error_set(&a->result, -EAGAIN, MSG(BACKUP_TASK_NOT_BEGUN, "its task could not begin"));
        state->has_scheduled_backup = true;
        job_begin(c,
                  &(JobSpec) { .name = "qmbackup",
                               .id = a->scheduled.name,
                               .storage = a->scheduled.storage,
                               .has_task = true,
                               .run = run_and_note,
                               .data = a,
                               .free_data = end_attempt },
                  on_begun, NULL);
}

/* --- choosing the next guest */

/* Returns when the backup may be attempted, on the monotonic clock, or UINT64_MAX if it is not for this node now. */
static uint64_t get_earliest_attempt(Core *c, const ScheduledBackup *d)
{
        if (d->due_since == CALENDAR_NEVER || !str_eq(d->node, c->node) ||
            migration_get_role(c, d->name) != MIGRATION_NONE)
                return UINT64_MAX;
        return MAX(d->not_before_usec, backup_get_postponement(c, d->name, d->uuid));
}

/* A guest that has failed less often goes first, so that a slow failure can't starve the others. */
static bool is_more_urgent(const ScheduledBackup *a, const ScheduledBackup *b)
{
        return a->n_failures != b->n_failures ? a->n_failures < b->n_failures : a->due_since < b->due_since;
}

static void begin_next(Core *c)
{
        const uint64_t now = now_usec();
        const ScheduledBackup *next = NULL;

        VEC_EACH (scheduled, &guest_backup_module_state(c)->plan.backups) {
                const uint64_t earliest = get_earliest_attempt(c, scheduled);

                if (earliest > now && earliest != UINT64_MAX)
                        background_task_schedule(c, &backup_scheduler_background_task, earliest - now);
                if (earliest <= now && (!next || is_more_urgent(scheduled, next)))
                        next = scheduled;
        }
        if (next)
                begin_attempt(c, next);
}

static int run_next(Job *j, void *data, struct storaged_error *err)
{
        const GuestBackupModuleState *state = guest_backup_module_state(job_get_core(j));

        (void) data, (void) err;
        if (background_task_is_running(job_get_core(j), &backup_scheduler_background_task))
                return 0; /* that round begins it */
        if (!state->has_scheduled_backup && !state->is_ending)
                begin_next(job_get_core(j));
        return 0;
}

static const BackgroundTask next_backup_background_task = {
        .name = "schedule",
        .id = "next-backup",
        .run = run_next,
        .failure = "can't begin the next backup",
};

static int run_round(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        GuestBackupModuleState *state = guest_backup_module_state(c);
        /* A backup that ends while the plan is updated may be missing in it. Its end causes another round. */
        const bool was_idle = !state->has_scheduled_backup;
        int r = job_backup_plan_update(j, &state->plan, err);

        (void) data;
        str_assign(&state->plan_error, r < 0 ? err->text : NULL);
        state->has_plan = true;
        TRY(r);
        if (!state->plan.has_jobs)
                return 0;
        background_task_schedule(c, &backup_scheduler_background_task,
                                 MINUTE_USEC - clock_usec(CLOCK_REALTIME) % MINUTE_USEC + DELAY_USEC);
        if (was_idle && !state->has_scheduled_backup && !state->is_ending)
                begin_next(c);
        return 0;
}

static bool is_about_jobs(const Core *c, const BackgroundEvent *e)
{
        if (e->trigger == WAKE_ON_READY || e->trigger == WAKE_ON_FILE)
                return true;
        /* A backup of this node reports itself and what it prunes. The next minute's round finds any other change. */
        if (e->trigger == WAKE_ON_VOLUME && guest_backup_module_state(c)->has_scheduled_backup)
                return false;
        VEC_EACH (job, &guest_backup_module_state(c)->plan.jobs)
                if (e->trigger != WAKE_ON_VOLUME ||
                    (str_eq(e->storage, job->storage) && str_skip(e->volname ?: "", "backup/")))
                        return true;
        return false;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        if (is_about_jobs(c, e) && !pve_is_host(c))
                background_task_schedule(c, &backup_scheduler_background_task, DELAY_USEC);
}

const BackgroundTask backup_scheduler_background_task = {
        .name = "schedule",
        .id = "backups",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG | WAKE_ON_VOLUME | WAKE_ON_DOMAINS,
        .files = WATCHED_FILES("jobs.cfg"),
        .on_event = on_event,
        .run = run_round,
        .is_paced = true, /* pruning may remove many backups */
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = MINUTE_USEC,
        .failure = "can't run the backup jobs",
};

void backup_scheduler_stop(Core *c)
{
        GuestBackupModuleState *state = guest_backup_module_state(c);
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        state->is_ending = true;
        if (state->scheduled_upid)
                (void) task_store_stop(c->tasks, state->scheduled_upid, &ignored); /* it may be ending anyway */
}
