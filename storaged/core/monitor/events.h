/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The events of the cluster, and who listens to them on this node. */
#include "core/core.h"
#include "core/monitor/event-log.h"

typedef struct Monitor Monitor;

typedef struct EventListener {
        LIST_ENTRY(EventListener) entry;
        /* There may be something to send. Must not remove another listener. */
        void (*wake)(void *userdata);
        void *userdata;
        bool is_ping_due; /* the listener clears it */
} EventListener;

typedef struct Events {
        EventLog *log; /* NULL while no listener or other node wants events */
        LIST_HEAD(, EventListener) listeners;
        unsigned n_listeners;
        uint64_t linger_usec; /* until then the last listener can resume */
        FsSeen users_seen;
        sd_event_source *wake, *beat;
} Events;

int events_listen(Monitor *m, EventListener *l);
void events_leave(Monitor *m, EventListener *l);
/* Whether this node has listeners, or had one a moment ago. */
bool events_have_listeners(const Monitor *m);
/* Begins to keep events. That ends by itself when nobody wants them. */
int events_open(Monitor *m);
void events_deinit(Events *e);

/* Does nothing while no events are kept. `data` is borrowed. */
void events_add(Monitor *m, EventType type, json_object *data, bool is_relayed);
/* An event of this node. `data` is the text of a JSON object, or NULL for an empty one; "node" is added. */
void events_publish(Monitor *m, EventType type, const StrBuf *data);
/* Tells listeners that events of that node may be missing. */
void events_reset(Monitor *m, const char *node, const char *reason);
/* user.cfg may have changed. */
void events_check_rights(Monitor *m);
