/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs background tasks. A BackgroundTask is constant. Its changing state is created when the task is first scheduled,
 * so an idle daemon has neither memory nor a timer for the task.
 */
#include "core/job/background-task.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/timer.h"
#include "base/try.h"

#define REFUSED_USEC USEC_PER_SEC
#define PACE_FACTOR 5
/* the allowance that lets a rate-limited task run a short burst without delay */
#define PACE_CREDIT_USEC (2 * USEC_PER_SEC)
#define PACE_DELAY_MAX_USEC USEC_PER_SEC

typedef struct BackgroundTaskState {
        LIST_ENTRY(BackgroundTaskState) entry;
        Core *core;
        const BackgroundTask *background_task;
        char *id; /* the id that was passed to background_task_add(); NULL for an ordinary task */
        void *data;
        sd_event_source *timer;
        uint64_t pause_usec;
        uint64_t begun_usec;
        /*
         * A rate-limited task must stay idle in proportion to how long it has run. This is when the idle time for its
         * past runs ends.
         */
        uint64_t paid_usec;
        char *logged; /* the reason in the last warning */
        bool is_running;
        bool is_refused;    /* the job has not begun, because the node is at its limit of jobs */
        bool is_wanted;     /* the task became due again during this run */
        bool is_unfinished; /* this run has returned BACKGROUND_E_AGAIN */
} BackgroundTaskState;

static BackgroundTaskState *state_find(const Core *c, const BackgroundTask *d, const char *id)
{
        BackgroundTaskState *s;

        LIST_FOREACH (s, &c->background_task_states, entry)
                if (s->background_task == d && (id ? str_eq(s->id, id) : !s->id))
                        return s;
        return NULL;
}

static BackgroundTaskState *state_new(Core *c, const BackgroundTask *d)
{
        BackgroundTaskState *s = xcalloc(1, sizeof(*s));

        assert(d->run);
        *s = (BackgroundTaskState) { .core = c, .background_task = d };
        LIST_INSERT_HEAD(&c->background_task_states, s, entry);
        return s;
}

static void state_free(BackgroundTaskState *s)
{
        LIST_REMOVE(s, entry);
        (void) sd_event_source_disable_unref(s->timer);
        /* Don't free the data of a job that still hangs at shutdown, because a thread may still use it. */
        if (s->id && s->background_task->free_data && !s->is_running)
                s->background_task->free_data(s->data);
        free(s->logged);
        free(s->id);
        free(s);
}

static bool may_run(const Core *c)
{
        return !c->is_stopping && !c->is_passive;
}

/* Finds or creates the task's state. Returns NULL if no background task may run now. */
static BackgroundTaskState *state_get(Core *c, const BackgroundTask *d)
{
        BackgroundTaskState *s;

        if (!may_run(c))
                return NULL;
        s = state_find(c, d, NULL);
        return s ?: state_new(c, d);
}

static const char *state_get_id(const BackgroundTaskState *s)
{
        if (s->id)
                return s->id;
        return s->background_task->id ?: s->core->node;
}

/* --- running a background task once, and handling its result */

static int on_due(sd_event_source *timer, uint64_t usec, void *userdata);

static void run_after(BackgroundTaskState *s, uint64_t usec)
{
        uint64_t credit = now_usec() + PACE_CREDIT_USEC;

        if (may_run(s->core))
                timer_arm(s->core->event, &s->timer, MAX(usec, MAX(s->paid_usec, credit) - credit), on_due, s);
}

static void charge(BackgroundTaskState *s)
{
        uint64_t now = now_usec(), paid = MAX(s->paid_usec, s->begun_usec) + PACE_FACTOR * (now - s->begun_usec);

        s->paid_usec = MIN(paid, now + PACE_CREDIT_USEC + PACE_DELAY_MAX_USEC);
}

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        BackgroundTaskState *s = data;
        int r;

        (void) ret;
        s->is_refused = false;
        s->is_unfinished = false;
        TRY(job_check_stop(j, err));
        r = s->background_task->run(j, s->data, err);
        s->is_unfinished = r == BACKGROUND_E_AGAIN;
        return r;
}

static void log_result(BackgroundTaskState *s, const struct storaged_error *err)
{
        AUTO(freep) char *what = NULL;

        if (!s->background_task->failure)
                return;
        if (err && (err->code == -ECANCELED || str_eq(err->text, s->logged)))
                return;
        free(s->logged);
        s->logged = err ? xstrdup(err->text) : NULL;
        if (err) {
                what = xasprintf(s->background_task->failure, state_get_id(s));
                log_warning("%s: %s", what, err->text);
        }
}

static void on_ended(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        BackgroundTaskState *s = userdata;
        const BackgroundTask *d = s->background_task;
        bool is_done = !err && !s->is_unfinished;

        (void) reply;
        s->is_running = false;
        log_result(s, err);
        if (d->is_paced)
                charge(s);
        if (!s->is_refused)
                s->pause_usec = is_done ? 0 : MAX(d->retry_first_usec, MIN(2 * s->pause_usec, d->retry_max_usec));
        if (s->is_refused) /* retry with a timer, because the event that woke the task won't come again */
                run_after(s, REFUSED_USEC);
        else if (s->is_wanted)
                run_after(s, 0);
        else if (s->pause_usec > 0)
                run_after(s, s->pause_usec);
        else if (s->id) {
                state_free(s);
                return;
        } else if (d->period_usec > 0)
                run_after(s, d->period_usec);
        if (d->on_done)
                d->on_done(s->core);
}

static void begin(BackgroundTaskState *s)
{
        const JobSpec spec = { s->background_task->name, state_get_id(s), .is_vital = s->background_task->is_vital,
                               .run = run, .data = s };

        s->is_wanted = s->is_running;
        if (s->is_running)
                return;
        s->is_running = s->is_refused = true;
        s->begun_usec = now_usec();
        job_begin(s->core, &spec, on_ended, s);
}

static int on_due(sd_event_source *timer, uint64_t usec, void *userdata)
{
        (void) timer, (void) usec;
        begin(userdata);
        return 0;
}

/* --- scheduling and cancelling the runs of a background task */

void background_task_schedule(Core *c, const BackgroundTask *d, uint64_t usec)
{
        BackgroundTaskState *s = state_get(c, d);

        if (s)
                run_after(s, usec);
}

void background_task_begin(Core *c, const BackgroundTask *d)
{
        BackgroundTaskState *s = state_get(c, d);

        if (!s)
                return;
        background_task_cancel(c, d);
        begin(s);
}

void background_task_cancel(Core *c, const BackgroundTask *d)
{
        BackgroundTaskState *s = state_find(c, d, NULL);

        if (!s)
                return;
        s->timer = sd_event_source_disable_unref(s->timer);
        s->is_wanted = false;
}

void background_task_hurry(Core *c, const BackgroundTask *d)
{
        BackgroundTaskState *s = state_find(c, d, NULL);

        if (s)
                s->paid_usec = s->begun_usec = now_usec();
}

void background_task_reset_pause(Core *c, const BackgroundTask *d)
{
        BackgroundTaskState *s = state_find(c, d, NULL);

        if (!s)
                return;
        s->pause_usec = 0;
        free(TAKE(s->logged));
}

uint64_t background_task_get_pause(const Core *c, const BackgroundTask *d)
{
        const BackgroundTaskState *s = state_find(c, d, NULL);

        return s ? s->pause_usec : 0;
}

bool background_task_is_running(const Core *c, const BackgroundTask *d)
{
        const BackgroundTaskState *s = state_find(c, d, NULL);

        return s && s->is_running;
}

int background_task_add(Core *c, const BackgroundTask *d, const char *id, void *data)
{
        BackgroundTaskState *s;

        if (!may_run(c)) {
                if (d->free_data)
                        d->free_data(data);
                return -ECANCELED;
        }
        s = state_new(c, d);
        s->id = xstrdup(id);
        s->data = data;
        begin(s);
        return 0;
}

bool background_task_has(const Core *c, const BackgroundTask *d, const char *id)
{
        return state_find(c, d, id);
}

/* --- delivering the daemon's events to the background tasks */

static bool matches(const char *pattern, const char *path)
{
        size_t n = strcspn(pattern, "*");

        return !path || (strncmp(pattern, path, n) == 0 && (pattern[n] == '*' || path[n] == '\0'));
}

static bool is_woken_by(const BackgroundTask *d, const BackgroundEvent *e)
{
        for (const char *const *file = d->files; e->trigger == WAKE_ON_FILE && file && *file; file++)
                if (matches(*file, e->path))
                        return true;
        return d->wake_on & e->trigger;
}

static void notify(Core *c, const BackgroundEvent *e, bool is_first)
{
        for (const BackgroundTask *const *d = c->background_tasks; d && *d; d++) {
                if ((*d)->is_first != is_first || !is_woken_by(*d, e))
                        continue;
                if ((*d)->on_event)
                        (*d)->on_event(c, e);
                else
                        background_task_schedule(c, *d, (*d)->delay_usec);
        }
}

void background_tasks_notify(Core *c, const BackgroundEvent *e)
{
        notify(c, e, true);
        notify(c, e, false);
}

void background_tasks_end(Core *c)
{
        for (BackgroundTaskState *s = LIST_FIRST(&c->background_task_states), *next; s; s = next) {
                next = LIST_NEXT(s, entry);
                state_free(s);
        }
}
