/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that fills up sends no event, so a monitored node has to look. One round runs at a time. */
#include "core/monitor/rounds.h"

#include "base/clock.h"
#include "core/monitor/monitor.h"
#include "core/monitor/notify-file.h"
#include "core/monitor/timer.h"
#include "core/storage/status.h"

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

static void on_refreshed(void *call, const Reply *reply, const struct storaged_error *err)
{
        (void) reply;
        job_call_done(call, NULL, err);
}

static int refresh_storages(Job *j, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "refreshing the storages");

        if (!call)
                return err->code;
        status_query(job_get_core(j), &(StatusFilter) { .as_text = true }, on_refreshed, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

static int round_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Monitor *m = data;
        int r;

        (void) ret;
        (void) job_notify_file_read(j, err); /* the last configuration stays in force */
        job_alarms_read(j);
        if (!rounds_are_wanted(m)) {
                alarms_forget_suspects(m);
                return 0;
        }
        r = refresh_storages(j, err);
        if (r < 0)
                return r;
        inspection_request(m);
        return job_alarms_update(j, err);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata);

static void on_round_done(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Monitor *m = userdata;
        uint64_t interval = m->config.interval_s * USEC_PER_SEC;

        (void) reply, (void) err;
        m->rounds.is_running = false;
        if (m->rounds.is_requested)
                rounds_request(m);
        else if (rounds_are_wanted(m)) /* on a fixed grid, so that the history misses no minute */
                timer_arm(m->core->event, &m->rounds.timer, interval - now_usec() % interval, on_timer, m);
}

void rounds_begin(Monitor *m)
{
        const JobSpec spec = { .name = "monitor", .id = m->core->node, .run = round_run, .data = m };

        m->rounds.is_requested = m->rounds.is_running;
        if (m->rounds.is_running)
                return;
        m->rounds.timer = sd_event_source_disable_unref(m->rounds.timer);
        m->rounds.is_running = true;
        job_begin(m->core, &spec, on_round_done, m);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source, (void) usec;
        rounds_begin(userdata);
        return 0;
}

void rounds_request(Monitor *m)
{
        m->rounds.is_requested = true;
        if (!m->rounds.is_running)
                timer_arm(m->core->event, &m->rounds.timer, 0, on_timer, m);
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
