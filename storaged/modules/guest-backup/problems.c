/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/problems.h"

#include "base/message.h"
#include "cluster/membership.h"
#include "modules/guest-backup/module-state.h"

#define OVERDUE_ALARM "backup-overdue"
#define JOB_ALARM "backup-job"
#define BYPASS_ALARM "backup-bypassed"
#define JOB_PROBLEMS_MAX 100

static const char *explain(Problems *list, const ScheduledBackup *d)
{
        const Member *member = membership_find(list->core->members, d->node);

        if (d->reason)
                return d->reason;
        if (member && !member->is_online)
                return problem_text(list, MSG(NODE_IS_OFFLINE, "node %s is offline"), d->node);
        return problem_text(list, MSG(NODE_HAS_NOT_FINISHED_BACKUP, "node %s has not finished it yet"), d->node);
}

static void report_overdue(Problems *list, const ScheduledBackup *d)
{
        const Problem p = { "BACKUP_OVERDUE",
                            SEVERITY_WARNING,
                            .guest = d->name,
                            .job = d->job,
                            .remedy = problem_text(
                                    list, MSG(SEE_BACKUP_STATUS, "see `pvesm backup-job check` on node %s"), d->node),
                            .since = (uint64_t) d->due_since,
                            .alarm = { OVERDUE_ALARM, .detail = d->job, .is_shared = true } };

        problem_add(list, &p, MSG(BACKUP_OF_GUEST_OVERDUE, "the backup of guest %s by the job '%s' is overdue: %s"),
                    d->name, d->job, explain(list, d));
}

/* Reports an invalid job, and what else it says and does not do. Returns the number of problems. */
static size_t check_job(Problems *list, const BackupJob *job)
{
        Problem p = { "BACKUP_JOB_BROKEN", SEVERITY_WARNING, .job = job->id,
                      .remedy = problem_text(list, MSG(CORRECT_BACKUP_JOB, "correct it with `pvesm backup-job set %s`"),
                                             job->id),
                      .alarm = { JOB_ALARM, .is_shared = true } };
        AUTO(freep) char *doubts = strlist_join(&job->doubts, "; ");

        if (job->error)
                problem_add(list, &p, MSG(BACKUP_JOB_INVALID, "the backup job '%s' is invalid, and does not run: %s"),
                            job->id, job->error);
        else if (job->doubts.n > 0)
                problem_add(list, &p,
                            MSG(BACKUP_JOB_IN_DOUBT,
                                "the backup job '%s' does not do all that it says, and so prunes nothing: %s"),
                            job->id, doubts);
        return job->error || job->doubts.n > 0;
}

static void check_jobs(Problems *list, const BackupPlan *plan)
{
        const Problem p = { "BACKUP_JOB_BROKEN", SEVERITY_WARNING, .object = "jobs.cfg",
                            .remedy = MSG(CORRECT_JOBS_FILE, "correct /etc/pve/jobs.cfg"),
                            .alarm = { JOB_ALARM, .is_shared = true } };
        AUTO(freep) char *stray = strlist_join(&plan->stray, "; ");
        size_t n = 0;

        if (plan->stray.n > 0)
                problem_add(list, &p,
                            MSG(JOBS_FILE_HAS_STRAY_LINES,
                                "jobs.cfg has lines that belong to no job, and so no job prunes: %s"),
                            stray);
        VEC_EACH (job, &plan->jobs) {
                if (n == JOB_PROBLEMS_MAX) {
                        problem_add(list,
                                    &(Problem) { p.code, p.severity, .object = p.object,
                                                 .remedy = "see `pvesm backup-job list`" },
                                    MSG(MORE_JOBS_NOT_CHECKED, "only the first %zu broken backup jobs are shown"), n);
                        return;
                }
                if (job->is_enabled)
                        n += check_job(list, job);
        }
}

static void report_secrets(Problems *list, const ScheduledBackup *d)
{
        const Problem p = { "BACKUP_NEEDS_SECRET", SEVERITY_WARNING, .guest = d->name, .job = d->job,
                            .remedy =
                                    MSG(KEEP_SECRET_ELSEWHERE, "keep its value in a safe place outside the cluster") };

        problem_add(list, &p,
                    MSG(BACKUP_LACKS_SECRET,
                        "the backups of guest %s by the job '%s' can't be restored without libvirt's secret %s"),
                    d->name, d->job, d->secrets);
}

/* The next backup compares again, so the problem lasts for as long as such writes go on. */
static void report_bypass(Problems *list, const ScheduledBackup *d)
{
        const Problem p = {
                "BACKUP_BYPASSED",
                SEVERITY_WARNING,
                .guest = d->name,
                .job = d->job,
                .remedy = problem_text(
                        list,
                        MSG(STOP_BYPASS_OR_COMPARE,
                            "stop whatever writes there, or run `pvesm backup-job set %s --compare-every 1`"),
                        d->job),
                .alarm = { BYPASS_ALARM, .detail = d->job, .is_shared = true, .is_immediate = true }
        };

        problem_add(list, &p,
                    MSG(DISK_CHANGED_BEHIND_QEMU, "disk %s of guest %s was changed without its QEMU, so its backups "
                                                  "since the last full read may lack data"),
                    d->bypassed_disk, d->name);
}

static void report_orphans(Problems *list, json_object *orphans)
{
        json_object_object_foreach (orphans, name, volid) {
                const Problem p = { "BACKUP_OF_EARLIER_GUEST", SEVERITY_WARNING, .guest = name,
                                    .remedy = MSG(FREE_OR_PROTECT_BACKUPS,
                                                  "free them, or protect the newest one to keep them") };

                problem_add(
                        list, &p,
                        MSG(BACKUPS_OF_EARLIER_GUEST, "no job prunes the backups of an earlier guest %s, such as '%s'"),
                        name, json_object_get_string(volid));
        }
}

void problems_of_backups(Problems *list)
{
        GuestBackupModuleState *state = guest_backup_module_state(list->core);
        const Problem p = { "BACKUP_JOB_BROKEN", SEVERITY_WARNING, .alarm = { JOB_ALARM, .is_of_node = true } };

        if (!state->has_plan || state->plan_error) {
                problem_undecided(list, OVERDUE_ALARM, NULL);
                problem_undecided(list, JOB_ALARM, NULL);
                problem_undecided(list, BYPASS_ALARM, NULL);
        }
        if (state->plan_error && state->plan.has_jobs)
                problem_add(list, &p, MSG(CANNOT_RUN_BACKUP_JOBS, "this node can't run the backup jobs: %s"),
                            state->plan_error);
        backup_plan_judge(&state->plan);
        VEC_EACH (scheduled, &state->plan.backups) {
                if (scheduled->state == SCHEDULED_OVERDUE)
                        report_overdue(list, scheduled);
                if (scheduled->bypassed_disk)
                        report_bypass(list, scheduled);
                if (scheduled->secrets)
                        report_secrets(list, scheduled);
        }
        check_jobs(list, &state->plan);
        if (state->plan.orphans)
                report_orphans(list, state->plan.orphans);
}
