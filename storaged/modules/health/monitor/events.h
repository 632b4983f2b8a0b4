/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The events of the cluster, and who listens to them on this node. */
#include "core/core.h"
#include "modules/health/monitor/event-log.h"

typedef struct Monitor Monitor;

typedef struct EventListener {
        LIST_ENTRY(EventListener) entry;
        /* Called when there may be something to send. Must not remove another listener. */
        void (*wake)(void *userdata);
        void *userdata;
        bool is_ping_due; /* the listener clears this flag when it sends the ping */
} EventListener;

typedef struct Events {
        EventLog *log; /* NULL while no listener or other node wants events */
        void (*on_open)(Monitor *m), (*on_task_end)(Monitor *m);
        uint64_t n_ended; /* the number of tasks that had ended when they were last counted */
        LIST_HEAD(, EventListener) listeners;
        unsigned n_listeners;
        uint64_t linger_usec; /* events are kept until this time, so that the last listener can reconnect */
        FsSeen users_seen;
        StrList tasks; /* the ids (UPIDs) of the tasks with unpublished changes */
        bool have_locks_changed;
        sd_event_source *wake, *beat, *changes;
} Events;

/* Begins to watch tasks and locks. `on_open` is called whenever events begin to be kept, and `on_task_end` soon after a
 * task has ended. */
void events_init(Monitor *m, void (*on_open)(Monitor *m), void (*on_task_end)(Monitor *m));
/* Stops watching. Call this before tasks and locks are freed. */
void events_deinit(Monitor *m);

/* Adds a listener, which must not move until it leaves. 0 or -ENOMEM. */
int events_listen(Monitor *m, EventListener *l);
/* Removes a listener. Events are kept for a while, so that its client can resume. */
void events_leave(Monitor *m, EventListener *l);
/* Whether this node has listeners, or had one a moment ago. */
bool events_have_listeners(const Monitor *m);
/* Begins to keep events. That ends by itself when nobody wants them. */
int events_open(Monitor *m);

/* Adds an event, unless no events are being kept. `data` is borrowed. */
void events_add(Monitor *m, EventType type, json_object *data, bool is_relayed);
/*
 * Publishes an event of this node. `data` is the text of a JSON object, or NULL for an empty object. The member "node"
 * is added.
 */
void events_publish(Monitor *m, EventType type, const StrBuf *data);
/* Tells listeners that events of that node may be missing. */
void events_reset(Monitor *m, const char *node, const char *reason);
/* If user.cfg has changed, sends the listeners a reset event, because their rights may have changed. */
void events_check_rights(Monitor *m);
/* Publishes an event for an action on a volume. `volname` is "" if the action concerns the whole storage. */
void events_report_volume(Monitor *m, const char *storage, const char *action, const char *volname);
/* Publishes the members and the quorum. */
void events_report_members(Monitor *m);
