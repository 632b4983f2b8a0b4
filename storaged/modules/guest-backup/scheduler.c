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
#include "modules/guest-backup/exclusion.h"
#include "modules/guest-backup/module-state.h"
#include "modules/migration/migration.h"

#define MINUTE_USEC (60 * USEC_PER_SEC)
#define DELAY_USEC (200 * USEC_PER_MSEC)

/* --- one scheduled backup, which is a task of its own */

/* It has copies of everything, because the survey is replaced while it runs. */
typedef struct Attempt {
        Core *core;
        Duty duty; /* only its identity */
        char *excluded, *retention;
        int64_t bwlimit;
        struct storaged_error result;
} Attempt;

static int prune(Job *j, const Attempt *a, struct storaged_error *err)
{
        const StorageConfig *s = config_find(a->core->config, a->duty.storage);
        AUTO(exclusion_deinit) Exclusion exclusion = { 0 };
        const PruneCall call = { .storage = a->duty.storage,
                                 .rule = a->retention,
                                 .uuid = a->duty.uuid,
                                 .excluded = exclusion.label,
                                 .is_part = true };
        const bool has_rule = a->retention || (s && storage_config_get(s, "prune-backups"));

        TRY(exclusion_parse(a->excluded, &exclusion, err));
        return has_rule ? job_prune(j, &call, err) : 0;
}

static int run_attempt(Job *j, void *attempt, json_object **ret, struct storaged_error *err)
{
        Attempt *a = attempt;
        const BackupSpec spec = { .guest = a->duty.uuid,
                                  .storage = a->duty.storage,
                                  .user = ROOT_USER,
                                  .excluded = a->excluded,
                                  .bwlimit = a->bwlimit,
                                  .is_scheduled = true };

        str_assign(&guest_backup_module_state(a->core)->scheduled_upid, job_get_upid(j));
        job_log(j, "the job '%s' backs up this guest", a->duty.job);
        TRY(job_guest_backup(j, &spec, ret, err));
        return prune(j, a, err);
}

static int run_and_note(Job *j, void *attempt, json_object **ret, struct storaged_error *err)
{
        Attempt *a = attempt;
        int r = run_attempt(j, a, ret, err);

        /* If only the pruning has failed, the backup exists, and the task alone reports the failure. */
        if (r >= 0 || *ret)
                a->result.code = 0;
        else
                (void) error_set(&a->result, r, "%s", err->text);
        return r;
}

/* Runs when the attempt's job has ended, or could not begin. */
static void end_attempt(void *attempt)
{
        Attempt *a = attempt;
        GuestBackupModuleState *state = guest_backup_module_state(a->core);
        Duty *duty = duties_find(&state->survey.duties, &a->duty);

        if (duty)
                duty_note_attempt(duty, a->result.code, a->result.text, now_usec());
        state->has_scheduled_backup = false;
        free(TAKE(state->scheduled_upid));
        background_task_schedule(a->core, &backup_scheduler_background_task, 0);
        duty_deinit(&a->duty);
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

static void begin_attempt(Core *c, const Duty *d)
{
        GuestBackupModuleState *state = guest_backup_module_state(c);
        const BackupJob *job = backup_jobs_find(&state->survey.jobs, d->job);
        Attempt *a = xcalloc(1, sizeof(*a));

        *a = (Attempt) { .core = c,
                         .duty = { xstrdup(d->job), xstrdup(d->storage), xstrdup(d->uuid), xstrdup(d->name) },
                         .excluded = backup_job_list_excluded_disks(job, d->name, d->uuid),
                         .retention = xstrdup(job->retention),
                         .bwlimit = job->bwlimit,
                         .result = STORAGED_ERROR_INIT };
        (void) error_set(&a->result, -EAGAIN, MSG(BACKUP_TASK_NOT_BEGUN, "its task could not begin"));
        state->has_scheduled_backup = true;
        job_begin(c,
                  &(JobSpec) { .name = "qmbackup",
                               .id = a->duty.name,
                               .storage = a->duty.storage,
                               .has_task = true,
                               .run = run_and_note,
                               .data = a,
                               .free_data = end_attempt },
                  on_begun, NULL);
}

/* --- choosing the next guest */

/* Returns when the duty may be attempted, on the monotonic clock, or UINT64_MAX if it is not for this node now. */
static uint64_t get_earliest_attempt(Core *c, const Duty *d)
{
        if (d->due_since == CALENDAR_NEVER || !str_eq(d->node, c->node) ||
            migration_get_role(c, d->name) != MIGRATION_NONE)
                return UINT64_MAX;
        return MAX(d->not_before_usec, backup_get_postponement(c, d->name, d->uuid));
}

/* A guest that has failed less often goes first, so that a slow failure can't starve the others. */
static bool is_more_urgent(const Duty *a, const Duty *b)
{
        return a->n_failures != b->n_failures ? a->n_failures < b->n_failures : a->due_since < b->due_since;
}

static void begin_next(Core *c)
{
        const uint64_t now = now_usec();
        const Duty *next = NULL;

        VEC_EACH (duty, &guest_backup_module_state(c)->survey.duties) {
                const uint64_t earliest = get_earliest_attempt(c, duty);

                if (earliest > now && earliest != UINT64_MAX)
                        background_task_schedule(c, &backup_scheduler_background_task, earliest - now);
                if (earliest <= now && (!next || is_more_urgent(duty, next)))
                        next = duty;
        }
        if (next)
                begin_attempt(c, next);
}

static int run_round(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        GuestBackupModuleState *state = guest_backup_module_state(c);
        /* A backup that ends during the survey may be missing in it. Its end causes another round. */
        const bool was_idle = !state->has_scheduled_backup;
        int r = job_survey_update(j, &state->survey, err);

        (void) data;
        str_assign(&state->survey_error, r < 0 ? err->text : NULL);
        state->has_surveyed = true;
        TRY(r);
        if (!state->survey.has_jobs)
                return 0;
        background_task_schedule(c, &backup_scheduler_background_task,
                                 MINUTE_USEC - clock_usec(CLOCK_REALTIME) % MINUTE_USEC + DELAY_USEC);
        if (was_idle && !state->is_ending)
                begin_next(c);
        return 0;
}

static bool is_about_jobs(const Core *c, const BackgroundEvent *e)
{
        if (e->trigger == WAKE_ON_READY || e->trigger == WAKE_ON_FILE)
                return true;
        VEC_EACH (job, &guest_backup_module_state(c)->survey.jobs)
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
