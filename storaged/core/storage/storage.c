/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The storages in use on this node. Each has a queue of calls, and borrows a worker (host/shared-pool.h) that gets them
 * one by one. The state is refreshed on demand; and by a timer if the
 * type is probed, because a dead server does not report itself, or if the storage was not well and may have recovered.
 *
 * Invariants: a call's `done` is called exactly once. While a storage is unresponsive, its calls fail at once. A worker
 * that has died is replaced at once; one that keeps dying, after increasing pauses.
 */
#include "core/storage/storage.h"

#include <signal.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/mounts.h"
#include "base/strmap.h"
#include "base/vec.h"
#include "core/job/background-task.h"
#include "core/module.h"
#include "core/storage/storage-queue.h"
#include "core/storage/status-batch.h"
#include "wire/json.h"
#include "wire/space.h"

#define ACTIVATE_TIMEOUT_USEC (30 * USEC_PER_SEC)
#define STATUS_TIMEOUT_USEC (3500 * USEC_PER_MSEC)
#define SLOW_STATUS_TIMEOUT_USEC (15 * USEC_PER_SEC)
#define PROBE_INTERVAL_USEC (1200 * USEC_PER_MSEC)
#define PAUSE_MIN_USEC (1 * USEC_PER_SEC)
#define PAUSE_MAX_USEC (30 * USEC_PER_SEC)
#define PROBED_PAUSE_MAX_USEC (3 * USEC_PER_SEC) /* asking is cheap: notice soon that the server is back */
#define ACTIVATION_PAUSE_MAX_USEC (300 * USEC_PER_SEC)
#define STALE_PAUSE_MAX_USEC (5 * USEC_PER_SEC) /* the administrator waits for the new mount */
#define LET_GO_PAUSE_MAX_USEC (60 * USEC_PER_SEC)
#define STALL_PAUSE_USEC (3 * USEC_PER_SEC) /* each try may leave a worker that hangs in the kernel */
#define EAGER_HANGS 4
#define CRASH_WINDOW_USEC (10 * USEC_PER_SEC)

typedef struct Waiter {
        void (*fn)(void *userdata);
        void *userdata;
} Waiter;

/* The last worker that has timed out. */
typedef struct Hang {
        pid_t pid;
        uint64_t mounts; /* mounts_hash() at that time */
        uint64_t until_usec;
} Hang;

typedef struct StorageRuntime {
        StorageTable *table;
        char *id;
        StrMapEntry by_id;
        const Type *type;
        json_object *start; /* arguments of the worker's start; other ones make it another storage */
        PoolClient pool_client;
        StatusBatchEntry batch;
        Queue queue;
        bool is_calling, is_activated, is_refreshing;
        bool is_retired;   /* its definition is gone or has changed: ends after the calls that were begun */
        bool is_lingering; /* retired, but it was busy or its server away: the timer tries again */
        bool is_closing;
        unsigned n_hangs;     /* calls that have timed out since the storage was last active */
        bool is_repair_tried; /* since the health check was raised */
        Hang hang;
        StorageStatus status;
        sd_event_source *timer;                          /* the next refresh */
        sd_event_source *burial;                         /* of a retired one */
        uint64_t pause_usec;                             /* increases while the storage is not well */
        uint64_t retry_usec;                             /* earliest start of the next worker */
        uint64_t activation_usec, activation_pause_usec; /* earliest retry after a failed activation */
        uint64_t last_crash_usec, last_stall_usec;
        char why_gone[STORAGED_ERROR_TEXT]; /* why the last worker died */
        VEC(Waiter) waiters;                /* for the refresh that is running */
} StorageRuntime;

struct StorageTable {
        Core *core;
        SharedPool *shared_pool;
        StatusBatch *surveys;
        const StorageFacts *facts;
        VEC(StorageRuntime *) retired;
        VEC(StorageRuntime *) items;
        StrMap by_id; /* the items */
        unsigned n_unknown;
};

static void runtime_advance(StorageRuntime *rt);
static void runtime_refresh(StorageRuntime *rt);
static void runtime_bury(StorageRuntime *rt);
static void on_status(void *userdata, const char *body, size_t len, const struct storaged_error *err);

const char *storage_state_to_string(enum storage_state state)
{
        static const char *const names[] = { "unknown", "active", "inactive", "unresponsive" };

        return names[state];
}

static StorageRuntime *runtime_find(StorageTable *t, const char *id)
{
        return t ? strmap_get(&t->by_id, id) : NULL;
}

unsigned storage_table_count_unknown(const StorageTable *t)
{
        return t ? t->n_unknown : 0;
}

void storage_table_set_facts(StorageTable *t, const StorageFacts *facts)
{
        t->facts = facts;
}

const StorageFacts *storage_table_get_facts(const StorageTable *t)
{
        return t ? t->facts : NULL;
}

/* --- the state */

static void runtime_report(const StorageRuntime *rt)
{
        Core *c = rt->table->core;

        if (!rt->is_retired && !rt->is_closing)
                background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_STATUS, .storage = rt->id });
}

static void runtime_set_state(StorageRuntime *rt, enum storage_state state, const char *reason)
{
        StorageStatus *s = &rt->status;
        LogContext context = { .storage = rt->id };

        if (s->state != state || (s->reason[0] != '\0') != (reason && *reason))
                s->since = (uint64_t) time(NULL);
        s->checked_usec = now_usec();
        (void) snprintf(s->reason, sizeof(s->reason), "%s", reason ? reason : "");
        if (s->state == state)
                return;
        log_full(state == STORAGE_ACTIVE ? LOG_INFO : LOG_WARNING, 0, &context, "is %s%s%s",
                 storage_state_to_string(state), s->reason[0] ? ": " : "", s->reason);
        rt->table->n_unknown -= s->state == STORAGE_UNKNOWN;
        if (s->state == STORAGE_UNRESPONSIVE)
                rt->last_stall_usec = s->checked_usec;
        s->state = state;
        s->since_usec = s->checked_usec;
        if (state != STORAGE_ACTIVE)
                s->total_bytes = s->avail_bytes = s->used_bytes = 0;
}

static uint64_t next_pause(uint64_t pause, uint64_t max)
{
        if (pause == 0)
                return PAUSE_MIN_USEC;
        return pause * 2 > max ? max : pause * 2;
}

/* Whether the refresh waits for a health check, which hangs with a dead mount until its own long timeout. */
static bool is_behind_inspection(const StorageRuntime *rt)
{
        return rt && rt->type->is_probed && rt->status.state == STORAGE_ACTIVE && rt->is_refreshing && rt->is_calling &&
               rt->queue.head && str_eq(rt->queue.head->op, "health");
}

static bool is_silence(int code)
{
        return code == -ETIMEDOUT || code == -EHOSTUNREACH || code == -ECONNREFUSED || code == -ENETUNREACH ||
               code == -EHOSTDOWN;
}

static void runtime_look_again(StorageRuntime *rt, uint64_t after_usec);

static int probe_aside(Job *j, void *id, json_object **ret, struct storaged_error *err)
{
        const StorageCall call = { .op = "status", .fd = -1, .timeout_usec = SLOW_STATUS_TIMEOUT_USEC };
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        int r = s && s->type ? job_worker(j, s->type, s, &call, ret, err) : -ECANCELED;
        StorageRuntime *rt = r == -ECANCELED ? NULL : runtime_find(c->storages, id);

        if (!is_behind_inspection(rt))
                return 0;
        if (is_silence(r)) {
                runtime_set_state(rt, STORAGE_UNRESPONSIVE, err->text);
                runtime_report(rt);
        } else {
                runtime_look_again(rt, STATUS_TIMEOUT_USEC);
        }
        return 0;
}

static void on_probed(void *id, const Reply *reply, const struct storaged_error *err)
{
        (void) reply, (void) err;
        free(id);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        StorageRuntime *rt = userdata;
        char *id = is_behind_inspection(rt) ? strdup(rt->id) : NULL;

        (void) source;
        (void) usec;
        if (id)
                job_begin(rt->table->core, &(JobSpec) { "probe", id, .run = probe_aside, .data = id }, on_probed, id);
        else
                runtime_refresh(rt);
        return 0;
}

static void runtime_look_again(StorageRuntime *rt, uint64_t after_usec)
{
        if (rt->is_retired || rt->is_closing)
                return;
        if (rt->timer) {
                (void) sd_event_source_set_time_relative(rt->timer, after_usec);
                (void) sd_event_source_set_enabled(rt->timer, SD_EVENT_ONESHOT);
                return;
        }
        if (sd_event_add_time_relative(rt->table->core->event, &rt->timer, CLOCK_MONOTONIC, after_usec,
                                       100 * USEC_PER_MSEC, on_timer, rt) < 0)
                rt->timer = NULL; /* the next request refreshes it */
}

/* Schedules the next refresh and answers everyone who waits for this one. */
static void refresh_end(StorageRuntime *rt)
{
        VEC(Waiter) waiters = { 0 };

        rt->is_refreshing = false;
        runtime_report(rt);
        if (rt->status.state == STORAGE_ACTIVE) {
                rt->pause_usec = rt->retry_usec = 0;
                rt->n_hangs = 0;
                if (rt->type->is_probed)
                        runtime_look_again(rt, PROBE_INTERVAL_USEC);
        } else {
                rt->pause_usec =
                        next_pause(rt->pause_usec, rt->type->is_probed ? PROBED_PAUSE_MAX_USEC : PAUSE_MAX_USEC);
                runtime_look_again(rt, rt->pause_usec);
        }
        waiters.items = TAKE(rt->waiters.items);
        waiters.n = rt->waiters.n;
        rt->waiters.n = rt->waiters.size = 0;
        for (size_t i = 0; i < waiters.n; i++)
                waiters.items[i].fn(waiters.items[i].userdata);
        VEC_DEINIT(&waiters);
}

/* --- the worker */

static void on_log(void *userdata, int level, const char *text)
{
        StorageRuntime *rt = userdata;
        LogContext context = { .storage = rt->id, .plugin = rt->type->name };

        log_full(level, 0, &context, "%s", text);
}

static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        StorageRuntime *rt = userdata;
        LogContext context = { .storage = rt->id };
        uint64_t now = now_usec();
        pid_t pid = worker_get_pid(w);

        log_full(LOG_WARNING, 0, &context, "%s", why->text);
        if (worker_is_reassigning(w)) { /* it has not touched this storage: try another one */
                pool_client_drop(&rt->pool_client);
                rt->is_calling = false;
                runtime_advance(rt);
                return;
        }
        (void) snprintf(rt->why_gone, sizeof(rt->why_gone), "%s", why->text);
        pool_client_drop(&rt->pool_client);
        rt->is_calling = rt->is_activated = false;
        if (why->code == -ETIME) /* it has reported a timeout and exited: no crash, and the next call may work */
                return;
        if (why->code == -ETIMEDOUT) {
                rt->n_hangs++;
                runtime_set_state(rt, STORAGE_UNRESPONSIVE, why->text);
                rt->hang = (Hang) { pid, mounts_hash(""), now + (now_usec() - rt->status.since_usec) };
                runtime_report(rt);
                rt->pause_usec = next_pause(rt->pause_usec, PAUSE_MAX_USEC);
                rt->retry_usec = now + rt->pause_usec;
                runtime_look_again(rt, rt->pause_usec);
        } else if (rt->last_crash_usec && now - rt->last_crash_usec < CRASH_WINDOW_USEC) {
                rt->pause_usec = next_pause(rt->pause_usec, PAUSE_MAX_USEC);
                rt->retry_usec = now + rt->pause_usec;
        }
        if (why->code != -ETIMEDOUT)
                rt->last_crash_usec = now;
}

static void on_served(void *userdata, const struct storaged_error *err)
{
        StorageRuntime *rt = userdata;

        if (err)
                queue_fail(&rt->queue, err);
        runtime_advance(rt);
}

static void on_evicted(void *userdata)
{
        StorageRuntime *rt = userdata;

        if (rt->type->is_pooled)
                return;
        rt->is_activated = false;
        if (rt->type->is_probed) /* each probe would now end another storage's worker */
                runtime_look_again(rt, PAUSE_MAX_USEC);
}

/*
 * A worker that can't be killed ends when its storage is back. Until then the pauses double without a limit, or more
 * such workers would use up --max-abandoned for all storages. A new mount is tried at once.
 */
static bool still_hangs(const StorageRuntime *rt)
{
        return rt->n_hangs >= EAGER_HANGS && now_usec() < rt->hang.until_usec && rt->hang.pid > 0 &&
               kill(rt->hang.pid, 0) == 0 && mounts_hash("") == rt->hang.mounts;
}

/* Returns as pool_client_acquire(). */
static int runtime_get_worker(StorageRuntime *rt, struct storaged_error *err)
{
        bool is_only_refresh = rt->queue.head->call.done == on_status && !rt->queue.head->next;
        unsigned flags = is_only_refresh ? 0 : POOL_CLIENT_URGENT;
        uint64_t now = now_usec();

        if (rt->n_hangs > 0)
                flags |= POOL_CLIENT_SUSPECT;
        if (!rt->pool_client.worker && still_hangs(rt))
                return error_set(err, -ETIMEDOUT, "%s", rt->why_gone);
        if (!rt->pool_client.worker && now < rt->retry_usec && rt->n_hangs > 0) /* nothing has crashed */
                return error_set(err, -EAGAIN, "%s", rt->why_gone);
        if (!rt->pool_client.worker && now < rt->retry_usec)
                return error_set(
                        err, -EAGAIN,
                        MSG(PROCESS_KEEPS_CRASHING_RESTARTED,
                            "storage '%s': its process keeps crashing and is restarted in %.1f s; last reason: %s"),
                        rt->id, (double) (rt->retry_usec - now) / USEC_PER_SEC, rt->why_gone);
        return pool_client_acquire(&rt->pool_client, rt->table->shared_pool, flags, err);
}

static void on_call_done(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        StorageRuntime *rt = userdata;
        Queued *q = queue_pop(&rt->queue);

        rt->is_calling = false;
        if (q)
                queued_finish(q, body, len, err);
        if (err && rt->status.state == STORAGE_UNRESPONSIVE)
                queue_fail(&rt->queue, err);
        runtime_advance(rt);
}

static void on_call_progress(void *userdata, uint64_t done, uint64_t total)
{
        StorageRuntime *rt = userdata;

        if (rt->queue.head && rt->queue.head->call.progress)
                rt->queue.head->call.progress(rt->queue.head->call.userdata, done, total);
}

static int on_call_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        StorageRuntime *rt = userdata;

        return rt->queue.head && rt->queue.head->call.ask
                       ? rt->queue.head->call.ask(rt->queue.head->call.userdata, question, ret, err)
                       : 0;
}

/* The activation before the first call that needs it. If it fails, that call fails. */
static void on_activated(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        StorageRuntime *rt = userdata;
        Queued *q;

        (void) body;
        (void) len;
        rt->is_calling = false;
        rt->is_activated = !err;
        if (!err) {
                rt->activation_pause_usec = rt->activation_usec = 0;
                runtime_advance(rt);
                return;
        }
        rt->activation_pause_usec = next_pause(rt->activation_pause_usec,
                                               err->code == -ESTALE ? STALE_PAUSE_MAX_USEC : ACTIVATION_PAUSE_MAX_USEC);
        rt->activation_usec = now_usec() + rt->activation_pause_usec;
        if (rt->status.state != STORAGE_UNRESPONSIVE || err->code != -ETIMEDOUT)
                runtime_set_state(rt, err->code == -ETIMEDOUT ? STORAGE_UNRESPONSIVE : STORAGE_INACTIVE, err->text);
        runtime_report(rt);
        q = queue_pop(&rt->queue);
        if (q)
                queued_finish(q, NULL, 0, err);
        if (!rt->is_refreshing)
                runtime_look_again(rt, PAUSE_MIN_USEC);
        runtime_advance(rt);
}

/* A failure of the batch fails none of its activations, unless the storage has stopped answering. */
static void on_batch_prepared(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        StorageRuntime *rt = userdata;

        (void) body, (void) len;
        rt->is_calling = false;
        if (err && err->code != -EOPNOTSUPP)
                log_full(LOG_INFO, 0, &(LogContext) { .storage = rt->id }, "activating volumes one by one: %s",
                         err->text);
        if (err && rt->status.state == STORAGE_UNRESPONSIVE)
                queue_fail(&rt->queue, err);
        runtime_advance(rt);
}

/*
 * Starts what the head of the queue needs next: the storage's activation, the preparation of a batch, or the call
 * itself. No activation waits for a batch to fill. A batch consists of those that have come while the worker was busy.
 */
static int runtime_call_worker(StorageRuntime *rt, struct storaged_error *err)
{
        const Queued *q = rt->queue.head;
        const bool activates_storage = q->call.needs_activation && !rt->is_activated;
        AUTO_JSON *batch = activates_storage ? NULL : queue_form_batch(&rt->queue);
        WorkerCall call = { .fd = -1, .timeout_usec = q->call.timeout_usec, .userdata = rt };

        if (activates_storage) {
                call.op = "activate";
                call.timeout_usec = ACTIVATE_TIMEOUT_USEC;
                call.done = on_activated;
        } else if (batch) {
                call.op = "prepare_activations";
                call.args = batch;
                call.done = on_batch_prepared;
        } else {
                call.op = q->op;
                call.args = q->args;
                call.fd = q->fd;
                call.done = on_call_done;
                call.progress = on_call_progress;
                call.ask = on_call_ask;
        }
        return worker_call(rt->pool_client.worker, &call, err);
}

/* Gives the next call to the worker, if there is one and the worker is free. */
static void runtime_advance(StorageRuntime *rt)
{
        while (rt->queue.head && !rt->is_calling) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                int r = runtime_get_worker(rt, &err);

                if (r == POOL_CLIENT_E_WAITING)
                        return;
                if (r >= 0 && runtime_call_worker(rt, &err) >= 0) {
                        rt->is_calling = true;
                        return;
                }
                queued_finish(queue_pop(&rt->queue), NULL, 0, &err);
        }
        if (!rt->is_calling)
                pool_client_release(&rt->pool_client);
        if (rt->is_retired && !rt->queue.head && !rt->is_lingering)
                runtime_bury(rt);
}

/* --- refreshing the state */

static bool runtime_submit_refresh(StorageRuntime *rt, bool needs_activation);

/* Once each time that the health check is raised: if the repair fails, the administrator has to do it. */
static void runtime_repair(StorageRuntime *rt)
{
        bool is_raised = rt->status.repairs[0] != '\0';
        const StorageConfig *s = config_find(rt->table->core->config, rt->id);

        if (is_raised && !rt->is_repair_tried && s)
                MODULES_NOTIFY(repair_offered, rt->table->core, s, rt->status.repairs);
        rt->is_repair_tried = is_raised;
}

static void runtime_set_active(StorageRuntime *rt, json_object *status)
{
        const char *repairs = json_get_string(status, "repairs");

        rt->status.latency_usec = json_get_uint(status, "usec", 0);
        rt->status.last.total_bytes = rt->status.total_bytes = json_get_uint(status, "total", 0);
        rt->status.last.avail_bytes = rt->status.avail_bytes = json_get_uint(status, "avail", 0);
        rt->status.last.used_bytes = rt->status.used_bytes = json_get_uint(status, "used", 0);
        rt->status.space = space_read(status);
        rt->status.last.time = (uint64_t) time(NULL);
        (void) snprintf(rt->status.repairs, sizeof(rt->status.repairs), "%s", repairs ? repairs : "");
        runtime_set_state(rt, STORAGE_ACTIVE, json_get_string(status, "reason"));
        runtime_repair(rt);
}

static void on_status(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        StorageRuntime *rt = userdata;
        AUTO_JSON *status = NULL;

        if (rt->is_retired || (err && rt->is_closing)) {
                /* this says nothing about the storage */
        } else if (err) {
                bool silent = is_silence(err->code) || (err->code == -EAGAIN && rt->n_hangs > 0);

                runtime_set_state(rt, silent ? STORAGE_UNRESPONSIVE : STORAGE_INACTIVE, err->text);
        } else if (json_parse(body, len, &status) < 0) {
                runtime_set_state(rt, STORAGE_INACTIVE,
                                  MSG(WORKER_SENT_INVALID_STATUS, "its worker sent an invalid status"));
        } else if (json_get_int(status, "active", 0)) {
                runtime_set_active(rt, status);
        } else {
                /* It can be reached but is not activated: activate it, unless that has just failed. */
                if (rt->type->is_probed && !rt->is_activated && now_usec() >= rt->activation_usec &&
                    runtime_submit_refresh(rt, true))
                        return;
                if (rt->activation_pause_usec == 0 || rt->status.state != STORAGE_INACTIVE)
                        runtime_set_state(rt, STORAGE_INACTIVE, json_get_string(status, "reason"));
                rt->status.checked_usec = now_usec();
                rt->is_activated = false;
        }
        refresh_end(rt);
}

/* Every third try is patient, which tells a slow storage from a dead one. It stays so while the answers are slow. */
static bool may_be_slow(const StorageRuntime *rt)
{
        return rt->n_hangs > 0 ? rt->n_hangs % 3 == 2 : rt->status.latency_usec > STATUS_TIMEOUT_USEC / 2;
}

/* Puts a status call at the head of the queue, so that it does not wait for other calls. */
static bool runtime_submit_refresh(StorageRuntime *rt, bool needs_activation)
{
        StorageCall call = { .op = "status",
                             .fd = -1,
                             .timeout_usec = may_be_slow(rt) ? SLOW_STATUS_TIMEOUT_USEC : STATUS_TIMEOUT_USEC,
                             .needs_activation = needs_activation,
                             .done = on_status,
                             .userdata = rt };
        Queued *q = queued_new(&call);

        if (!q)
                return false;
        queue_push_front(&rt->queue, q, rt->is_calling);
        runtime_advance(rt);
        return true;
}

static void runtime_refresh_alone(StorageRuntime *rt)
{
        if (!runtime_submit_refresh(rt, !rt->type->is_probed))
                refresh_end(rt);
}

static void on_surveyed(void *userdata, json_object *status)
{
        StorageRuntime *rt = userdata;

        if (!json_get_int(status, "active", 0)) {
                runtime_refresh_alone(rt);
                return;
        }
        runtime_set_active(rt, status);
        refresh_end(rt);
}

static void runtime_refresh(StorageRuntime *rt)
{
        StorageTable *t = rt->table;
        bool can_survey = rt->type->is_pooled && rt->is_activated && rt->status.state == STORAGE_ACTIVE &&
                          !rt->pool_client.worker && !rt->queue.head && !may_be_slow(rt);

        if (rt->is_refreshing)
                return;
        rt->is_refreshing = true;
        rt->status.asked_usec = now_usec();
        if (is_behind_inspection(rt))
                runtime_look_again(rt, STATUS_TIMEOUT_USEC);
        if (!can_survey ||
            !status_batch_add(status_batch_get(&t->surveys, t->core, t->shared_pool, rt->type), &rt->batch))
                runtime_refresh_alone(rt);
}

static void runtime_enqueue(StorageRuntime *rt, Queued *q)
{
        queue_push(&rt->queue, q);
        if (status_batch_cancel(&rt->batch)) /* its answer could arrive after this call has made it obsolete */
                runtime_refresh_alone(rt);
        runtime_advance(rt);
}

void storage_refresh(Core *c, const StorageConfig *s, void (*fn)(void *userdata), void *userdata)
{
        StorageRuntime *rt = runtime_find(c->storages, s->id);
        Waiter w = { fn, userdata };

        if (!rt || VEC_PUSH(&rt->waiters, w) < 0) {
                fn(userdata);
                return;
        }
        runtime_refresh(rt);
}

const StorageStatus *storage_get_status(Core *c, const StorageConfig *s)
{
        static const StorageStatus nothing = { 0 };
        StorageRuntime *rt = runtime_find(c->storages, s->id);

        return rt ? &rt->status : &nothing;
}

bool storage_is_busy(Core *c, const char *id)
{
        const StorageRuntime *rt = runtime_find(c->storages, id);

        for (const Queued *q = rt ? rt->queue.head : NULL; q; q = q->next)
                if (q->call.done != on_status)
                        return true;
        return false;
}

void storage_touch(Core *c, const char *id)
{
        StorageRuntime *rt = runtime_find(c->storages, id);

        if (rt && rt->status.state == STORAGE_ACTIVE)
                rt->status.checked_usec = 0;
}

static void on_cleaned_up(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        (void) userdata;
        (void) body;
        (void) len;
        if (err && err->code != -ECANCELED)
                log_warning("%s", err->text); /* the next activation does it again */
}

void storage_clean_up(Core *c, const char *id)
{
        StorageCall call = { .op = "activate", .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC, .done = on_cleaned_up };
        StorageRuntime *rt = runtime_find(c->storages, id);
        Queued *q = !rt || rt->status.state == STORAGE_UNRESPONSIVE ? NULL : queued_new(&call);

        if (!q)
                return;
        runtime_enqueue(rt, q);
}

int storage_submit(Core *c, const StorageConfig *s, const StorageCall *call, struct storaged_error *err)
{
        StorageRuntime *rt = runtime_find(c->storages, s->id);
        Queued *q;

        if (!rt)
                return error_set(err, -ENOENT, MSG(STORAGE_NOT_IN_USE_NODE, "storage '%s' is not in use on node '%s'"),
                                 s->id, c->node);
        if (call->is_pure && (rt->queue.head || rt->is_refreshing || rt->status.state == STORAGE_UNRESPONSIVE)) {
                int r = oneshot_run(c, s->type, s, call, NULL, err);

                if (r != -EAGAIN || rt->status.state == STORAGE_UNRESPONSIVE)
                        return r; /* else a limit is reached, and the call takes its turn */
        }
        if (rt->status.state == STORAGE_UNRESPONSIVE)
                return error_set(err, -ETIMEDOUT,
                                 PUBLIC_MSG(STORAGE_UNRESPONSIVE, "storage '%s' has been unresponsive for %.0f s: %s",
                                            storage, seconds, reason),
                                 s->id, (double) (now_usec() - rt->status.since_usec) / USEC_PER_SEC,
                                 rt->status.reason);
        q = queued_new(call);
        if (!q)
                return error_set(err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), s->id);
        if (s->type->is_probed && q->call.needs_activation && !rt->is_activated)
                rt->activation_usec = 0; /* a user wants it: don't wait for the next retry */
        runtime_enqueue(rt, q);
        return 0;
}

/* --- waiting through a stall */

bool storage_may_be_stalled(Core *c, const char *id)
{
        const StorageRuntime *rt = runtime_find(c->storages, id);

        if (!rt)
                return false;
        if (rt->status.state == STORAGE_UNRESPONSIVE)
                return now_usec() - rt->status.since_usec < c->stall_wait_s * USEC_PER_SEC;
        /* A status that times out takes the calls behind it along. */
        return rt->is_refreshing && (!rt->queue.head || rt->queue.head->call.done == on_status);
}

void storage_note_stall(Core *c, const char *id)
{
        StorageRuntime *rt = runtime_find(c->storages, id);

        if (rt)
                rt->last_stall_usec = now_usec();
}

bool storage_has_stalled_since(Core *c, const char *id, uint64_t usec)
{
        const StorageRuntime *rt = runtime_find(c->storages, id);

        return rt && rt->last_stall_usec > usec;
}

static void on_awaited(void *call)
{
        job_call_done(call, NULL, NULL);
}

static int await_refresh(Job *j, const char *id, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        StorageRuntime *rt = runtime_find(c->storages, id);
        JobCall *call;

        if (!rt || !config_find(c->config, id))
                return 0;
        call = job_call_new(j, err, "waiting for storage '%s' to answer", id);
        if (!call)
                return err->code;
        if (rt->n_hangs > 0)
                rt->retry_usec = 0;
        storage_refresh(c, config_find(c->config, id), on_awaited, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

/* The pause counts from the last answer, so all who wait share one try. */
static int refresh_after_pause(Job *j, const char *id, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageRuntime *rt = runtime_find(c->storages, id);
        uint64_t now = now_usec(), due = rt && !rt->is_refreshing ? rt->status.checked_usec + STALL_PAUSE_USEC : 0;
        int r = due > now ? job_sleep(j, due - now, err) : 0;

        rt = runtime_find(c->storages, id);
        if (r < 0 || !rt || (rt->status.state == STORAGE_ACTIVE && !rt->is_refreshing))
                return r;
        return await_refresh(j, id, err);
}

static enum storage_state get_state(Core *c, const char *id)
{
        const StorageRuntime *rt = runtime_find(c->storages, id);

        return rt ? rt->status.state : STORAGE_UNKNOWN;
}

int job_storage_await(Job *j, const char *id, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        bool has_stalled = get_state(c, id) == STORAGE_UNRESPONSIVE;
        int r = 0;

        if (!has_stalled && (get_state(c, id) == STORAGE_ACTIVE || storage_may_be_stalled(c, id)))
                r = await_refresh(j, id, err);
        while (r >= 0 && get_state(c, id) == STORAGE_UNRESPONSIVE && storage_may_be_stalled(c, id)) {
                has_stalled = true;
                r = refresh_after_pause(j, id, err);
        }
        /* The call that sat through the stall may have ended with an error, although the storage is back. */
        return r >= 0 && has_stalled && get_state(c, id) == STORAGE_INACTIVE ? refresh_after_pause(j, id, err) : r;
}

/* --- the table */

static void runtime_free(StorageRuntime *rt, const char *why)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) error_set(&err, -ECANCELED, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), rt->id, why);
        rt->is_closing = true;
        rt->is_calling = true; /* no further call is begun */
        pool_client_drop(&rt->pool_client);
        rt->timer = sd_event_source_disable_unref(rt->timer);
        rt->burial = sd_event_source_disable_unref(rt->burial);
        queue_fail(&rt->queue, &err); /* a running refresh is one of them and answers those who wait */
        if (status_batch_cancel(&rt->batch))
                refresh_end(rt);
        rt->table->n_unknown -= rt->status.state == STORAGE_UNKNOWN;
        VEC_DEINIT(&rt->waiters);
        json_object_put(rt->start);
        free(rt->id);
        free(rt);
}

static int on_burial(sd_event_source *source, void *userdata)
{
        StorageRuntime *rt = userdata;
        StorageTable *t = rt->table;

        (void) source;
        for (size_t i = 0; i < t->retired.n; i++)
                if (t->retired.items[i] == rt) {
                        VEC_REMOVE(&t->retired, i);
                        break;
                }
        runtime_free(rt, "its definition has changed");
        return 0;
}

/* Deferred, because the caller still uses it. */
static void runtime_bury(StorageRuntime *rt)
{
        if (!rt->burial && sd_event_add_defer(rt->table->core->event, &rt->burial, on_burial, rt) < 0)
                rt->burial = NULL; /* it stays until the daemon ends */
}

static void runtime_let_go(StorageRuntime *rt);

static const char *runtime_get_path(const StorageRuntime *rt)
{
        return json_get_string(json_get(rt->start, "config"), "path");
}

/* By this storage again, or by another one that was defined on its mount. */
static bool is_needed_again(const StorageRuntime *rt)
{
        if (!runtime_get_path(rt))
                return runtime_find(rt->table, rt->id);
        for (size_t i = 0; i < rt->table->items.n; i++) {
                const char *rest = str_skip(runtime_get_path(rt->table->items.items[i]) ?: "", runtime_get_path(rt));

                if (rest && (*rest == '\0' || *rest == '/'))
                        return true;
        }
        return false;
}

static int on_linger_over(sd_event_source *source, uint64_t usec, void *userdata)
{
        StorageRuntime *rt = userdata;

        (void) source, (void) usec;
        rt->is_lingering = false;
        if (!is_needed_again(rt))
                runtime_let_go(rt);
        runtime_advance(rt);
        return 0;
}

static void on_let_go(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        StorageRuntime *rt = userdata;
        bool is_first = !rt->timer;

        (void) body, (void) len;
        if (!err || err->code == -EOPNOTSUPP || err->code == -ECANCELED)
                return;
        /* An error about the path: the mount is not ours. */
        if (!rt->is_closing && (runtime_get_path(rt) || err->code == -EBUSY) && !str_eq(err->param, "path")) {
                rt->pause_usec = next_pause(is_first ? 0 : rt->pause_usec, LET_GO_PAUSE_MAX_USEC);
                rt->timer = sd_event_source_disable_unref(rt->timer);
                rt->is_lingering = sd_event_add_time_relative(rt->table->core->event, &rt->timer, CLOCK_MONOTONIC,
                                                              rt->pause_usec, 0, on_linger_over, rt) >= 0;
        }
        if (is_first)
                log_warning("%s%s", err->text, rt->is_lingering ? "; storaged keeps trying" : "");
}

/* Deactivates a network storage that was removed or disabled, or is no longer for this node, whoever changed that. */
static void runtime_let_go(StorageRuntime *rt)
{
        const StorageConfig *s = config_find(rt->table->core->config, rt->id);
        StorageCall call = {
                .op = "deactivate", .fd = -1, .timeout_usec = ACTIVATE_TIMEOUT_USEC, .done = on_let_go, .userdata = rt
        };
        Queued *q;

        if (!rt->type->is_probed || (!rt->is_retired && s && storage_config_is_usable_on(s, rt->table->core->node)))
                return;
        q = queued_new(&call);
        if (q)
                queue_push(&rt->queue, q);
}

/* Calls that were begun with the old definition are finished with it. */
static void runtime_retire(StorageRuntime *rt)
{
        runtime_let_go(rt);
        if (!rt->queue.head || VEC_PUSH(&rt->table->retired, rt) < 0) {
                runtime_free(rt, "its definition has changed");
                return;
        }
        rt->is_retired = true;
        rt->timer = sd_event_source_disable_unref(rt->timer);
        runtime_advance(rt);
}

static int runtime_new(StorageTable *t, const StorageConfig *s, json_object *start)
{
        StorageRuntime *rt = calloc(1, sizeof(*rt));

        if (!rt)
                return -ENOMEM;
        rt->table = t;
        rt->type = s->type;
        rt->id = strdup(s->id);
        queue_init(&rt->queue);
        if (!rt->id || VEC_PUSH(&t->items, rt) < 0) {
                free(rt->id);
                free(rt);
                return -ENOMEM;
        }
        strmap_add(&t->by_id, &rt->by_id, rt->id, rt);
        t->n_unknown++;
        rt->start = json_object_get(start);
        rt->batch = (StatusBatchEntry) { .start = start, .done = on_surveyed, .userdata = rt };
        rt->pool_client = (PoolClient) { .is_pooled = s->type->is_pooled, .served = on_served, .evicted = on_evicted };
        rt->pool_client.spec = (WorkerSpec) { .plugin_path = s->type->plugin_path,
                                              .label = rt->id,
                                              .is_lasting = true,
                                              .start = start,
                                              .gone = on_gone,
                                              .log = on_log,
                                              .userdata = rt };
        runtime_refresh(rt);
        return 0;
}

static bool runtime_is_current(StorageTable *t, const StorageRuntime *rt)
{
        const StorageConfig *s = config_find(t->core->config, rt->id);
        AUTO_JSON *start = NULL;

        if (!s || !storage_config_is_usable_on(s, t->core->node) || s->type != rt->type)
                return false;
        start = storage_start_args(t->core, s);
        return start && json_object_equal(start, rt->start);
}

int storage_table_new(StorageTable **ret, Core *c)
{
        AUTO(storage_table_freep) StorageTable *t = calloc(1, sizeof(*t));
        int r = t ? shared_pool_new(&t->shared_pool, c->workers, c->event) : -ENOMEM;

        if (r < 0)
                return r;
        t->core = c;
        *ret = TAKE(t);
        return 0;
}

StorageTable *storage_table_free(StorageTable *t)
{
        if (!t)
                return NULL;
        strmap_deinit(&t->by_id); /* first, because a callback may ask for a storage again */
        while (t->items.n > 0)
                runtime_free(t->items.items[--t->items.n], MSG(STORAGED_STOPS, "storaged stops"));
        while (t->retired.n > 0)
                runtime_free(t->retired.items[--t->retired.n], MSG(STORAGED_STOPS, "storaged stops"));
        status_batch_free_all(&t->surveys);
        (void) shared_pool_free(t->shared_pool);
        VEC_DEINIT(&t->items);
        VEC_DEINIT(&t->retired);
        free(t);
        return NULL;
}

void storage_table_sync(StorageTable *t)
{
        for (size_t i = t->items.n; i-- > 0;) {
                StorageRuntime *rt = t->items.items[i];

                if (runtime_is_current(t, rt))
                        continue;
                VEC_REMOVE(&t->items, i);
                strmap_remove(&t->by_id, &rt->by_id);
                runtime_retire(rt);
        }
        for (size_t i = 0; i < t->core->config->n_storages; i++) {
                const StorageConfig *s = t->core->config->storages[i];
                AUTO_JSON *start = NULL;

                if (!storage_config_is_usable_on(s, t->core->node) || runtime_find(t, s->id))
                        continue;
                start = storage_start_args(t->core, s);
                if (!start || runtime_new(t, s, start) < 0)
                        log_error("storage '%s': out of memory", s->id);
        }
}
