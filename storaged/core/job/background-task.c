/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A Duty is constant. What changes is in a DutyState, which is made when the duty is first wanted, so an idle daemon
 * has neither memory nor timers for it. Every run but those of duty_begin() and duty_add() starts from the one timer.
 */
#include "core/job/background-task.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#include "base/log.h"
#include "base/timer.h"

#define REFUSED_USEC USEC_PER_SEC
#define PACE_FACTOR 5
#define PACE_CREDIT_USEC (2 * USEC_PER_SEC) /* a short burst is not delayed at all */
#define PACE_DELAY_MAX_USEC USEC_PER_SEC

typedef struct DutyState {
        LIST_ENTRY(DutyState) entry;
        Core *core;
        const Duty *duty;
        char *id; /* of its object, after duty_add(); else NULL */
        void *data;
        sd_event_source *timer;
        uint64_t pause_usec;
        uint64_t begun_usec;
        uint64_t paid_usec; /* if it is paced: when it has rested enough for all its runs */
        char *logged;       /* the reason in the last warning */
        bool is_running;
        bool is_refused;    /* its job has not begun: the node is at its limit of jobs */
        bool is_wanted;     /* it became due during this run */
        bool is_unfinished; /* this run has returned DUTY_E_AGAIN */
} DutyState;

static DutyState *state_find(const Core *c, const Duty *d, const char *id)
{
        DutyState *s;

        LIST_FOREACH (s, &c->duty_states, entry)
                if (s->duty == d && (id ? str_eq(s->id, id) : !s->id))
                        return s;
        return NULL;
}

static DutyState *state_new(Core *c, const Duty *d)
{
        DutyState *s = calloc(1, sizeof(*s));

        assert(d->run);
        if (!s)
                return NULL;
        *s = (DutyState) { .core = c, .duty = d };
        LIST_INSERT_HEAD(&c->duty_states, s, entry);
        return s;
}

static void state_free(DutyState *s)
{
        LIST_REMOVE(s, entry);
        (void) sd_event_source_disable_unref(s->timer);
        /* A job that hangs when storaged ends has left its data to a thread. */
        if (s->id && s->duty->free_data && !s->is_running)
                s->duty->free_data(s->data);
        free(s->logged);
        free(s->id);
        free(s);
}

static bool may_run(const Core *c)
{
        return !c->is_stopping && !c->is_passive;
}

/* NULL: it can't run. */
static DutyState *state_get(Core *c, const Duty *d)
{
        DutyState *s;

        if (!may_run(c))
                return NULL;
        s = state_find(c, d, NULL) ?: state_new(c, d);
        if (!s)
                log_error("out of memory: can't start the background job '%s'", d->name);
        return s;
}

static const char *state_get_id(const DutyState *s)
{
        return s->id ?: s->duty->id ?: s->core->node;
}

/* --- one run */

static int on_due(sd_event_source *timer, uint64_t usec, void *userdata);

static void run_after(DutyState *s, uint64_t usec)
{
        uint64_t credit = now_usec() + PACE_CREDIT_USEC;

        if (may_run(s->core))
                timer_arm(s->core->event, &s->timer, MAX(usec, MAX(s->paid_usec, credit) - credit), on_due, s);
}

static void charge(DutyState *s)
{
        uint64_t now = now_usec(), paid = MAX(s->paid_usec, s->begun_usec) + PACE_FACTOR * (now - s->begun_usec);

        s->paid_usec = MIN(paid, now + PACE_CREDIT_USEC + PACE_DELAY_MAX_USEC);
}

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        DutyState *s = data;
        int r;

        (void) ret;
        s->is_refused = false;
        r = job_check_stop(j, err) ?: s->duty->run(j, s->data, err);
        s->is_unfinished = r == DUTY_E_AGAIN;
        return r;
}

static void log_result(DutyState *s, const struct storaged_error *err)
{
        AUTO(freep) char *what = NULL;

        if (!s->duty->failure || (err && (err->code == -ECANCELED || str_eq(err->text, s->logged))))
                return;
        free(s->logged);
        s->logged = err ? strdup(err->text) : NULL;
        if (err && str_printf(&what, s->duty->failure, state_get_id(s)) >= 0)
                log_warning("%s: %s", what, err->text);
}

static void on_ended(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        DutyState *s = userdata;
        const Duty *d = s->duty;
        bool is_done = !err && !s->is_unfinished;

        (void) reply;
        s->is_running = false;
        log_result(s, err);
        if (d->is_paced)
                charge(s);
        if (!s->is_refused)
                s->pause_usec = is_done ? 0 : MAX(d->retry_first_usec, MIN(2 * s->pause_usec, d->retry_max_usec));
        if (s->is_refused) /* its event won't come again */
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

static void begin(DutyState *s)
{
        const JobSpec spec = { s->duty->name, state_get_id(s), .is_vital = s->duty->is_vital, .run = run, .data = s };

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

/* --- for the rooms */

void duty_want(Core *c, const Duty *d, uint64_t usec)
{
        DutyState *s = state_get(c, d);

        if (s)
                run_after(s, usec);
}

void duty_begin(Core *c, const Duty *d)
{
        DutyState *s = state_get(c, d);

        if (!s)
                return;
        duty_cancel(c, d);
        begin(s);
}

void duty_cancel(Core *c, const Duty *d)
{
        DutyState *s = state_find(c, d, NULL);

        if (!s)
                return;
        s->timer = sd_event_source_disable_unref(s->timer);
        s->is_wanted = false;
}

void duty_hurry(Core *c, const Duty *d)
{
        DutyState *s = state_find(c, d, NULL);

        if (s)
                s->paid_usec = s->begun_usec = now_usec();
}

void duty_reset_pause(Core *c, const Duty *d)
{
        DutyState *s = state_find(c, d, NULL);

        if (!s)
                return;
        s->pause_usec = 0;
        free(TAKE(s->logged));
}

uint64_t duty_get_pause(const Core *c, const Duty *d)
{
        const DutyState *s = state_find(c, d, NULL);

        return s ? s->pause_usec : 0;
}

bool duty_is_running(const Core *c, const Duty *d)
{
        const DutyState *s = state_find(c, d, NULL);

        return s && s->is_running;
}

int duty_add(Core *c, const Duty *d, const char *id, void *data)
{
        AUTO(freep) char *copy = strdup(id);
        DutyState *s = copy && may_run(c) ? state_new(c, d) : NULL;

        if (!s) {
                if (d->free_data)
                        d->free_data(data);
                return may_run(c) ? -ENOMEM : -ECANCELED;
        }
        s->id = TAKE(copy);
        s->data = data;
        begin(s);
        return 0;
}

bool duty_has(const Core *c, const Duty *d, const char *id)
{
        return state_find(c, d, id);
}

/* --- for the daemon */

static bool matches(const char *pattern, const char *path)
{
        size_t n = strcspn(pattern, "*");

        return !path || (strncmp(pattern, path, n) == 0 && (pattern[n] == '*' || path[n] == '\0'));
}

static bool is_woken_by(const Duty *d, const DutyEvent *e)
{
        for (const char *const *file = d->files; e->trigger == DUTY_ON_FILE && file && *file; file++)
                if (matches(*file, e->path))
                        return true;
        return d->wake_on & e->trigger;
}

static void notify(Core *c, const DutyEvent *e, bool is_first)
{
        for (const Duty *const *d = c->duties; d && *d; d++) {
                if ((*d)->is_first != is_first || !is_woken_by(*d, e))
                        continue;
                if ((*d)->on_event)
                        (*d)->on_event(c, e);
                else
                        duty_want(c, *d, (*d)->delay_usec);
        }
}

void duties_notify(Core *c, const DutyEvent *e)
{
        notify(c, e, true);
        notify(c, e, false);
}

void duties_end(Core *c)
{
        for (DutyState *s = LIST_FIRST(&c->duty_states), *next; s; s = next) {
                next = LIST_NEXT(s, entry);
                state_free(s);
        }
}
