/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes of backup jobs, which have Proxmox VE's paths and parameters. */
#include "access/access.h"
#include "api/routes/volume-api.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/problem/cluster-problems.h"
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/findings.h"
#include "modules/guest-backup/job-state.h"
#include "modules/guest-backup/module-state.h"
#include "modules/guest-backup/scheduler.h"
#include "modules/guest-domain/stranded.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ITERATIONS_DEFAULT 10
#define PLAN_WAIT_USEC (3 * USEC_PER_SEC)

static int64_t get_time(void)
{
        return (int64_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);
}

/* --- showing jobs and their guests */

static bool shows_job(const Request *r, json_object *job)
{
        return !json_get(job, "storage") || storage_is_visible(r, json_get_string(job, "storage"));
}

/* Waits briefly until the plan has followed a change of the jobs, so that the next command shows the result. */
static int await_plan(Job *j, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + PLAN_WAIT_USEC;

        while (background_task_is_running(job_get_core(j), &backup_scheduler_background_task) && now_usec() < end_usec)
                TRY(job_sleep(j, 20 * USEC_PER_MSEC, err));
        return 0;
}

/* The warnings name guests and volumes, so they are only for a user who may back up all guests. */
static void add_warnings(const Request *r, const char *id, json_object *row)
{
        const BackupPlan *plan = &guest_backup_module_state(r->core)->plan;
        const BackupJob *job = backup_jobs_find(&plan->jobs, id);

        if (!job || access_require(r->core, r->user, PRIV_VM_BACKUP, "/vms", NULL, NULL) < 0)
                return;
        VEC_EACH (text, &job->doubts)
                json_array_append(json_ensure(row, "warnings", json_array), json_string(*text));
        if (plan->stray.n > 0)
                json_array_append(json_ensure(row, "warnings", json_array), json_string(plan->stray.items[0]));
}

/* The routes that use this require Sys.Audit, which shows these problems in GET /cluster/problems, too. */
static int read_problems(Job *j, const Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *all = NULL;

        TRY(job_problems_of_cluster(j, &all, err));
        *ret = json_checked(visible_problems(r, all, true));
        return 0;
}

static int list_jobs(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(backup_jobs_deinit) BackupJobs jobs = { 0 };
        AUTO_JSON *problems = NULL;

        TRY(job_backup_jobs_read(j, &jobs, NULL, err));
        TRY(await_plan(j, err));
        TRY(read_problems(j, r, &problems, err));
        *ret = json_array();
        VEC_EACH (job, &jobs) {
                json_object *row = backup_job_to_json(job, get_time());

                json_array_append(*ret, row);
                backup_job_add_state(row, problems);
                if (!job->error)
                        add_warnings(r, job->id, row);
        }
        rows_keep(r, *ret, shows_job);
        return 0;
}

static int show_job(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *jobs = NULL;

        TRY(list_jobs(j, r, &jobs, err));
        *ret = json_object_get(json_find_row(jobs, "id", request_get(r, "id")));
        return *ret ? 0 : backup_job_fail_missing(request_get(r, "id"), err);
}

static bool shows_scheduled(const Request *r, json_object *scheduled)
{
        return shows_job(r, scheduled) && guest_is_visible(r, json_get_string(scheduled, "guest"), scheduled);
}

static int list_scheduled(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        BackupPlan *plan = &guest_backup_module_state(r->core)->plan;
        AUTO_JSON *problems = NULL;

        TRY(await_plan(j, err));
        TRY(read_problems(j, r, &problems, err));
        backup_plan_judge(plan);
        *ret = json_array();
        VEC_EACH (scheduled, &plan->backups)
                json_array_append(*ret, scheduled_backup_to_json(scheduled));
        JSON_EACH (scheduled, *ret)
                scheduled_backup_add_state(scheduled, problems, r->core->node);
        rows_keep(r, *ret, shows_scheduled);
        return 0;
}

static bool is_in_a_job(const BackupJobs *jobs, const Guest *g)
{
        VEC_EACH (job, jobs)
                if (backup_job_selects(job, g->name, g->uuid, g->node))
                        return true;
        return false;
}

static bool shows_guest(const Request *r, json_object *guest)
{
        return guest_is_visible(r, json_get_string(guest, "name"), guest);
}

/* Several nodes may define a guest, such as after a failover. */
static void add_guest_once(Job *j, json_object *rows, const Guest *g)
{
        json_object *known = json_find_row(rows, "uuid", g->uuid);
        AUTO(freep) char *home = known ? job_find_home_node(j, g->uuid) : NULL;

        if (known)
                JSON_SET(known, J_STRING("node", home));
        else
                json_array_append(rows, JSON_OBJECT(J_STRING("vmid", g->name), J_STRING("name", g->name),
                                                    J_STRING("type", "qemu"), J_STRING("uuid", g->uuid),
                                                    J_STRING("node", g->node)));
}

static int list_guests_without_job(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(backup_jobs_deinit) BackupJobs jobs = { 0 };
        AUTO(inventory_deinit) Inventory guests = { 0 };

        TRY(job_backup_jobs_read(j, &jobs, NULL, err));
        if (!pve_is_host(r->core))
                TRY(job_backup_plan_list_guests(j, &guests, err));
        *ret = json_array();
        INVENTORY_EACH (g, &guests)
                if (g->name && g->uuid && !is_in_a_job(&jobs, g))
                        add_guest_once(j, *ret, g);
        rows_keep(r, *ret, shows_guest);
        return 0;
}

static void analyze_schedule(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int64_t time = params_get_int(&r->params, "starttime", get_time());
        json_object *rows;
        Calendar calendar;

        if (calendar_parse(request_get(r, "schedule"), &calendar, &err) < 0) {
                request_fail(r, err.code, &err);
                return;
        }
        rows = json_array();
        for (int64_t n = params_get_int(&r->params, "iterations", ITERATIONS_DEFAULT); n > 0; n--) {
                const time_t next = (time_t) (time = calendar_next(&calendar, time));
                char utc[64] = "";
                struct tm tm;

                if (time == CALENDAR_NEVER || !gmtime_r(&next, &tm))
                        break;
                (void) strftime(utc, sizeof(utc), "%a %b %e %H:%M:%S %Y", &tm);
                json_array_append(rows, JSON_OBJECT(J_INT("timestamp", time), J_STRING("utc", utc)));
        }
        request_reply_take(r, rows);
}

/* --- changing jobs */

static int collect_pairs(const Request *r, json_object *pairs, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList deleted = STRLIST_INIT;

        alloc_check(strlist_split(&deleted, request_get(r, "delete") ?: "", ", ") >= 0);
        VEC_EACH (key, &deleted) {
                if (request_get(r, *key))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(CANNOT_BOTH_SET_DELETE, "can't both set and delete '%s'"), *key);
                json_set_or_null(pairs, *key, NULL);
        }
        for (const ParamSpec *spec = r->route->params; spec && spec->name; spec++) {
                const char *value = request_get(r, spec->name);

                if (!value || str_eq(spec->name, "id") || str_eq(spec->name, "delete"))
                        continue;
                if (spec->type == PARAM_BOOLEAN)
                        value = params_get_bool(&r->params, spec->name, false) ? "1" : "0";
                JSON_SET(pairs, J_STRING(spec->name, value));
        }
        /* A job without this key is from 0.6.0, whose manual promises files that stand alone. */
        if (r->route->op == BACKUP_JOB_ADD && !json_get(pairs, "chain"))
                JSON_SET(pairs, J_INT("chain", CHAIN_LENGTH_OF_NEW_JOB));
        /* As in Proxmox VE, each way to select guests replaces the other. */
        if (json_get(pairs, "vmid") && !json_get(pairs, "all"))
                json_set_or_null(pairs, "all", NULL);
        if (json_get(pairs, "vmid") && !json_get(pairs, "exclude"))
                json_set_or_null(pairs, "exclude", NULL);
        if (str_eq(json_get_string(pairs, "all"), "1") && !json_get(pairs, "vmid"))
                json_set_or_null(pairs, "vmid", NULL);
        return 0;
}

/* Checks the job as it would be stored. It copies guests to its storage, and removes backups there. */
static int check_edited(const Request *r, const StrBuf *text, struct storaged_error *err)
{
        AUTO(backup_jobs_deinit) BackupJobs jobs = { 0 };
        const char *node = request_get(r, "node");
        const BackupJob *job;

        if (backup_jobs_parse(text->data, text->len, &jobs, NULL) < 0)
                return error_oom(err);
        job = backup_jobs_find(&jobs, request_get(r, "id"));
        TRY(access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", job->storage, err));
        if (node && !str_eq(node, r->core->node) && !membership_find(r->core->members, node))
                return error_set_param(err, -EINVAL, "node",
                                       PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node),
                                       node);
        return job->is_enabled ? backup_check_storage(r->core, job->storage, err) : 0;
}

static int edit_text(Job *j, const char *text, size_t len, void *request, StrBuf *to, struct storaged_error *err)
{
        const Request *r = request;
        AUTO_JSON *pairs = json_empty_object();
        const BackupJobEdit edit = { (enum backup_job_op) r->route->op, request_get(r, "id"), pairs };

        (void) j;
        TRY(collect_pairs(r, pairs, err));
        TRY(backup_jobs_edit(&edit, text, len, to, err));
        return edit.op == BACKUP_JOB_REMOVE ? 0 : check_edited(r, to, err);
}

static int edit_job(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        if (pve_is_host(r->core))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(PVE_RUNS_BACKUP_JOBS,
                                     "this node runs Proxmox VE: manage the backup jobs with its own tools"));
        TRY(job_edit_file(j, &backup_jobs_file, edit_text, r, err));
        if (r->route->op != BACKUP_JOB_SET || request_get(r, "exclude-disks"))
                TRY(job_findings_renew_exclusions(j, request_get(r, "id"), err));
        background_task_begin(r->core, &backup_scheduler_background_task);
        return 0;
}

static int permit_all_guests(const Request *r, struct storaged_error *err)
{
        return access_require(r->core, r->user, PRIV_VM_BACKUP, "/vms", NULL, err);
}

#define SCHEDULE_TEXT "When to back up, as a calendar event such as '02:00' or 'mon..fri 22:30'."

/* clang-format off */
#define JOB_PARAMS(required) \
        { .name = "schedule", .flags = (required), .max_length = 128, .description = SCHEDULE_TEXT }, \
        { .name = "storage", .flags = (required), .complete = "storage", \
          .description = "The storage for the backups." }, \
        { .name = "all", .type = PARAM_BOOLEAN, .description = "Back up all libvirt guests, also future ones." }, \
        { .name = "vmid", .flags = PARAM_LIST, .description = "Back up these guests, given by name or UUID." }, \
        { .name = "exclude", .flags = PARAM_LIST, .description = "With all: the guests to leave out." }, \
        { .name = "exclude-disks", .flags = PARAM_LIST, .description = "Disks to leave out, such as web:vdb." }, \
        { .name = "node", .max_length = 63, .complete = "node", \
          .description = "Only the guests that are on this node." }, \
        { .name = "prune-backups", \
          .description = "What to keep, such as keep-daily=7,keep-weekly=4; default: the storage's rule." }, \
        { .name = "chain", .type = PARAM_INTEGER, .min = 1, .max = MANIFEST_LAYERS_MAX, \
          .description = CHAIN_TEXT " A new job gets 30." }, \
        { .name = "compare-every", .type = PARAM_INTEGER, .min = 1, .max = COMPARE_EVERY_MAX, \
          .description = COMPARE_EVERY_TEXT }, \
        { .name = "compress", .type = PARAM_BOOLEAN, .description = COMPRESS_TEXT }, \
        BWLIMIT_PARAM, \
        { .name = "overdue-after", .type = PARAM_INTEGER, .min = 0, .max = 525600, \
          .description = "Minutes that a backup may be late before an alarm is raised; default: 360." }, \
        { .name = "enabled", .type = PARAM_BOOLEAN, .description = "Whether the job runs; default: 1." }, \
        { .name = "comment", .max_length = 512, .description = "Free text." }
/* clang-format on */

static const ParamSpec add_params[] = {
        { .name = "id",
          .type = PARAM_NAME,
          .flags = PARAM_REQUIRED,
          .max_length = 50,
          .description = "The job's name." },
        JOB_PARAMS(PARAM_REQUIRED),
        { 0 },
};

static const ParamSpec set_params[] = {
        JOB_PARAMS(0),
        { .name = "delete", .flags = PARAM_LIST, .description = "Properties to remove." },
        { 0 },
};

static const ParamSpec analyze_params[] = {
        { .name = "schedule", .flags = PARAM_REQUIRED, .max_length = 128, .description = SCHEDULE_TEXT },
        { .name = "starttime",
          .type = PARAM_INTEGER,
          .min = 0,
          .max = INT64_C(1) << 40,
          .description = "Seconds since 1970 after which to look; default: now." },
        { .name = "iterations",
          .type = PARAM_INTEGER,
          .min = 1,
          .max = 100,
          .description = "How many times; default: 10." },
        { 0 },
};

#define AUDIT .permission = PERMIT("/", PRIV_SYS_AUDIT)
#define MODIFY                                                            \
        .permission = PERMIT_AND("/", PRIV_SYS_MODIFY, permit_all_guests, \
                                 "VM.Backup on /vms, Datastore.Allocate on its storage")
#define PATH "/cluster/backup"

const Route backup_job_routes[] = {
        { "GET", PATH, AUDIT, .description = "The backup jobs for libvirt guests.",
          .job = { "list", "backup-jobs", list_jobs } },
        { "POST", PATH, add_params, .op = BACKUP_JOB_ADD, MODIFY, .description = "Adds a backup job.",
          .job = { "add", "{id}", edit_job } },
        { "GET", PATH "/{id}", AUDIT, .description = "One backup job.", .job = { "show", "{id}", show_job } },
        { "PUT", PATH "/{id}", set_params, .op = BACKUP_JOB_SET, MODIFY, .description = "Changes a backup job.",
          .job = { "set", "{id}", edit_job } },
        { "DELETE", PATH "/{id}", .op = BACKUP_JOB_REMOVE, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Removes a backup job. Its backups stay.", .job = { "remove", "{id}", edit_job } },
        { "GET", "/cluster/backup-info/guests", AUDIT,
          .description = "Whether the backup of each job's guests is due, as this node saw it in the last minute.",
          .job = { "list", "scheduled-backups", list_scheduled } },
        { "GET", "/cluster/backup-info/not-backed-up", .flags = ROUTE_ANY_PROPERTY, .permission = PERMIT_FILTERED,
          .description = "The libvirt guests that no enabled backup job selects.",
          .job = { "list", "not-backed-up", list_guests_without_job } },
        { "GET", "/cluster/jobs/schedule-analyze", analyze_params, .permission = PERMIT_USER,
          .description = "The next times of a schedule.", .handler = analyze_schedule },
        { 0 },
};
