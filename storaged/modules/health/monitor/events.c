/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Publishes this node's events. Events are generated only while a client or another node listens, so an idle daemon
 * without listeners runs no timer for them.
 */
#include "modules/health/monitor/events.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/timer.h"
#include "base/try.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/task.h"
#include "modules/health/monitor/relay.h"
#include "modules/health/monitor/state.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/volname.h"

#define WAKE_USEC (10 * USEC_PER_MSEC) /* delays waking the listeners, so that a burst of events takes one write */
#define HEARTBEAT_USEC (15 * USEC_PER_SEC)
#define LINGER_USEC (120 * USEC_PER_SEC)
#define CHANGES_USEC (100 * USEC_PER_MSEC)

static int on_wake(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        for (EventListener *l = LIST_FIRST(&m->events->listeners), *next; l; l = next) {
                next = LIST_NEXT(l, entry);
                l->wake(l->userdata);
        }
        relay_advance(m);
        return 0;
}

static void wake_soon(Monitor *m)
{
        timer_arm(m->core->event, &m->events->wake, WAKE_USEC, on_wake, m);
}

bool events_have_listeners(const Monitor *m)
{
        return m->events->n_listeners > 0 || now_usec() < m->events->linger_usec;
}

static int on_heartbeat(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;
        EventListener *l;

        (void) source, (void) usec;
        if (!events_have_listeners(m) && !relay_is_feeding(m)) {
                m->events->log = event_log_free(m->events->log);
                return 0;
        }
        LIST_FOREACH (l, &m->events->listeners, entry)
                l->is_ping_due = true;
        wake_soon(m);
        timer_arm(m->core->event, &m->events->beat, HEARTBEAT_USEC, on_heartbeat, m);
        return 0;
}

void events_check_rights(Monitor *m)
{
        AUTO(freep) char *path = NULL;
        FsSeen seen;

        if (!m->events->log)
                return;
        path = xasprintf("%s/user.cfg", m->core->paths.cluster);
        if (fs_glance(path, &seen) < 0 || memcmp(&seen, &m->events->users_seen, sizeof(seen)) == 0)
                return;
        m->events->users_seen = seen;
        events_reset(m, m->core->node, "rights");
}

int events_open(Monitor *m)
{
        if (m->events->log)
                return 0;
        m->events->log = event_log_new();
        timer_arm(m->core->event, &m->events->beat, HEARTBEAT_USEC, on_heartbeat, m);
        events_check_rights(m);
        m->events->on_open(m);
        return 0;
}

int events_listen(Monitor *m, EventListener *l)
{
        TRY(events_open(m));
        LIST_INSERT_HEAD(&m->events->listeners, l, entry);
        m->events->n_listeners++;
        relay_advance(m);
        return 0;
}

void events_leave(Monitor *m, EventListener *l)
{
        LIST_REMOVE(l, entry);
        m->events->n_listeners--;
        m->events->linger_usec = now_usec() + LINGER_USEC;
}

void events_add(Monitor *m, EventType type, json_object *data, bool is_relayed)
{
        if (!m->events->log)
                return;
        event_log_add(m->events->log, type, data, is_relayed);
        wake_soon(m);
}

void events_publish(Monitor *m, EventType type, const StrBuf *data)
{
        bool is_seen_everywhere = type == EVENT_STORAGE || type == EVENT_CLUSTER;
        AUTO_JSON *o = NULL;

        if (!m->events->log)
                return;
        if (!data)
                o = json_empty_object();
        else if (strbuf_error(data) >= 0)
                (void) json_parse(data->data, data->len, &o);
        if (o)
                JSON_SET(o, J_STRING("node", m->core->node));
        events_add(m, type, o, !is_seen_everywhere);
}

void events_reset(Monitor *m, const char *node, const char *reason)
{
        AUTO_JSON *o = JSON_OBJECT(J_STRING("node", node), J_STRING("reason", reason));

        events_add(m, EVENT_RESET, o, false);
}

/* --- publishing events when tasks, locks, volumes or cluster members change */

/*
 * Publishes the latest state of the changed tasks and locks. This runs after a delay, because they may change thousands
 * of times a second.
 */
static int on_changes(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;
        const uint64_t n_ended =
                task_store_count_ended(m->core->tasks, true) + task_store_count_ended(m->core->tasks, false);

        (void) source, (void) usec;
        if (n_ended != m->events->n_ended)
                m->events->on_task_end(m);
        m->events->n_ended = n_ended;
        for (size_t i = 0; i < m->events->tasks.n; i++) {
                AUTO_JSON *status = NULL;

                if (task_store_status(m->core->tasks, m->events->tasks.items[i], &status, NULL) >= 0)
                        /* leave the task's result out, because it may be very large */
                        json_object_object_del(status, "result");
                events_add(m, EVENT_TASK, status, true);
        }
        strlist_deinit(&m->events->tasks);
        if (m->events->have_locks_changed)
                events_publish(m, EVENT_LOCKS, NULL);
        m->events->have_locks_changed = false;
        return 0;
}

static void on_task(void *userdata, const char *upid)
{
        Monitor *m = userdata;

        if (m->events->log && !strlist_has(&m->events->tasks, upid))
                strlist_append(&m->events->tasks, upid);
        timer_arm(m->core->event, &m->events->changes, CHANGES_USEC, on_changes, m);
}

static void on_locks(void *userdata)
{
        Monitor *m = userdata;

        if (!m->events->log)
                return;
        m->events->have_locks_changed = true;
        timer_arm(m->core->event, &m->events->changes, CHANGES_USEC, on_changes, m);
}

void events_init(Monitor *m, void (*on_open)(Monitor *m), void (*on_task_end)(Monitor *m))
{
        m->events->on_open = on_open;
        m->events->on_task_end = on_task_end;
        task_store_watch(m->core->tasks, on_task, m);
        cluster_locks_watch(m->core->locks, on_locks, m);
}

void events_deinit(Monitor *m)
{
        Events *e = m->events;

        task_store_watch(m->core->tasks, NULL, NULL);
        cluster_locks_watch(m->core->locks, NULL, NULL);
        strlist_deinit(&e->tasks);
        e->log = event_log_free(e->log);
        e->wake = sd_event_source_disable_unref(e->wake);
        e->beat = sd_event_source_disable_unref(e->beat);
        e->changes = sd_event_source_disable_unref(e->changes);
}

void events_report_volume(Monitor *m, const char *storage, const char *action, const char *volname)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(m->core->config, storage);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(freep) char *volid = NULL;
        struct storaged_volname name;

        if (!m->events->log)
                return;
        jsonw_object_begin(&b);
        jsonw_add_string(&b, "storage", storage);
        jsonw_add_string(&b, "action", action);
        /*
         * Include the volume's name only together with its content type and owner, which decide who may see the name.
         */
        if (s && s->type && volname_parse(s->type->naming, volname, &name, &ignored) >= 0) {
                volid = xasprintf("%s:%s", storage, volname);
                jsonw_add_string(&b, "volid", volid);
                jsonw_add_string(&b, "content", content_to_string(name.content));
                if (name.vmid)
                        jsonw_add_uint(&b, "vmid", name.vmid);
        }
        jsonw_object_end(&b);
        events_publish(m, EVENT_VOLUME, &b);
}

void events_report_members(Monitor *m)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t n;
        const Member *members = membership_get_members(m->core->members, &n);

        jsonw_object_begin(&b);
        jsonw_add_uint(&b, "quorate", membership_is_quorate(m->core->members));
        jsonw_key(&b, "nodes");
        jsonw_array_begin(&b);
        for (size_t i = 0; i < n; i++) {
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "name", members[i].name);
                jsonw_add_uint(&b, "online", members[i].is_online);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        jsonw_object_end(&b);
        events_publish(m, EVENT_CLUSTER, &b);
}
