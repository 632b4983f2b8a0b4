/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The latest events, in the order in which this node learned of them. Each reader only keeps its position. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

#define EVENT_LOG_MAX 4096u
#define EVENT_LOG_BYTES_MAX (1u << 20)
#define EVENT_BYTES_MAX (32u << 10)
#define EVENT_ID_SIZE 40

typedef enum EventType {
        EVENT_RESET,
        EVENT_STORAGE,
        EVENT_STATUS,
        EVENT_VOLUME,
        EVENT_TASK,
        EVENT_LUN,
        EVENT_CLUSTER,
        EVENT_LOCKS,
        EVENT_HEALTH,
        EVENT_ALARM,
        N_EVENT_TYPES,
} EventType;

extern const char *const event_type_names[N_EVENT_TYPES + 1];

typedef struct Event {
        EventType type;
        bool is_relayed; /* other nodes get it from this one */
        size_t size;
        const char *data; /* one line of JSON */
        /* Its members that decide who may see it; "" or 0 if absent. */
        const char *node, *storage, *upid, *content;
        uint32_t vmid;
        char texts[];
} Event;

typedef struct EventLog {
        uint64_t epoch;       /* tells our ids from those of other nodes and earlier logs */
        uint64_t first, next; /* positions of the oldest event and of the one to come */
        size_t bytes;
        Event *events[EVENT_LOG_MAX];
} EventLog;

/* -EINVAL if there is no such type. */
int event_type_from_name(const char *name);

/* NULL: out of memory. */
EventLog *event_log_new(void);
/* NULL is fine; returns NULL. */
EventLog *event_log_free(EventLog *l);
/* Drops old events to make room. If the event can't be stored, or `data` is NULL, every reader falls behind. */
void event_log_add(EventLog *l, EventType type, json_object *data, bool is_relayed);
/* NULL if it was dropped or is still to come. */
const Event *event_log_get(const EventLog *l, uint64_t position);

/* An id is the position at which to continue. */
void event_log_format_id(const EventLog *l, uint64_t position, char ret[static EVENT_ID_SIZE]);
/* -ESTALE unless all events since that id are in this log. */
int event_log_find_id(const EventLog *l, const char *id, uint64_t *ret);
