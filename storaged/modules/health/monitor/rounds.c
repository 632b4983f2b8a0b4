/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Polls the storages, because a disk that fills up sends no event. Each pass, called a round, refreshes every storage's
 * status, requests the inspections that are due, and evaluates the alarms. The first round comes one interval after the
 * daemon's start, unless somebody asks for it earlier, so that it does not delay the guests that start after a boot.
 *
 * Between two rounds, a change leads to a recheck, which only evaluates the alarms. It runs in the same background
 * task, so that no notification is sent twice.
 *
 * An inspection makes the expensive queries: it runs a storage's health checks, and counts its volumes. It queries one
 * storage at a time, so that a thousand storages need only one worker process. It runs as a separate background task,
 * so that a slow storage delays no alarm about the others. Only active storages are inspected, and no storage is
 * activated for an inspection. An inspection occupies the storage's worker, so a round postpones it while that is busy.
 */
#include "modules/health/monitor/rounds.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/timer.h"
#include "base/try.h"
#include "core/config/foreign.h"
#include "core/job/background-task.h"
#include "core/storage/storage.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/alarms.h"
#include "modules/health/monitor/delivery.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/group-problems.h"
#include "modules/health/monitor/namesakes.h"
#include "modules/health/monitor/notify-file.h"
#include "modules/health/monitor/problems.h"
#include "modules/health/monitor/reason.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/san/lun/lun-watch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* How long a periodic check waits for the storages' answers. This is longer than the timeout of a status call. */
#define PATIENCE_USEC (4 * USEC_PER_SEC)
#define SCRAPED_FOR_USEC (600 * USEC_PER_SEC)
#define DELAY_USEC (200 * USEC_PER_MSEC)
#define RECHECK_USEC (800 * USEC_PER_MSEC) /* limits the cost of a long series of changes */
#define FULL_POLL_USEC (2 * USEC_PER_SEC)
/*
 * The timeout of a storage query. It is as long as for a user's request, because exceeding it marks the storage as
 * unresponsive.
 */
#define TIMEOUT_USEC (60 * USEC_PER_SEC)
#define INTERVALS_WHEN_HEALTHY 10
#define POSTPONEMENTS_MAX 10
#define CHECKS_MAX 32u

/* Whether somebody has read the metrics lately. */
static bool is_scraped(const Monitor *m)
{
        return now_usec() < m->rounds->scraped_usec;
}

static const BackgroundTask round_background_task, inspection_background_task;

/* --- waiting for the storages' status refreshes and inspections */

static int on_impatient(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        if (m->rounds->call)
                job_call_done(TAKE(m->rounds->call), NULL, NULL);
        return 0;
}

static bool is_asking(const Monitor *m)
{
        return m->rounds->n_refreshing > 0 || background_task_is_running(m->core, &inspection_background_task);
}

/*
 * Called when a storage's status refresh or inspection has ended. After the last one, wakes the waiting periodic check.
 */
static void note_answer(Core *c)
{
        Monitor *m = health_module_state(c)->monitor;

        if (m->rounds->call && !is_asking(m))
                job_call_done(TAKE(m->rounds->call), NULL, NULL);
}

static enum job_stop stop_waiting(void *data, bool is_end)
{
        Monitor *m = data;

        (void) is_end;
        m->rounds->call = NULL;
        return JOB_STOP_OVER;
}

/*
 * Waits for the storages' answers. Gives up after a while, so that a busy storage does not delay the alarms of the
 * others.
 */
static int wait_for_answers(Job *j, Monitor *m, struct storaged_error *err)
{
        AUTO(sd_event_source_disable_unrefp) sd_event_source *timer = NULL;

        if (!is_asking(m))
                return 0;
        m->rounds->call = job_call_new(j, err, "asking the storages");
        if (!m->rounds->call)
                return err->code;
        timer_arm(m->core->event, &timer, PATIENCE_USEC, on_impatient, m);
        return job_call_wait(m->rounds->call, stop_waiting, m, NULL, err);
}

/* --- running a storage's health checks, and counting its volumes */

static const StorageConfig *find_active(Core *c, const char *id)
{
        const StorageConfig *s = config_find(c->config, id);

        return s && storage_get_status(c, s)->state == STORAGE_ACTIVE ? s : NULL;
}

static void format_checks(WatchedStorage *w, json_object *findings, StrBuf *to)
{
        size_t n = json_object_is_type(findings, json_type_array) ? json_object_array_length(findings) : 0;

        w->n_warnings = w->n_errors = 0;
        jsonw_array_begin(to);
        for (size_t i = 0; i < n; i++) {
                json_object *f = json_object_array_get_idx(findings, i);
                const char *severity = json_get_string(f, "severity"), *code = json_get_string(f, "code"),
                           *summary = json_get_string(f, "summary");
                bool is_error = str_eq(severity, "error");
                char shown[400];

                const bool is_raised = is_error || str_eq(severity, "warning");

                if (!code || !summary || !is_raised)
                        continue;
                if ((is_error ? ++w->n_errors : ++w->n_warnings) > CHECKS_MAX)
                        continue;
                jsonw_object_begin(to);
                jsonw_add_string(to, "code", code);
                jsonw_add_string(to, "severity", severity);
                jsonw_add_string(to, "summary", str_show(summary, strlen(summary), shown, sizeof(shown)));
                jsonw_object_end(to);
        }
        jsonw_array_end(to);
}

static bool locks_guests_out(json_object *findings)
{
        JSON_EACH (f, findings)
                if (reason_locks_guests_out(json_get_string(f, "code")))
                        return true;
        return false;
}

static void take_health(Monitor *m, WatchedStorage *w, json_object *findings)
{
        AUTO(strbuf_deinit) StrBuf checks = STRBUF_INIT, b = STRBUF_INIT;

        format_checks(w, findings, &checks);
        if (checks.error == 0 && !str_eq(w->health ? w->health : "[]", checks.data)) {
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "storage", w->id);
                jsonw_key(&b, "checks");
                jsonw_raw(&b, checks.data, checks.len);
                jsonw_object_end(&b);
                events_publish(m, EVENT_HEALTH, &b);
        }
        free(w->health);
        w->health = strbuf_take(&checks);
        w->locks_guests_out = locks_guests_out(findings);
        if (b.len > 0)
                storage_watch_announce(m, w->id);
}

static int add_own_checks(Job *j, const StorageConfig *s, json_object *findings)
{
        const StorageCall call = { .op = "health", .fd = -1, .timeout_usec = TIMEOUT_USEC };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *own = NULL;

        if (type_has_op(s->type, SCHEMA_OP_HEALTH))
                TRY(job_storage(j, s, &call, &own, &err));
        for (size_t i = 0; json_object_is_type(own, json_type_array) && i < json_object_array_length(own); i++)
                json_array_append(findings, json_object_get(json_object_array_get_idx(own, i)));
        return 0;
}

/*
 * Runs the storage's health checks. Returns false if the storage's data should not be read now: while Ceph reports an
 * error, a read may hang.
 */
static bool inspect_health(Job *j, Monitor *m, const char *id)
{
        const StorageConfig *s = find_active(m->core, id);
        AUTO_JSON *findings = json_array();
        WatchedStorage *w;
        int r;

        if (!s || !findings)
                return false;
        r = reason_add_checks(storage_get_status(m->core, s)->reason, findings);
        if (r == 0)
                r = add_own_checks(j, s, findings);
        w = storage_watch_find(m, id);
        if (w && (r >= 0 || json_object_array_length(findings) > 0))
                take_health(m, w, findings);
        else if (w)
                free(TAKE(w->health));
        return r == 0;
}

/* The text behind the next occurrence of `key`, or NULL. */
static const char *find_value(const char *from, const char *end, const char *key)
{
        const char *found = memmem(from, (size_t) (end - from), key, strlen(key));

        return found ? found + strlen(key) : NULL;
}

/*
 * Counts the listed volumes by scanning the JSON text of host/worker/rows.c, since parsing ten thousand volumes would
 * double the daemon's memory. A key can't occur inside a string, where quotes are escaped.
 */
static void on_listed(void *call, const char *body, size_t len, const struct storaged_error *err)
{
        AUTO_JSON *sums = json_empty_object();
        uint64_t n = 0, bytes = 0;

        for (const char *p = body; !err && (p = find_value(p, body + len, "\"volid\":"));)
                n++;
        for (const char *p = body; !err && (p = find_value(p, body + len, "\"size\":"));) {
                uint64_t size = 0;

                for (; p < body + len && *p >= '0' && *p <= '9'; p++)
                        size = size * 10 + (uint64_t) (*p - '0');
                bytes += size;
        }
        JSON_SET(sums, J_UINT("n", n), J_UINT("bytes", bytes));
        job_call_done(call, sums, err);
}

static int sum_volumes(Job *j, const StorageConfig *s, json_object **ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *args = json_empty_object();
        StorageCall call = { .op = "list", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC, .done = on_listed };

        call.userdata = job_call_new(j, &err, "counting the volumes of '%s'", s->id);
        if (!call.userdata)
                return err.code;
        if (storage_submit(job_get_core(j), s, &call, &err) < 0)
                job_call_done(call.userdata, NULL, &err);
        return job_call_wait(call.userdata, NULL, NULL, ret, &err);
}

static void inspect_volumes(Job *j, Monitor *m, const char *id)
{
        const StorageConfig *s = find_active(m->core, id);
        AUTO_JSON *sums = NULL;
        bool is_known = s && is_scraped(m) && type_has_op(s->type, SCHEMA_OP_LIST) && sum_volumes(j, s, &sums) >= 0;
        WatchedStorage *w = storage_watch_find(m, id);

        if (!w)
                return;
        w->are_volumes_known = is_known;
        w->n_volumes = json_get_uint(sums, "n", 0);
        w->volume_bytes = json_get_uint(sums, "bytes", 0);
}

/*
 * Returns whether the storage's state depends on its health checks. That applies to shared RBD and file storages that
 * hold disks, because a status probe alone can't show whether guests have access.
 *
 * File storages are skipped on Proxmox VE. Nothing can deny QEMU access there, and the checks would read every image
 * while guests wait to start.
 */
static bool may_lock_guests_out(const Core *c, const StorageConfig *s)
{
        const bool has_shared_disks = s->is_shared && (s->contents & STORAGED_CONTENT_IMAGES);

        if (!s->type || !s->type->is_probed || !has_shared_disks)
                return false;
        return s->type->naming == STORAGED_NAMING_RBD ||
               (s->type->naming == STORAGED_NAMING_FILE && !schema_is_beside_pve(c->schema));
}

static bool is_due(const Monitor *m, const WatchedStorage *w)
{
        uint64_t interval = m->config.interval_s * USEC_PER_SEC;

        if (!find_active(m->core, w->id))
                return false;
        if (w->inspected_usec == 0 || now_usec() - w->inspected_usec >= INTERVALS_WHEN_HEALTHY * interval)
                return true;
        /* After a failed health check, each round inspects, so that the alarm is based on more than one result. */
        return !str_eq(w->health, "[]") && w->inspected_usec < m->rounds->begun_usec;
}

static void request_due_inspections(Monitor *m)
{
        WatchedStorage *w;

        LIST_FOREACH (w, &m->storages->items, entry) {
                if (!is_due(m, w))
                        continue;
                if (storage_is_busy(m->core, w->id) && w->n_postponements < POSTPONEMENTS_MAX)
                        w->n_postponements++;
                else
                        w->is_inspection_requested = true;
        }
}

static int inspect_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList due = STRLIST_INIT;
        Monitor *m = health_module_state(job_get_core(j))->monitor;
        WatchedStorage *w;

        (void) data, (void) err;
        LIST_FOREACH (w, &m->storages->items, entry) {
                if (w->is_inspection_requested && is_due(m, w)) {
                        strlist_append(&due, w->id);
                        w->inspected_usec = now_usec();
                        w->n_postponements = 0;
                }
                w->is_inspection_requested = false;
        }
        for (size_t i = 0; i < due.n && !m->core->is_stopping; i++)
                if (inspect_health(j, m, due.items[i]))
                        inspect_volumes(j, m, due.items[i]);
        job_open_volumes_read(j, NULL);
        return 0;
}

static const BackgroundTask inspection_background_task = { "inspect", "storages", .run = inspect_all,
                                                           .on_done = note_answer };

void rounds_request_inspection(Monitor *m, const char *id)
{
        WatchedStorage *w = storage_watch_find(m, id);

        if (!w)
                return;
        w->inspected_usec = 0;
        w->is_inspection_requested = true;
        background_task_schedule(m->core, &inspection_background_task, DELAY_USEC);
}

void rounds_note_new_state(Monitor *m, const char *id)
{
        const StorageConfig *s = find_active(m->core, id);
        WatchedStorage *w = storage_watch_find(m, id);

        if (!w)
                return;
        w->inspected_usec = 0;
        if (!s)
                return;

        const bool is_access_in_doubt = may_lock_guests_out(m->core, s) && (!w->health || w->locks_guests_out);

        if (is_access_in_doubt || m->events->log)
                rounds_request_inspection(m, id);
}

void rounds_note_findings(Monitor *m, const char *id, json_object *findings)
{
        const WatchedStorage *w = m ? storage_watch_find(m, id) : NULL;

        if (w && w->locks_guests_out != locks_guests_out(findings))
                rounds_request_inspection(m, id);
}

/* --- running and scheduling the periodic rounds of monitoring */

static void on_refreshed(void *userdata)
{
        Core *c = userdata;

        if (!health_module_state(c)->monitor) /* a refresh may finish after monitoring has been closed */
                return;
        health_module_state(c)->monitor->rounds->n_refreshing--;
        note_answer(c);
}

/* An unresponsive storage is left to its own timer. */
static void refresh_storage(Monitor *m, const StorageConfig *s)
{
        if (storage_get_status(m->core, s)->state == STORAGE_UNRESPONSIVE)
                return;
        m->rounds->n_refreshing++;
        storage_refresh(m->core, s, on_refreshed, m->core);
}

static void refresh_storages(Monitor *m)
{
        for (size_t i = 0; i < m->core->config->n_storages; i++)
                refresh_storage(m, m->core->config->storages[i]);
}

/*
 * Asks the nearly full storages again, because another node or program may have freed space. A new status leads to a
 * recheck. This repeats for as long as somebody follows the events.
 */
static int poll_full_storages(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        Monitor *m = health_module_state(c)->monitor;
        bool is_any_full = false;

        (void) data, (void) err;
        for (size_t i = 0; i < c->config->n_storages; i++) {
                if (!storage_is_nearly_full(c, c->config->storages[i]))
                        continue;
                is_any_full = true;
                if (!storage_is_busy(c, c->config->storages[i]->id))
                        refresh_storage(m, c->config->storages[i]);
        }
        return is_any_full && m->events->log ? BACKGROUND_E_AGAIN : 0;
}

static const BackgroundTask full_poll_background_task = { "poll", "full storages", .run = poll_full_storages,
                                                          .retry_first_usec = FULL_POLL_USEC,
                                                          .retry_max_usec = FULL_POLL_USEC };

bool rounds_are_held_back(const Monitor *m)
{
        return !m->rounds->were_requested && now_usec() - m->start_usec < m->config.interval_s * USEC_PER_SEC;
}

static int recheck(Job *j, Monitor *m, struct storaged_error *err)
{
        if (rounds_are_held_back(m))
                return 0;
        background_task_schedule(m->core, &full_poll_background_task, 0);
        job_alarms_read(j);
        /* A target that fails would delay each recheck, so its notifications wait for a round. */
        return job_alarms_update(j, !delivery_has_failures(m->delivery), err);
}

static int round_run(Job *j, void *data, struct storaged_error *err)
{
        Monitor *m = health_module_state(job_get_core(j))->monitor;

        (void) data;
        if (now_usec() < m->rounds->next_usec)
                return recheck(j, m, err);
        m->rounds->next_usec = UINT64_MAX;   /* until plan_next_round(), unless somebody asks for another round */
        (void) job_notify_file_read(j, err); /* after a failure, the last configuration stays in force */
        job_alarms_read(j);
        if (rounds_are_held_back(m))
                return 0;
        m->rounds->begun_usec = now_usec();
        refresh_storages(m);
        TRY(wait_for_answers(j, m, err));
        request_due_inspections(m);
        background_task_begin(m->core, &inspection_background_task);
        TRY(wait_for_answers(j, m, err));
        job_lun_watch_read(j);
        background_task_schedule(m->core, &namesakes_background_task, 0); /* somebody may have edited lvm.conf */
        if (m->events->log)
                background_task_schedule(m->core, &full_poll_background_task, FULL_POLL_USEC);
        return job_alarms_update(j, true, err);
}

/*
 * Schedules the next periodic check at a fixed rhythm that does not drift, so that the usage history misses no minute.
 */
static void plan_next_round(Core *c)
{
        const Monitor *m = health_module_state(c)->monitor;
        const uint64_t interval = m->config.interval_s * USEC_PER_SEC, now = now_usec();
        Rounds *rounds = m->rounds;

        if (rounds->next_usec == UINT64_MAX)
                rounds->next_usec = now + interval - (now - m->start_usec) % interval;
        background_task_schedule(c, &round_background_task, rounds->next_usec > now ? rounds->next_usec - now : 0);
}

static const BackgroundTask round_background_task = { "monitor", .run = round_run, .on_done = plan_next_round };

bool rounds_are_followed(const Monitor *m)
{
        return m->events->log || alarms_are_open(m->alarms);
}

void rounds_recheck(Monitor *m)
{
        if (rounds_are_followed(m))
                background_task_schedule(m->core, &round_background_task, RECHECK_USEC);
}

void rounds_wake(Monitor *m)
{
        m->rounds->next_usec = 0;
        background_task_schedule(m->core, &round_background_task, 0);
}

void rounds_request(Monitor *m)
{
        m->rounds->were_requested = true;
        rounds_wake(m);
}

void rounds_begin(Monitor *m)
{
        m->rounds->were_requested = true;
        m->rounds->next_usec = 0;
        background_task_begin(m->core, &round_background_task);
}

void rounds_note_scrape(Monitor *m)
{
        WatchedStorage *w;

        if (!is_scraped(m)) {
                LIST_FOREACH (w, &m->storages->items, entry)
                        w->inspected_usec = 0;
                rounds_request(m);
        }
        m->rounds->scraped_usec = now_usec() + SCRAPED_FOR_USEC;
}
