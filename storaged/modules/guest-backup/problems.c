/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/problems.h"

#include "base/message.h"
#include "cluster/membership.h"
#include "modules/guest-backup/module-state.h"

#define OVERDUE_ALARM "backup-overdue"
#define JOB_ALARM "backup-job"

static const char *explain(Problems *list, const Duty *d)
{
        const Member *member = membership_find(list->core->members, d->node);

        if (d->reason)
                return d->reason;
        if (member && !member->is_online)
                return problem_text(list, MSG(NODE_IS_OFFLINE, "node %s is offline"), d->node);
        return problem_text(list, MSG(NODE_HAS_NOT_FINISHED_BACKUP, "node %s has not finished it yet"), d->node);
}

static void report_overdue(Problems *list, const Duty *d)
{
        const Problem p = { "BACKUP_OVERDUE",
                            SEVERITY_WARNING,
                            .object = d->name,
                            .remedy = problem_text(
                                    list, MSG(SEE_BACKUP_STATUS, "see `pvesm backup-job check` on node %s"), d->node),
                            .since = (uint64_t) d->due_since,
                            .alarm = { OVERDUE_ALARM, .detail = d->job, .is_shared = true } };

        problem_add(list, &p, MSG(BACKUP_OF_GUEST_OVERDUE, "the backup of guest %s by the job '%s' is overdue: %s"),
                    d->name, d->job, explain(list, d));
}

static bool has_duty(const Survey *survey, const BackupJob *job, const char *guest)
{
        VEC_EACH (d, &survey->duties)
                if (str_eq(d->job, job->id) && (str_eq(d->name, guest) || str_eq(d->uuid, guest)))
                        return true;
        return false;
}

/* Reports an invalid job, and each guest that the job names in vain, as it does after the guest was renamed. */
static void check_job(Problems *list, const Survey *survey, const BackupJob *job)
{
        Problem p = { "BACKUP_JOB_BROKEN", SEVERITY_WARNING, .object = job->id,
                      .remedy = problem_text(list, MSG(CORRECT_BACKUP_JOB, "correct it with `pvesm backup-job set %s`"),
                                             job->id),
                      .alarm = { JOB_ALARM, .is_shared = true } };

        if (job->error) {
                problem_add(list, &p, MSG(BACKUP_JOB_INVALID, "the backup job '%s' is invalid, and does not run: %s"),
                            job->id, job->error);
                return;
        }
        VEC_EACH (guest, &job->guests) {
                p.alarm.detail = *guest;
                if (!has_duty(survey, job, *guest))
                        problem_add(list, &p,
                                    MSG(BACKUP_JOB_LACKS_GUEST, "the backup job '%s' finds no libvirt guest '%s'"),
                                    job->id, *guest);
        }
}

void problems_of_backups(Problems *list)
{
        GuestBackupModuleState *state = guest_backup_module_state(list->core);
        const Problem p = { "BACKUP_JOB_BROKEN", SEVERITY_WARNING, .alarm = { JOB_ALARM, .is_of_node = true } };

        if (!state->has_surveyed || state->survey_error) {
                problem_undecided(list, OVERDUE_ALARM, NULL);
                problem_undecided(list, JOB_ALARM, NULL);
        }
        if (state->survey_error && state->survey.has_jobs)
                problem_add(list, &p, MSG(CANNOT_RUN_BACKUP_JOBS, "this node can't run the backup jobs: %s"),
                            state->survey_error);
        survey_judge(&state->survey);
        VEC_EACH (duty, &state->survey.duties)
                if (duty->state == DUTY_OVERDUE)
                        report_overdue(list, duty);
        VEC_EACH (job, &state->survey.jobs)
                if (job->is_enabled)
                        check_job(list, &state->survey, job);
}
