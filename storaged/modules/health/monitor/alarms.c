/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Raises, ends and sends alarms.
 *
 * Alarms are stored in two lists, called ledgers: one for the cluster and one for this node. The cluster's ledger is
 * locked only if a periodic check would change it, and never while a notification is being sent. The local ledger is
 * kept in memory, so that a node can still report that its own disk is full.
 */
#include "modules/health/monitor/alarms.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/changes.h"
#include "modules/health/monitor/delivery.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/fingerprint.h"
#include "modules/health/monitor/history.h"
#include "modules/health/monitor/ledger.h"
#include "modules/health/monitor/problems.h"
#include "modules/health/monitor/rounds.h"
#include "modules/health/monitor/state.h"
#include "modules/health/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json.h"
#include "wire/message-codes.h"

#define SENDING_USEC (LEDGER_CLAIM_S / 3 * USEC_PER_SEC)
#define SUMMARY_MAX 600 /* limits an alarm's summary, so that all alarms fit into one cluster file */

/* A callback that edits `ledger`, a copy of the stored list of alarms. It may be called twice for one change. */
typedef int (*ledger_edit_fn)(json_object *ledger, void *data);

int alarms_init(Monitor *m)
{
        Alarms *a = m->alarms;
        json_object *record;

        /* If the record can't be read, the alarms are simply raised again. */
        (void) record_load(&m->core->paths, &local_alarms_record_kind, NULL, &record, NULL);
        a->local = ledger_from_record(record);
        a->shared = json_empty_object();
        return a->local ? 0 : -ENOMEM;
}

void alarms_deinit(Alarms *a)
{
        json_object_put(TAKE(a->shared));
        json_object_put(TAKE(a->local));
        json_object_put(TAKE(a->suspects));
}

bool alarms_are_open(const Alarms *a)
{
        return ledger_has_open(a->local) || ledger_has_open(a->shared);
}

json_object *alarms_to_json(const Monitor *m)
{
        AUTO_JSON *rows = json_array();

        if (ledger_list(m->alarms->local, rows) < 0 || ledger_list(m->alarms->shared, rows) < 0)
                return NULL;
        for (size_t i = 0; i < json_count_rows(rows); i++)
                message_code_annotate(json_get_row(rows, i), "summary");
        return TAKE(rows);
}

/* --- reading, changing and saving the local and the cluster's record of alarms */

static void log_missing(json_object *these, json_object *from, int level, const char *word)
{
        json_object_object_foreach (these, id, alarm) {
                if (ledger_is_open(these, id) && !ledger_is_open(from, id))
                        log_full(level, 0, NULL, "alarm %s %s: %s", id, word, json_get_string(alarm, "summary"));
        }
}

/*
 * Replaces the list of alarms in *ledger with `new`, and takes over that reference. Logs and publishes the differences.
 */
static void replace(Monitor *m, json_object **ledger, json_object *old, json_object *new)
{
        AUTO_JSON *before = json_array(), *after = json_array();

        log_missing(new, old, LOG_WARNING, "raised");
        log_missing(old, new, LOG_INFO, "ended");
        if (ledger_list(old, before) < 0 || ledger_list(new, after) < 0 || !json_object_equal(before, after))
                events_publish(m, EVENT_ALARM, NULL);
        json_object_put(*ledger);
        *ledger = new;
}

/* Applies `edit` to a copy of the list of alarms. Returns 1 and the copy in *ret if anything has changed, else 0. */
static int try_edit(json_object *ledger, ledger_edit_fn edit, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *copy = NULL;
        int r = json_object_deep_copy(ledger, &copy, NULL) < 0 ? -ENOMEM : edit(copy, data);

        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!json_text(copy))
                return error_oom(err);
        if (json_object_equal(ledger, copy))
                return 0;
        *ret = TAKE(copy);
        return 1;
}

typedef struct Saving {
        OffloadJob work;
        char *path;
        json_object *ledger; /* a copy of the list of alarms, owned by the thread that saves it */
        int error;
} Saving;

static void saving_run(OffloadJob *work)
{
        Saving *s = work->userdata;

        s->error = record_store_file(&local_alarms_record_kind, s->path, s->ledger, NULL);
}

static void saving_done(OffloadJob *work)
{
        Saving *s = work->userdata;

        if (s->error < 0)
                log_warning("can't save the alarms, so a restart sends them again: %s", strerror(-s->error));
        free(s->path);
        json_object_put(s->ledger);
        free(s);
}

static void save_local(Monitor *m)
{
        Saving *s = xcalloc(1, sizeof(*s));
        int r;

        s->work = (OffloadJob) { .run = saving_run, .done = saving_done, .userdata = s };
        r = json_object_deep_copy(m->alarms->local, &s->ledger, NULL) < 0
                    ? -ENOMEM
                    : record_path(&m->core->paths, &local_alarms_record_kind, NULL, &s->path);
        if (r >= 0)
                r = history_submit(m, &s->work);
        if (r < 0) {
                s->error = r;
                saving_done(&s->work);
        }
}

static int edit_local(Job *j, ledger_edit_fn edit, void *data, struct storaged_error *err)
{
        Monitor *m = health_module_state(job_get_core(j))->monitor;
        json_object *new = NULL;
        int r = try_edit(m->alarms->local, edit, data, &new, err);

        if (r <= 0)
                return r;
        replace(m, &m->alarms->local, m->alarms->local, new);
        save_local(m);
        return 0;
}

static int read_shared(Job *j, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        json_object *record = NULL, *ledger;

        if (membership_is_cluster(c->members)) { /* a file system that hangs must not delay the stop */
                TRY(job_check_stop(j, err));
                TRY(job_record_read(j, &alarms_record_kind, NULL, &record, err));
        }
        ledger = ledger_from_record(record);
        if (!ledger)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        json_object_put(health_module_state(c)->monitor->alarms->shared);
        health_module_state(c)->monitor->alarms->shared = ledger;
        return 0;
}

void job_alarms_read(Job *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) read_shared(j, &err);
        health_module_state(job_get_core(j))->monitor->alarms->read_error = err;
}

static int reread(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return read_shared(j, err);
}

void alarms_request_reading(Monitor *m)
{
        static const BackgroundTask reading_background_task = { "read", "alarms", .run = reread, .is_paced = true };

        background_task_schedule(m->core, &reading_background_task, 0);
}

static int edit_locked(Job *j, const ClusterLock *lock, ledger_edit_fn edit, void *data, struct storaged_error *err)
{
        Monitor *m = health_module_state(job_get_core(j))->monitor;
        AUTO_JSON *old = NULL, *new = NULL;
        int r;

        TRY(read_shared(j, err));
        old = json_object_get(m->alarms->shared);
        r = try_edit(old, edit, data, &new, err);
        if (r <= 0)
                return r;
        TRY(job_record_write(j, &alarms_record_kind, NULL, new, lock, err));
        replace(m, &m->alarms->shared, old, TAKE(new));
        return 0;
}

static int edit_shared(Job *j, ledger_edit_fn edit, void *data, struct storaged_error *err)
{
        AUTO_JSON *preview = NULL;
        ClusterLock *lock = NULL;
        int r = try_edit(health_module_state(job_get_core(j))->monitor->alarms->shared, edit, data, &preview, err);

        if (r <= 0)
                return r;
        r = job_lock(j, "storaged-alarms", false, LOCK_WAIT_BRIEF_USEC, &lock, err);
        if (r >= 0)
                r = edit_locked(j, lock, edit, data, err);
        (void) cluster_lock_release(lock);
        return r;
}

static int edit_ledger(Job *j, bool is_local, ledger_edit_fn edit, void *data, struct storaged_error *err)
{
        return is_local ? edit_local(j, edit, data, err) : edit_shared(j, edit, data, err);
}

/* --- turning this node's problems into alarms; docs/howto/monitoring.md lists the alarms */

typedef struct Findings {
        Report report;               /* its `found` is set later, to `local` or `shared` */
        json_object *local, *shared; /* the problems for this node's list of alarms, and for the cluster's list */
        bool is_quorate, may_send;
        int n_left_out;
        json_object *suspects;
} Findings;

static void suspect(Findings *f, Problems *list, const Problem *p)
{
        const Monitor *m = health_module_state(list->core)->monitor;
        const ProblemAlarm *a = &p->alarm;
        const char *node = list->core->node;
        bool is_error = a->is_error || p->severity == SEVERITY_ERROR;
        char id[ALARM_ID_SIZE];
        uint64_t now = now_usec(), since;
        json_object *to, *finding;

        problem_format_alarm_id(p, node, id);
        since = json_get_uint(m->alarms->suspects, id, now);
        JSON_SET(f->suspects, J_UINT(id, since));
        if (!a->is_immediate && now - since < m->config.delay_s * USEC_PER_SEC) {
                problem_undecided(list, id, NULL);
                return;
        }
        to = a->is_isolated || !membership_is_cluster(m->core->members) || json_get(m->alarms->local, id) ? f->local
                                                                                                          : f->shared;
        if (json_get(to, id) && !is_error)
                return;
        finding = JSON_OBJECT(J_STRING("code", a->name), J_STRING("object", problem_get_alarm_object(p, node)),
                              J_STRING("severity", is_error ? "error" : "warning"),
                              J_STRING("summary", problem_text(list, "%.*s", SUMMARY_MAX, a->text ?: p->summary)),
                              J_IF(!a->is_shared, J_STRING("owner", node)));
        if (!a->is_of_node) /* such an alarm stands for several objects */
                problem_add_objects(p, finding);
        JSON_SET(to, J_VALUE(id, finding));
}

/* Reads the forecasts of nearly full storages, which are not in memory after a restart. */
static void read_forecasts(Job *j, Monitor *m)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Config *config = m->core->config;
        const char *last = NULL;
        JobCall *call;

        for (size_t i = 0; i < config->n_storages; i++) {
                if (!storage_is_nearly_full(m->core, config->storages[i]))
                        continue;
                if (last)
                        history_query_forecast(m, last, monitor_ignore_reply, NULL);
                last = config->storages[i]->id;
        }
        call = last ? job_call_new(j, &err, "reading the history") : NULL;
        if (!call)
                return;
        /* Queries are answered in order, so waiting for the last one waits for all. */
        history_query_forecast(m, last, job_call_on_reply, call);
        (void) job_call_wait(call, NULL, NULL, NULL, &err);
}

static void findings_deinit(Findings *f)
{
        json_object_put(f->report.unknown);
        json_object_put(f->report.elsewhere);
        json_object_put(f->report.members);
        json_object_put(f->local);
        json_object_put(f->shared);
        json_object_put(f->suspects);
}

static int make_report(Findings *f, Problems *list)
{
        const Membership *membership = list->core->members;
        size_t n;
        const Member *members = membership_get_members(membership, &n);

        *f = (Findings) { .local = json_empty_object(),
                          .shared = json_empty_object(),
                          .suspects = json_empty_object(),
                          .is_quorate = membership_is_settled(membership) && membership_is_quorate(membership) };
        f->report = (Report) { .node = list->core->node, .now = time(NULL), .members = json_empty_object() };
        for (size_t i = 0; i < n; i++)
                JSON_SET(f->report.members, J_BOOL01(members[i].name, members[i].is_online));
        PROBLEMS_EACH (p, list)
                if (p->alarm.name)
                        suspect(f, list, p);
        f->report.unknown = TAKE(list->unknown);
        f->report.elsewhere = TAKE(list->elsewhere);
        return 0;
}

/* Tells the listeners if a problem has begun or ended, or has another severity or advice. */
static void announce_problems(Monitor *m, const Problems *list)
{
        uint64_t hash = 0;

        PROBLEMS_EACH (p, list)
                hash += fingerprint_add(
                        fingerprint_add(fingerprint_add(FINGERPRINT_INIT + p->severity, p->code), p->object),
                        p->remedy);
        if (hash != m->alarms->problems)
                changes_announce(m, CHANGE_PROBLEMS);
        m->alarms->problems = hash;
}

/*
 * Runs the checks, and fills the zeroed `f`. A problem counts only once every periodic check has found it for the
 * duration of the configured delay.
 */
static int run_checks(Job *j, Findings *f, struct storaged_error *err)
{
        AUTO(problems_deinit) Problems list = { job_get_core(j), j, PROBLEMS_ALARMED };
        Monitor *m = health_module_state(list.core)->monitor;

        read_forecasts(j, m);
        TRY(problems_find(&list, m->checks, err));
        announce_problems(m, &list);
        if (make_report(f, &list) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        json_object_put(m->alarms->suspects);
        m->alarms->suspects = TAKE(f->suspects);
        return 0;
}

/* --- periodically updating the alarms, and sending the notifications that are due */

typedef struct Update {
        Monitor *monitor;
        Report report;
        bool may_send;
        json_object *outbox;
        int n_left_out;
} Update;

static int merge_and_claim(json_object *ledger, void *data)
{
        Update *u = data;

        json_object_put(u->outbox);
        u->outbox = json_array();
        u->report.now = time(NULL);
        u->n_left_out = ledger_merge(ledger, &u->report);
        if (u->n_left_out < 0)
                return u->n_left_out;
        if (!u->may_send || !u->monitor->is_config_known)
                return 0;
        return ledger_claim(ledger, &u->report, &u->monitor->config, u->outbox);
}

static int record_deliveries(json_object *ledger, void *data)
{
        const Update *u = data;

        return ledger_reconcile(ledger, &u->report, u->outbox);
}

/*
 * Sends the notifications in `outbox`. One that can't be sent stays due, and is retried after the next periodic check.
 */
static void send_all(Job *j, json_object *outbox)
{
        AUTO(strlist_deinit) StrList failed = STRLIST_INIT;
        uint64_t end = now_usec() + SENDING_USEC;
        size_t n = json_object_array_length(outbox);
        /*
         * Begin with another message after each failure, so that a message that a target refuses does not block the
         * others.
         */
        size_t first = (size_t) health_module_state(job_get_core(j))->monitor->delivery->n_failed;

        for (size_t i = 0; i < n && now_usec() < end && !job_get_core(j)->is_stopping; i++) {
                json_object *item = json_object_array_get_idx(outbox, (first + i) % n),
                            *target = json_get(item, "target");
                struct storaged_error err = STORAGED_ERROR_INIT;
                const char *name = json_get_string(target, "name");

                if (strlist_has(&failed, name))
                        continue;
                if (job_deliver(j, target, json_get_string(item, "event"), json_get(item, "alarm"), &err) >= 0) {
                        JSON_SET(item, J_BOOL01("is_sent", true));
                        continue;
                }
                log_warning("%s", err.text);
                strlist_append(&failed, name);
        }
}

static int update_ledger(Job *j, Findings *f, bool is_local, struct storaged_error *err)
{
        Update u = { .monitor = health_module_state(job_get_core(j))->monitor,
                     .report = f->report,
                     .may_send = f->may_send };
        int r;

        u.report.found = is_local ? f->local : f->shared;
        r = edit_ledger(j, is_local, merge_and_claim, &u, err);
        if (r >= 0 && json_object_array_length(u.outbox) > 0) {
                u.monitor->alarms->is_sending = true;
                send_all(j, u.outbox);
                r = edit_ledger(j, is_local, record_deliveries, &u, err);
                u.monitor->alarms->is_sending = false;
        }
        json_object_put(u.outbox);
        f->n_left_out += u.n_left_out > 0 ? u.n_left_out : 0;
        return r;
}

int job_alarms_update(Job *j, bool may_send, struct storaged_error *err)
{
        AUTO(findings_deinit) Findings f = { 0 };
        Core *c = job_get_core(j);
        Alarms *a = health_module_state(c)->monitor->alarms;
        int r = run_checks(j, &f, err);

        f.may_send = may_send;
        if (r < 0)
                return r;
        TRY(update_ledger(j, &f, true, err));
        a->write_error.code = 0;
        if (f.is_quorate && membership_is_cluster(c->members) && a->read_error.code == 0)
                r = update_ledger(j, &f, false, err);
        if (r < 0 && r != -ECANCELED)
                log_warning("can't update the alarms: %s", err->text);
        /* A timeout does not count as a write error, because a dead node's lock expires by itself. */
        if (r < 0 && r != -ETIMEDOUT)
                a->write_error = *err;
        if (f.n_left_out > 0 && !a->is_overflowing)
                log_warning("too many alarms: %d more will be raised when others have ended", f.n_left_out);
        a->is_overflowing = f.n_left_out > 0;
        return r;
}

/* --- recording that a user has acknowledged an alarm */

typedef struct Acknowledgement {
        const char *id, *user;
} Acknowledgement;

static int acknowledge(json_object *ledger, void *data)
{
        const Acknowledgement *a = data;

        return ledger_acknowledge(ledger, a->id, a->user, time(NULL));
}

int job_alarms_acknowledge(Job *j, const char *id, const char *user, struct storaged_error *err)
{
        Monitor *m = health_module_state(job_get_core(j))->monitor;
        bool is_local = ledger_is_open(m->alarms->local, id);
        int r = is_local ? 0 : read_shared(j, err);

        if (r >= 0)
                r = edit_ledger(j, is_local, acknowledge, &(Acknowledgement) { id, user }, err);
        if (r == -ENOENT)
                return error_set_param(err, r, "alarm",
                                       MSG(NO_OPEN_ALARM, "there is no open alarm '%s': see pvesm alarm list"), id);
        if (r < 0)
                return r;
        log_info("alarm %s acknowledged by %s", id, user);
        rounds_request(m);
        return 0;
}
