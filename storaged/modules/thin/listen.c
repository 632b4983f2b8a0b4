/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Listens for the guests' write threshold events. One helper process listens to libvirt, and another to all QEMUs that
 * have a monitor for our events. A call to a helper returns with the first event, or after a few seconds. Events only
 * speed up the reaction: the polling in watch.c covers any lost event.
 */
#include <sys/param.h>

#include "modules/thin/module-state.h"
#include "modules/thin/watch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static bool sends_events(const ThinGuest *g, enum guest_agent agent)
{
        return thin_guest_get_agent(g) == agent && (g->events || agent == AGENT_LIBVIRT);
}

static bool has_senders(const ThinWatch *w, enum guest_agent agent)
{
        VEC_EACH (g, &w->guests)
                if (sends_events(*g, agent))
                        return true;
        return false;
}

/* Returns the name by which events refer to the guest. */
static const char *get_source(const ThinGuest *g)
{
        return thin_guest_get_agent(g) == AGENT_LIBVIRT ? g->process.uuid : g->events;
}

static void note_event(ThinWatch *w, json_object *event)
{
        const char *alert = json_get_string(event, "alert");

        VEC_EACH (d, &w->disks) {
                if (!d->guest || !str_eq(get_source(d->guest), json_get_string(event, "source")))
                        continue;
                if (alert && str_eq(d->alert, alert)) {
                        d->fill.end = MAX(d->fill.end, json_get_uint(event, "end", 0));
                        d->alert[0] = '\0';
                }
                thin_poll_guest(d->guest, MAX(now_usec(), d->guest->asked_usec + THIN_POLL_USEC));
        }
}

static int listen_once(Job *j, ThinLane *lane, struct storaged_error *err)
{
        ThinWatch *w = thin_module_state(job_get_core(j))->watch;
        AUTO_JSON *sockets = json_empty_object(), *answer = NULL;
        int r;

        VEC_EACH (g, &w->guests)
                if (lane->agent == AGENT_QEMU && sends_events(*g, AGENT_QEMU))
                        JSON_SET(sockets, J_UINT((*g)->events, (*g)->process.pid));
        r = job_agent_held(j, &lane->hold, lane->agent, "listen", NULL, sockets, &answer, err);
        VEC_EACH (g, &w->guests)
                if (sends_events(*g, lane->agent))
                        (*g)->is_heard = r >= 0 && (lane->agent == AGENT_LIBVIRT ||
                                                    json_get(json_get(answer, "heard"), (*g)->events));
        JSON_EACH (event, json_get(answer, "events")) {
                note_event(w, event);
                thin_plan(job_get_core(j));
        }
        return r;
}

static int run_listener(Job *j, void *data, struct storaged_error *err)
{
        ThinLane *lane = data;
        int r = 0;

        while (r >= 0 && has_senders(thin_module_state(job_get_core(j))->watch, lane->agent))
                r = listen_once(j, lane, err);
        qmp_hold_deinit(&lane->hold);
        /* After a failure, keep this listener marked as busy, because its background task will run it again. */
        lane->is_busy = r < 0;
        return r;
}

static const BackgroundTask listen_background_task = {
        .name = "listen",
        .run = run_listener,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "can't get events from %s, so its thin disks are polled",
};

void thin_listen(Core *c)
{
        for (enum guest_agent agent = 0; agent < AGENT_MAX; agent++) {
                ThinLane *lane = &thin_module_state(c)->watch->listeners[agent];

                if (lane->is_busy || !has_senders(thin_module_state(c)->watch, agent))
                        continue;
                lane->agent = agent;
                lane->is_busy = true;
                if (background_task_add(c, &listen_background_task, agent == AGENT_LIBVIRT ? "libvirt" : "QEMU", lane) <
                    0)
                        lane->is_busy = false;
        }
}
