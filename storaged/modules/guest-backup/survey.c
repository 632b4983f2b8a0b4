/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/survey.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/volume/volume.h"
#include "modules/guest-backup/exclusion.h"
#include "modules/guest/domain/definitions.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

const ClusterFileType backup_jobs_file = { .name = "jobs.cfg", .lock = "file-jobs_cfg" };

void survey_deinit(Survey *s)
{
        backup_jobs_deinit(&s->jobs);
        duties_deinit(&s->duties);
}

static int64_t get_time(void)
{
        return (int64_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);
}

/* --- collecting the facts */

int job_backup_jobs_read(Job *j, BackupJobs *ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r;

        if (pve_is_host(job_get_core(j)))
                return 0;
        TRY(job_read_file(j, &backup_jobs_file, &text, &len, err));
        r = backup_jobs_parse(text, len, ret);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), "jobs.cfg", strerror(-r)) : 0;
}

int job_survey_list_guests(Job *j, Inventory *ret, struct storaged_error *err)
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

/*
 * Returns {UUID: {the label of the excluded disks: the time of the newest good backup}}, or NULL if this node can't
 * list the storage.
 */
static json_object *list_newest(Job *j, const char *storage)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the next attempt of a backup reports the cause */
        json_object *contents = json_array(), *newest;
        AUTO_JSON *rows = NULL;

        json_array_append(contents, json_string("backup"));
        if (job_volume_by_id(j, (VolumeCall) { VOLUME_LIST }, storage, JSON_OBJECT(J_VALUE("contents", contents)),
                             &rows, &ignored) < 0)
                return NULL;
        newest = json_empty_object();
        JSON_EACH (row, rows) {
                GuestBackupName name;
                json_object *times;

                if (!str_eq(json_get_string(row, "format"), GUEST_BACKUP_FORMAT) ||
                    !guest_backup_name_parse(json_get_string(row, "volid") ?: "", &name))
                        continue;
                if (name.time > get_time() + GUEST_BACKUP_CLOCK_SLACK_S)
                        continue;
                times = json_checked(json_ensure(newest, name.uuid, json_object_new_object));
                if (name.time > json_get_int(times, name.excluded, 0))
                        JSON_SET(times, J_INT(name.excluded, name.time));
        }
        return newest;
}

/* --- turning them into duties; these functions don't wait */

/* Takes over what the earlier survey knew. A change of the job may be the cure for a failure, so it ends the pause. */
static void remember(Duty *d, const BackupJob *job, const Survey *earlier)
{
        const BackupJob *old_job = backup_jobs_find(&earlier->jobs, job->id);
        const Duty *old = duties_find(&earlier->duties, d);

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

/* Returns the time of the guest's newest backup that leaves out no more disks than the job does, or 0. */
static int64_t find_newest(const BackupJob *job, const Duty *d, json_object *newest)
{
        AUTO(freep) char *slots = backup_job_list_excluded_disks(job, d->name, d->uuid);
        AUTO(exclusion_deinit) Exclusion exclusion = { 0 };
        json_object *times = json_get(newest, d->uuid);
        int64_t found = 0;

        if (!times || exclusion_parse(slots, &exclusion, NULL) < 0)
                return 0;
        json_object_object_foreach (times, label, time)
                if (json_object_get_int64(time) > found && exclusion_covers(&exclusion, label))
                        found = json_object_get_int64(time);
        return found;
}

static void apply_listing(const Core *c, const BackupJob *job, Duty *d, json_object *newest)
{
        const StorageConfig *s = config_find(c->config, d->storage);
        const Member *member = membership_find(c->members, d->node);
        const bool is_ours = str_eq(d->node, c->node), sees_its_backups = is_ours || (s && s->is_shared);

        if (newest && sees_its_backups) {
                d->is_listed = true;
                d->newest = find_newest(job, d, newest);
        } else if (!is_ours && member && member->is_online) {
                /* That node makes backups that we can't see, and watches them itself. */
                d->is_listed = false;
                d->newest = 0;
                d->watched_since = get_time();
        }
}

static void add_duties(const Core *c, const BackupJob *job, const Inventory *guests, json_object *newest,
                       const Survey *earlier, Duties *duties)
{
        AUTO_JSON *seen = json_empty_object(); /* a guest may be defined on two nodes */

        INVENTORY_EACH (g, guests) {
                const bool is_new = g->uuid && g->name && !json_get(seen, g->uuid);
                Duty duty;

                if (!is_new || !backup_job_selects(job, g->name, g->uuid, g->node))
                        continue;
                JSON_SET(seen, J_BOOLEAN(g->uuid, true));
                duty = (Duty) { .job = xstrdup(job->id),
                                .storage = xstrdup(job->storage),
                                .uuid = xstrdup(g->uuid),
                                .name = xstrdup(g->name),
                                .node = xstrdup(g->node),
                                .watched_since = get_time() };
                remember(&duty, job, earlier);
                apply_listing(c, job, &duty, newest);
                VEC_APPEND(duties, duty);
        }
}

void survey_judge(Survey *survey)
{
        VEC_EACH (duty, &survey->duties) {
                const BackupJob *job = backup_jobs_find(&survey->jobs, duty->job);

                duty_judge(duty, &job->calendar, job->grace_s, get_time());
        }
}

int job_survey_update(Job *j, Survey *survey, struct storaged_error *err)
{
        AUTO_JSON *listings = json_empty_object(); /* the result of list_newest() for each storage */
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(survey_deinit) Survey next = { 0 };

        TRY(job_backup_jobs_read(j, &next.jobs, err));
        survey->has_jobs = next.has_jobs = next.jobs.n > 0;
        if (next.has_jobs)
                TRY(job_survey_list_guests(j, &guests, err));
        VEC_EACH (job, &next.jobs)
                if (!job->error && job->is_enabled && !json_object_object_get_ex(listings, job->storage, NULL))
                        alloc_check(json_add(listings, job->storage, list_newest(j, job->storage)) >= 0);
        TRY(job_check_stop(j, err));
        VEC_EACH (job, &next.jobs)
                add_duties(job_get_core(j), job, &guests, json_get(listings, job->storage ?: ""), survey, &next.duties);
        duties_sort(&next.duties);
        survey_judge(&next);
        survey_deinit(survey);
        *survey = next;
        next = (Survey) { 0 };
        return 0;
}
