/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/backup-plan.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/exclusion.h"
#include "modules/guest-backup/findings.h"
#include "modules/guest/domain/definitions.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

const ClusterFileType backup_jobs_file = { .name = "jobs.cfg", .lock = "file-jobs_cfg" };

void backup_plan_deinit(BackupPlan *s)
{
        backup_jobs_deinit(&s->jobs);
        scheduled_backups_deinit(&s->backups);
        strlist_deinit(&s->stray);
        json_object_put(TAKE(s->orphans));
}

static int64_t get_time(void)
{
        return (int64_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);
}

/* --- collecting the facts */

int job_backup_jobs_read(Job *j, BackupJobs *ret, StrList *stray, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r;

        if (pve_is_host(job_get_core(j)))
                return 0;
        TRY(job_read_file(j, &backup_jobs_file, &text, &len, err));
        r = backup_jobs_parse(text, len, ret, stray);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), "jobs.cfg", strerror(-r)) : 0;
}

int job_backup_plan_list_guests(Job *j, Inventory *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        char file[DEFINITION_PATH_SIZE];

        TRY(job_add_recorded_domains(j, ret, err));
        INVENTORY_EACH (g, ret)
                if (str_eq(g->node, c->node))
                        return 0;
        if (definitions_find(c, file))
                return error_set(err, -EIO,
                                 MSG(CANNOT_READ_DEFINITIONS, "can't read the guests' definitions, such as %s"), file);
        return 0;
}

static void parse_exclusion(const BackupJob *job, const char *name, const char *uuid, Exclusion *ret)
{
        AUTO(freep) char *slots = backup_job_list_excluded_disks(job, name, uuid);

        (void) exclusion_parse(slots, ret, NULL); /* the job's parser has checked them */
}

static json_object *list_wanted(const BackupJobs *jobs, const Inventory *guests, const char *storage)
{
        json_object *wanted = json_empty_object();

        VEC_EACH (job, jobs)
                INVENTORY_EACH (g, guests) {
                        AUTO(exclusion_deinit) Exclusion exclusion = { 0 };

                        if (!g->uuid || !g->name || !str_eq(job->storage, storage))
                                continue;
                        if (!backup_job_selects(job, g->name, g->uuid, g->node))
                                continue;
                        parse_exclusion(job, g->name, g->uuid, &exclusion);
                        JSON_SET(json_checked(json_ensure(wanted, g->uuid, json_empty_object)),
                                 J_STRING(job->id, exclusion.label));
                }
        return wanted;
}

/* Notes the backups of a guest that was deleted and made again. No job prunes them, and they pass for the new guest's.
 */
static void note_orphan(BackupPlan *next, const Inventory *guests, const char *storage, json_object *row,
                        const GuestBackupName *name)
{
        AUTO(freep) char *volid = xasprintf("%s:backup/%s", storage, json_get_string(row, "file"));

        if (json_get_bool(row, "protected", false) || inventory_find_named(guests, name->uuid))
                return;
        if (inventory_find_named(guests, name->guest))
                JSON_SET(next->orphans, J_STRING(name->guest, volid));
}

/* Returns {UUID: its whole backups, the newest first}, or NULL if this node can't list the storage. */
static json_object *list_newest(Job *j, BackupPlan *next, const Inventory *guests, const char *storage)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the next attempt of a backup reports the cause */
        AUTO_JSON *rows = NULL;

        if (job_backups_find(j, storage, JSON_OBJECT(J_VALUE("wanted", list_wanted(&next->jobs, guests, storage))),
                             &rows, &ignored) < 0)
                return NULL;
        json_object *newest = json_empty_object();
        JSON_EACH (row, rows) {
                GuestBackupName name;

                if (!guest_backup_name_parse(json_get_string(row, "file") ?: "", &name))
                        continue;
                if (!json_get(row, "whole"))
                        note_orphan(next, guests, storage, row, &name);
                else if (json_get_bool(row, "whole", false) && name.time <= get_time() + GUEST_BACKUP_CLOCK_SLACK_S)
                        json_array_append(json_ensure(newest, name.uuid, json_array), json_object_get(row));
        }
        return newest;
}

/* --- turning them into scheduled backups; these functions don't wait */

/* Takes over what the earlier plan knew. A change of the job may be the cure for a failure, so it ends the pause. */
static void remember(ScheduledBackup *d, const BackupJob *job, const BackupPlan *earlier)
{
        const BackupJob *old_job = backup_jobs_find(&earlier->jobs, job->id);
        const ScheduledBackup *old = scheduled_backups_find(&earlier->backups, d);

        if (!old)
                return;
        d->watched_since = old->watched_since;
        d->is_listed = old->is_listed;
        if (old_job &&
            json_object_equal(json_get(old_job->pairs, "exclude-disks"), json_get(job->pairs, "exclude-disks")))
                d->newest = old->newest;
        if (!str_eq(old->node, d->node))
                return;
        d->n_failures = old->n_failures;
        d->reason = xstrdup(old->reason);
        if (old_job && json_object_equal(old_job->pairs, job->pairs))
                d->not_before_usec = old->not_before_usec;
}

/*
 * Finds the job's newest backup of the guest that leaves out no more disks than the job does. A backup of 0.6.0 names
 * no job, and counts for all of them.
 */
static void find_newest(const BackupJob *job, ScheduledBackup *d, json_object *newest)
{
        AUTO(exclusion_deinit) Exclusion exclusion = { 0 };

        parse_exclusion(job, d->name, d->uuid, &exclusion);
        d->newest = 0;
        JSON_EACH (row, json_get(newest, d->uuid)) {
                GuestBackupName name = { 0 };

                (void) guest_backup_name_parse(json_get_string(row, "file"), &name);
                if (str_eq(json_get_string(row, "job") ?: job->id, job->id) &&
                    exclusion_covers(&exclusion, name.excluded)) {
                        scheduled_backup_note_backup(d, name.time, row);
                        return;
                }
        }
}

static void apply_listing(const Core *c, const BackupJob *job, ScheduledBackup *d, json_object *newest)
{
        const StorageConfig *s = config_find(c->config, d->storage);
        const Member *member = membership_find(c->members, d->node);
        const bool is_ours = str_eq(d->node, c->node), sees_its_backups = is_ours || (s && s->is_shared);

        if (newest && sees_its_backups) {
                d->is_listed = true;
                find_newest(job, d, newest);
        } else if (!is_ours && member && member->is_online) {
                /* That node makes backups that we can't see, and watches them itself. */
                d->is_listed = false;
                d->newest = 0;
                d->watched_since = get_time();
        }
}

static void add_scheduled(const Core *c, const BackupJob *job, const Inventory *guests, json_object *newest,
                          const BackupPlan *earlier, ScheduledBackups *backups)
{
        AUTO_JSON *seen = json_empty_object(); /* a guest may be defined on two nodes */

        INVENTORY_EACH (g, guests) {
                const bool is_new = g->uuid && g->name && !json_get(seen, g->uuid);
                ScheduledBackup scheduled;

                if (!is_new || !backup_job_selects(job, g->name, g->uuid, g->node))
                        continue;
                JSON_SET(seen, J_BOOLEAN(g->uuid, true));
                scheduled = (ScheduledBackup) { .job = xstrdup(job->id),
                                                .storage = xstrdup(job->storage),
                                                .uuid = xstrdup(g->uuid),
                                                .name = xstrdup(g->name),
                                                .node = xstrdup(g->node),
                                                .watched_since = get_time() };
                remember(&scheduled, job, earlier);
                apply_listing(c, job, &scheduled, newest);
                VEC_APPEND(backups, scheduled);
        }
}

void backup_plan_judge(BackupPlan *plan)
{
        VEC_EACH (scheduled, &plan->backups) {
                const BackupJob *job = backup_jobs_find(&plan->jobs, scheduled->job);

                scheduled_backup_judge(scheduled, &job->calendar, job->grace_s, get_time());
        }
}

int job_backup_plan_update(Job *j, BackupPlan *plan, struct storaged_error *err)
{
        AUTO_JSON *listings = json_empty_object(); /* the result of list_newest() for each storage */
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(backup_plan_deinit) BackupPlan next = { .orphans = json_empty_object() };

        TRY(job_backup_jobs_read(j, &next.jobs, &next.stray, err));
        plan->has_jobs = next.has_jobs = next.jobs.n > 0;
        if (next.has_jobs) {
                TRY(job_backup_plan_list_guests(j, &guests, err));
                TRY(job_findings_check_exclusions(j, &next.jobs, &guests, err));
        }
        VEC_EACH (job, &next.jobs)
                if (!job->error)
                        findings_compare_job(job_get_core(j), job, &guests);
        VEC_EACH (job, &next.jobs)
                if (!job->error && job->is_enabled && !json_object_object_get_ex(listings, job->storage, NULL))
                        json_set_or_null(listings, job->storage, list_newest(j, &next, &guests, job->storage));
        TRY(job_check_stop(j, err));
        VEC_EACH (job, &next.jobs)
                add_scheduled(job_get_core(j), job, &guests, json_get(listings, job->storage ?: ""), plan,
                              &next.backups);
        scheduled_backups_sort(&next.backups);
        backup_plan_judge(&next);
        backup_plan_deinit(plan);
        *plan = next;
        next = (BackupPlan) { 0 };
        return 0;
}

bool backup_plan_trusts_job(const BackupPlan *plan, const BackupJob *job)
{
        return plan->stray.n == 0 && job->doubts.n == 0;
}
