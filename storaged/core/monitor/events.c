/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Events are only made while somebody wants them, so a daemon without listeners has no work and no timer here. */
#include "core/monitor/events.h"

#include "base/clock.h"
#include "base/timer.h"
#include "core/monitor/monitor.h"
#include "wire/json.h"

#define WAKE_USEC (10 * USEC_PER_MSEC) /* a burst of events costs each listener one write */
#define BEAT_USEC (15 * USEC_PER_SEC)
#define LINGER_USEC (120 * USEC_PER_SEC)

static int on_wake(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        for (EventListener *l = LIST_FIRST(&m->events.listeners), *next; l; l = next) {
                next = LIST_NEXT(l, entry);
                l->wake(l->userdata);
        }
        relay_advance(m);
        return 0;
}

static void wake_soon(Monitor *m)
{
        timer_arm(m->core->event, &m->events.wake, WAKE_USEC, on_wake, m);
}

bool events_have_listeners(const Monitor *m)
{
        return m->events.n_listeners > 0 || now_usec() < m->events.linger_usec;
}

static int on_beat(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;
        EventListener *l;

        (void) source, (void) usec;
        if (!events_have_listeners(m) && !relay_is_feeding(m)) {
                m->events.log = event_log_free(m->events.log);
                return 0;
        }
        LIST_FOREACH (l, &m->events.listeners, entry)
                l->is_ping_due = true;
        wake_soon(m);
        timer_arm(m->core->event, &m->events.beat, BEAT_USEC, on_beat, m);
        return 0;
}

void events_check_rights(Monitor *m)
{
        AUTO(freep) char *path = NULL;
        FsSeen seen;

        if (!m->events.log || str_printf(&path, "%s/user.cfg", m->core->paths.cluster) < 0 ||
            fs_glance(path, &seen) < 0 || memcmp(&seen, &m->events.users_seen, sizeof(seen)) == 0)
                return;
        m->events.users_seen = seen;
        events_reset(m, m->core->node, "rights");
}

int events_open(Monitor *m)
{
        if (m->events.log)
                return 0;
        m->events.log = event_log_new();
        if (!m->events.log)
                return -ENOMEM;
        timer_arm(m->core->event, &m->events.beat, BEAT_USEC, on_beat, m);
        events_check_rights(m);
        rounds_request(m);
        return 0;
}

int events_listen(Monitor *m, EventListener *l)
{
        int r = events_open(m);

        if (r < 0)
                return r;
        LIST_INSERT_HEAD(&m->events.listeners, l, entry);
        m->events.n_listeners++;
        relay_advance(m);
        return 0;
}

void events_leave(Monitor *m, EventListener *l)
{
        LIST_REMOVE(l, entry);
        m->events.n_listeners--;
        m->events.linger_usec = now_usec() + LINGER_USEC;
}

void events_deinit(Events *e)
{
        e->log = event_log_free(e->log);
        e->wake = sd_event_source_disable_unref(e->wake);
        e->beat = sd_event_source_disable_unref(e->beat);
}

void events_add(Monitor *m, EventType type, json_object *data, bool is_relayed)
{
        if (!m->events.log)
                return;
        event_log_add(m->events.log, type, data, is_relayed);
        wake_soon(m);
}

void events_publish(Monitor *m, EventType type, const StrBuf *data)
{
        bool is_seen_everywhere = type == EVENT_STORAGE || type == EVENT_CLUSTER;
        AUTO_JSON *o = NULL;

        if (!m->events.log)
                return;
        if (!data)
                o = json_object_new_object();
        else if (strbuf_error(data) >= 0)
                (void) json_parse(data->data, data->len, &o);
        events_add(m, type, json_add_string(o, "node", m->core->node) < 0 ? NULL : o, !is_seen_everywhere);
}

void events_reset(Monitor *m, const char *node, const char *reason)
{
        AUTO_JSON *o = json_object_new_object();
        bool is_complete = json_add_string(o, "node", node) >= 0 && json_add_string(o, "reason", reason) >= 0;

        events_add(m, EVENT_RESET, is_complete ? o : NULL, false);
}
