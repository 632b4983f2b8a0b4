/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that fills up sends no event, so a monitored node has to look. One round runs at a time. */
#include "core/monitor/rounds.h"

#include "base/clock.h"
#include "base/timer.h"
#include "core/job/duty.h"
#include "core/monitor/monitor.h"
#include "core/monitor/notify-file.h"
#include "core/storage/storage.h"

#define PATIENCE_USEC (4 * USEC_PER_SEC) /* longer than the timeout of a status call */
#define SCRAPED_FOR_USEC (600 * USEC_PER_SEC)

bool rounds_are_scraped(const Monitor *m)
{
        return now_usec() < m->rounds.scraped_usec;
}

bool rounds_are_wanted(const Monitor *m)
{
        return !m->core->is_stopping && (m->config.is_always || m->config.n_usable > 0 || m->events.log ||
                                         rounds_are_scraped(m) || alarms_are_open(m));
}

static int on_impatient(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        if (m->rounds.call)
                job_call_done(TAKE(m->rounds.call), NULL, NULL);
        return 0;
}

static bool is_asking(const Monitor *m)
{
        return m->rounds.n_refreshing > 0 || duty_is_running(m->core, &inspection_duty);
}

void rounds_note_answer(Core *c)
{
        Monitor *m = c->monitor;

        if (m->rounds.call && !is_asking(m))
                job_call_done(TAKE(m->rounds.call), NULL, NULL);
}

static enum job_stop stop_waiting(void *data, bool is_end)
{
        Monitor *m = data;

        (void) is_end;
        m->rounds.call = NULL;
        return JOB_STOP_OVER;
}

/* A storage that is busy must not delay the alarms of the others, so this gives up after a while. */
static int wait_for_answers(Job *j, Monitor *m, struct storaged_error *err)
{
        AUTO(sd_event_source_disable_unrefp) sd_event_source *timer = NULL;

        if (!is_asking(m))
                return 0;
        m->rounds.call = job_call_new(j, err, "asking the storages");
        if (!m->rounds.call)
                return err->code;
        timer_arm(m->core->event, &timer, PATIENCE_USEC, on_impatient, m);
        return job_call_wait(m->rounds.call, stop_waiting, m, NULL, err);
}

static void on_refreshed(void *userdata)
{
        Core *c = userdata;

        if (!c->monitor) /* the storages outlive it */
                return;
        c->monitor->rounds.n_refreshing--;
        rounds_note_answer(c);
}

/* An unresponsive storage is asked by its own timer. */
static void refresh_storages(Monitor *m)
{
        Core *c = m->core;

        for (size_t i = 0; i < c->config->n_storages; i++) {
                if (storage_get_status(c, c->config->storages[i])->state == STORAGE_UNRESPONSIVE)
                        continue;
                m->rounds.n_refreshing++;
                storage_refresh(c, c->config->storages[i], on_refreshed, c);
        }
}

static int round_run(Job *j, void *data, struct storaged_error *err)
{
        Monitor *m = job_get_core(j)->monitor;
        int r;

        (void) data;
        (void) job_notify_file_read(j, err); /* the last configuration stays in force */
        job_alarms_read(j);
        if (!rounds_are_wanted(m)) {
                alarms_forget_suspects(m);
                return 0;
        }
        m->rounds.begun_usec = now_usec();
        refresh_storages(m);
        r = wait_for_answers(j, m, err);
        if (r < 0)
                return r;
        duty_begin(m->core, &inspection_duty);
        r = wait_for_answers(j, m, err);
        return r < 0 ? r : job_alarms_update(j, err);
}

static const Duty round_duty;

/* On a fixed grid, so that the history misses no minute. */
static void plan_next_round(Core *c)
{
        uint64_t interval = c->monitor->config.interval_s * USEC_PER_SEC;

        if (rounds_are_wanted(c->monitor))
                duty_want(c, &round_duty, interval - now_usec() % interval);
}

static const Duty round_duty = { "monitor", .run = round_run, .on_done = plan_next_round };

void rounds_begin(Monitor *m)
{
        duty_begin(m->core, &round_duty);
}

void rounds_request(Monitor *m)
{
        duty_want(m->core, &round_duty, 0);
}

void rounds_note_scrape(Monitor *m)
{
        WatchedStorage *w;

        if (!rounds_are_scraped(m)) {
                LIST_FOREACH (w, &m->storages.items, entry)
                        w->inspected_usec = 0;
                rounds_request(m);
        }
        m->rounds.scraped_usec = now_usec() + SCRAPED_FOR_USEC;
}
