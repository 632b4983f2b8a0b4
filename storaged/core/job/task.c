/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tasks: long work with a record that outlives it. The store owns all records; whoever does the work uses one from
 * task_new() to task_finish(). A record is a log file and, in memory, progress, result and end. Clients need not poll:
 * each wait is a timer that fires early if there are news. A task does not fail because its record can't be written, so
 * that one can free space on a full disk: such a record exists only in memory, and storaged's log says so.
 */
#include "core/job/task.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/parse.h"
#include "core/job/task-record.h"

#define WAIT_MAX_USEC (3600 * USEC_PER_SEC)
#define UPID_TRIES 4096

/* Field 22 of /proc/self/stat. Count from the end of the command, which may contain spaces and parentheses. */
static uint64_t own_start_ticks(void)
{
        AUTO(freep) char *text = NULL;
        char *p, *save = NULL;
        uint64_t v;

        if (fs_read_file("/proc/self/stat", 4096, &text, NULL) < 0)
                return 0;
        p = strrchr(text, ')');
        p = p ? strtok_r(p + 1, " ", &save) : NULL;
        for (int field = 3; p && field < 22; field++)
                p = strtok_r(NULL, " ", &save);
        return p && parse_u64(p, &v) == 0 ? v & 0xffffffffu : 0;
}

Task *task_record_free(Task *t)
{
        if (!t)
                return NULL;
        closep(&t->fd);
        free(t->exit_status);
        (void) json_object_put(t->object);
        (void) json_object_put(t->steps);
        free(t->error);
        (void) json_object_put(t->result);
        free(t);
        return NULL;
}

int task_store_new(TaskStore **ret, const Paths *paths, const char *node, sd_event *event, struct storaged_error *err)
{
        AUTO(task_store_freep) TaskStore *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TAILQ_INIT(&s->waits);
        s->event = sd_event_ref(event);
        s->dir = strdup(paths->tasks);
        s->node = strdup(node);
        if (!s->dir || !s->node)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        s->pstart = own_start_ticks();
        r = fs_mkdir_p(s->dir, 0755);
        if (r >= 0)
                r = task_store_load(s);
        if (r == -ENOSPC || r == -EDQUOT || r == -EROFS) {
                (void) log_error_errno(r, "can't store task records in %s: they are only kept in memory", s->dir);
                r = 0;
        }
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_OPEN_TASK_RECORDS, "can't open the task records in %s: %s"), s->dir,
                                 strerror(-r));
        task_results_load(s, paths);
        *ret = TAKE(s);
        return 0;
}

static TaskWait *task_wait_free(TaskWait *w)
{
        TAILQ_REMOVE(&w->store->waits, w, entry);
        (void) sd_event_source_disable_unref(w->timer);
        free(w);
        return NULL;
}

static void task_end(Task *t, const char *exit_status)
{
        t->exit_status = strdup(exit_status);
        if (t->exit_status) {
                for (char *c = t->exit_status; (c = strpbrk(c, "\r\n"));)
                        *c = ' ';
                task_log_clean(t->exit_status);
        }
        task_log_end(t, t->exit_status ? t->exit_status : MSG(OUT_OF_MEMORY, "out of memory"));
        task_end_step(t, str_eq(exit_status, "OK") ? "done" : "failed");
        t->is_running = false;
        t->cancel = NULL;
        t->step = NULL;
        t->end_time = (int64_t) time(NULL);
        t->end_order = ++t->store->n_ended;
        task_news(t);
}

void task_store_begin_close(TaskStore *s)
{
        if (s)
                s->is_closing = true;
}

TaskStore *task_store_free(TaskStore *s)
{
        if (!s)
                return NULL;
        for (size_t i = 0; i < s->tasks.n; i++)
                if (s->tasks.items[i]->is_running)
                        task_end(s->tasks.items[i], TASK_INTERRUPTED);
        for (TaskWait *w; (w = TAILQ_FIRST(&s->waits));) {
                void (*fn)(void *userdata) = w->fn;
                void *userdata = w->userdata;

                (void) task_wait_free(w);
                fn(userdata);
        }
        task_results_save(s);
        for (size_t i = 0; i < s->tasks.n; i++)
                (void) task_record_free(s->tasks.items[i]);
        VEC_DEINIT(&s->tasks);
        (void) sd_event_unref(s->event);
        free(s->dir);
        free(s->results);
        free(s->node);
        free(s);
        return NULL;
}

void task_store_watch(TaskStore *s, void (*fn)(void *userdata, const char *upid), void *userdata)
{
        s->on_news = fn;
        s->userdata = userdata;
}

uint64_t task_store_count_ended(const TaskStore *s, bool is_ok)
{
        return is_ok ? s->n_ok : s->n_failed;
}

unsigned task_store_count_running(const TaskStore *s, uint64_t begun_usec)
{
        unsigned n = 0;

        for (size_t i = 0; i < s->tasks.n; i++)
                n += s->tasks.items[i]->is_running && s->tasks.items[i]->begun_usec <= begun_usec;
        return n;
}

Task *task_store_find(const TaskStore *s, const char *upid)
{
        for (size_t i = s->tasks.n; i > 0; i--)
                if (strcmp(s->tasks.items[i - 1]->upid, upid) == 0)
                        return s->tasks.items[i - 1];
        return NULL;
}

/*
 * Finds a UPID that is not taken. Tasks of the same second differ in PSTART, the only field that clients don't
 * interpret.
 */
static int task_name(TaskStore *s, Task *t)
{
        if (t->fields.start != s->last_start) {
                s->last_start = t->fields.start;
                s->n_in_second = 0;
        }
        for (int i = 0; i < UPID_TRIES; i++) {
                int r;

                t->fields.pstart = s->pstart + s->n_in_second++;
                r = upid_format(&t->fields, t->upid);
                if (r < 0)
                        return r;
                if (task_store_find(s, t->upid))
                        continue;
                r = task_log_create(s, t);
                if (r == -EEXIST)
                        continue;
                if (r < 0)
                        log_full(LOG_WARNING, r, &(LogContext) { .task = t->upid },
                                 "can't create a record of the task in %s: it runs without a log", s->dir);
                return 0;
        }
        return -EEXIST;
}

static int fields_set(Upid *u, const char *node, const char *type, const char *id, const char *user)
{
        if (strlen(node) >= sizeof(u->node) || strlen(type) >= sizeof(u->type) || strlen(user) >= sizeof(u->user))
                return -EINVAL;
        u->pid = (uint32_t) getpid();
        u->start = (uint32_t) time(NULL);
        (void) snprintf(u->node, sizeof(u->node), "%s", node);
        (void) snprintf(u->type, sizeof(u->type), "%s", type);
        (void) snprintf(u->id, sizeof(u->id), "%s", id);
        (void) snprintf(u->user, sizeof(u->user), "%s", user);
        return 0;
}

int task_new(TaskStore *s, const char *type, const char *id, const char *user, Task **ret, struct storaged_error *err)
{
        AUTO(task_record_freep) Task *t = calloc(1, sizeof(*t));
        int r;

        if (!t)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        t->store = s;
        t->fd = -EBADF;
        t->seq = 1;
        t->begun_usec = now_usec();
        t->is_running = true;
        r = fields_set(&t->fields, s->node, type, id, user);
        if (r >= 0)
                r = task_name(s, t);
        if (r < 0)
                return error_set(
                        err, r, MSG(CANNOT_CREATE_TASK_TYPE_USER, "can't create a task of type '%s' for user '%s': %s"),
                        type, user, strerror(-r));
        /* A long id was cut: show what the UPID says. */
        (void) upid_parse(t->upid, &t->fields);
        if (VEC_PUSH(&s->tasks, t) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        log_full(LOG_INFO, 0, &(LogContext) { .task = t->upid }, "task starts");
        if (s->on_news)
                s->on_news(s->userdata, t->upid);
        *ret = TAKE(t);
        return 0;
}

const char *task_get_upid(const Task *t)
{
        return t->upid;
}

void task_news(Task *t)
{
        TaskWait *w;

        t->seq++;
        if (t->store->on_news)
                t->store->on_news(t->store->userdata, t->upid);
        TAILQ_FOREACH (w, &t->store->waits, entry)
                if (w->task == t)
                        (void) sd_event_source_set_time(w->timer, 0);
}

#define SAMPLE_USEC (3 * USEC_PER_SEC)

static void task_sample(Task *t, uint64_t done)
{
        bool is_new = !t->has_progress || done < t->done;
        uint64_t now = now_usec();

        if (!is_new && now - t->samples[1].usec < SAMPLE_USEC)
                return;
        t->samples[0] = t->samples[1];
        t->samples[1].usec = now;
        t->samples[1].done = done;
        if (is_new)
                t->samples[0] = t->samples[1];
}

void task_progress(Task *t, uint64_t done, uint64_t total)
{
        if (!t->is_running || (t->has_progress && t->done == done && t->total == total))
                return;
        task_sample(t, done);
        t->has_progress = true;
        t->done = done;
        t->total = total;
        task_news(t);
}

void task_set_phase(Task *t, const char *phase)
{
        if (!t || strncmp(t->phase, phase ?: "", sizeof(t->phase) - 1) == 0)
                return;
        (void) snprintf(t->phase, sizeof(t->phase), "%s", phase ?: "");
        task_news(t);
}

void task_set_step(Task *t, const char *step)
{
        t->step = step;
}

void task_set_result(Task *t, json_object *result)
{
        (void) json_object_put(t->result);
        t->result = json_object_get(result);
}

static void task_tell_cancel(Task *t)
{
        if (t->is_stopping && t->cancel && !t->is_cancel_told && t->is_running) {
                t->is_cancel_told = true;
                t->cancel(t->cancel_userdata); /* this may end the task */
        }
}

void task_on_cancel(Task *t, void (*fn)(void *userdata), void *userdata)
{
        t->cancel = fn;
        t->cancel_userdata = userdata;
        task_tell_cancel(t);
}

static const char *exit_status_of(const Task *t, const struct storaged_error *err)
{
        if (!err)
                return "OK";
        if (err->code == -ECANCELED)
                return t->store->is_closing && !t->is_stopping ? TASK_INTERRUPTED : TASK_STOPPED;
        return err->text[0] ? err->text : strerror(err->code < 0 ? -err->code : EIO);
}

void task_finish(Task *t, const struct storaged_error *err)
{
        TaskStore *s = t->store;

        if (!t->is_running)
                return;
        (void) fault_point("task.before-end");
        if (err && (t->error = malloc(sizeof(*err))))
                *t->error = *err;
        task_end(t, exit_status_of(t, err));
        s->n_ok += !err;
        s->n_failed += !!err;
        log_full(err ? LOG_WARNING : LOG_INFO, 0, &(LogContext) { .task = t->upid }, "task ends: %s",
                 t->exit_status ? t->exit_status : "out of memory");
        task_store_trim(s); /* this never removes the task that has just ended */
}

int task_store_stop(TaskStore *s, const char *upid, struct storaged_error *err)
{
        Task *t = task_store_find(s, upid);

        if (!t)
                return error_set_param(err, -ENOENT, "upid", MSG(NO_SUCH_TASK, "no such task: '%.255s'"), upid);
        if (t->is_running && !t->is_stopping) {
                t->is_stopping = true;
                task_log(t, "stop requested");
                task_tell_cancel(t);
        }
        return 0;
}

static int on_wait(sd_event_source *source, uint64_t usec, void *userdata)
{
        TaskWait *w = userdata;
        void (*fn)(void *userdata) = w->fn;
        void *fn_userdata = w->userdata;

        (void) source;
        (void) usec;
        (void) task_wait_free(w); /* free it first, because fn may wait again */
        fn(fn_userdata);
        return 0;
}

int task_store_wait(TaskStore *s, const char *upid, uint64_t seen, uint64_t timeout_usec, void (*fn)(void *userdata),
                    void *userdata, struct storaged_error *err)
{
        Task *t = task_store_find(s, upid);
        uint64_t at = 0;
        TaskWait *w;
        int r;

        if (!t)
                return error_set_param(err, -ENOENT, "upid", MSG(NO_SUCH_TASK, "no such task: '%.255s'"), upid);
        if (t->is_running && t->seq <= seen)
                at = now_usec() + (timeout_usec < WAIT_MAX_USEC ? timeout_usec : WAIT_MAX_USEC);
        w = calloc(1, sizeof(*w));
        if (!w)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *w = (TaskWait) { .store = s, .task = t, .fn = fn, .userdata = userdata };
        TAILQ_INSERT_TAIL(&s->waits, w, entry);
        r = sd_event_add_time(s->event, &w->timer, CLOCK_MONOTONIC, at, USEC_PER_MSEC, on_wait, w);
        if (r < 0) {
                (void) task_wait_free(w);
                return error_set(err, r, MSG(CANNOT_WAIT_TASK, "can't wait for the task: %s"), strerror(-r));
        }
        return 0;
}
