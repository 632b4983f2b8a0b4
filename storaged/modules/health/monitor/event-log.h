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
        EVENT_GUEST,
        EVENT_CHANGE,
        N_EVENT_TYPES,
} EventType;

extern const char *const event_type_names[N_EVENT_TYPES + 1];

typedef struct Event {
        EventType type;
        bool is_relayed; /* this node passes the event on to the other nodes */
        size_t size;
        const char *data; /* one line of JSON */
        /* The members of the data that decide who may see the event; "" or 0 if absent. */
        const char *node, *storage, *upid, *content;
        uint32_t vmid;
        char texts[];
} Event;

typedef struct EventLog {
        uint64_t epoch;       /* distinguishes this log's event ids from those of other nodes and earlier logs */
        uint64_t first, next; /* positions of the oldest event and of the one to come */
        size_t bytes;
        Event *events[EVENT_LOG_MAX];
} EventLog;

/* Returns the EventType with this name, or -EINVAL. */
int event_type_from_name(const char *name);

/* Returns an empty log, or NULL if memory is short. */
EventLog *event_log_new(void);
/* Frees the log, which may be NULL, and returns NULL. */
EventLog *event_log_free(EventLog *l);
/*
 * Appends an event, and drops old ones as needed. If the event can't be stored, or `data` is NULL, every reader gets a
 * reset, which tells it that events are missing.
 */
void event_log_add(EventLog *l, EventType type, json_object *data, bool is_relayed);
/* Returns the event at this position, or NULL if it was dropped or is still to come. */
const Event *event_log_get(const EventLog *l, uint64_t position);

/* Formats the id with which a client continues at this position. */
void event_log_format_id(const EventLog *l, uint64_t position, char ret[static EVENT_ID_SIZE]);
/* Finds the position for an id. Fails with -ESTALE unless all events since that id are in this log. */
int event_log_find_id(const EventLog *l, const char *id, uint64_t *ret);
