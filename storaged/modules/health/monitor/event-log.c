/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the latest events in a ring buffer that is limited in both events and bytes. Old events are dropped without
 * waiting for readers, so a slow reader costs no memory.
 */
#include "modules/health/monitor/event-log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/parse.h"
#include "wire/json.h"

const char *const event_type_names[N_EVENT_TYPES + 1] = {
        [EVENT_RESET] = "reset",   [EVENT_STORAGE] = "storage", [EVENT_STATUS] = "status",   [EVENT_VOLUME] = "volume",
        [EVENT_TASK] = "task",     [EVENT_LUN] = "lun",         [EVENT_CLUSTER] = "cluster", [EVENT_LOCKS] = "locks",
        [EVENT_HEALTH] = "health", [EVENT_ALARM] = "alarm",     [EVENT_GUEST] = "guest",     [EVENT_CHANGE] = "change",
};

int event_type_from_name(const char *name)
{
        for (int i = 0; i < N_EVENT_TYPES; i++)
                if (str_eq(name, event_type_names[i]))
                        return i;
        return -EINVAL;
}

EventLog *event_log_new(void)
{
        EventLog *l = xcalloc(1, sizeof(*l));

        if (getrandom(&l->epoch, sizeof(l->epoch), GRND_NONBLOCK) != sizeof(l->epoch))
                l->epoch = clock_usec(CLOCK_REALTIME);
        return l;
}

static void drop_oldest(EventLog *l)
{
        Event *e = l->events[l->first++ % EVENT_LOG_MAX];

        l->bytes -= e->size;
        free(e);
}

EventLog *event_log_free(EventLog *l)
{
        while (l && l->first < l->next)
                drop_oldest(l);
        free(l);
        return NULL;
}

static const char *member(json_object *data, const char *key)
{
        const char *text = json_get_string(data, key);

        return text ? text : "";
}

static const char *append(char **end, const char *text)
{
        char *copy = *end;

        *end = stpcpy(copy, text) + 1;
        return copy;
}

static Event *event_new(EventType type, json_object *data, bool is_relayed)
{
        const char *text = json_text(data), *node = member(data, "node"), *storage = member(data, "storage"),
                   *upid = member(data, "upid"), *content = member(data, "content");
        size_t size;
        char *end;
        Event *e;

        if (!text)
                return NULL;
        size = sizeof(*e) + strlen(text) + strlen(node) + strlen(storage) + strlen(upid) + strlen(content) + 5;
        e = size <= EVENT_BYTES_MAX ? malloc(size) : NULL;
        if (!e)
                return NULL;
        *e = (Event) { .type = type, .is_relayed = is_relayed, .size = size };
        e->vmid = (uint32_t) json_get_uint(data, "vmid", 0);
        end = e->texts;
        e->data = append(&end, text);
        e->node = append(&end, node);
        e->storage = append(&end, storage);
        e->upid = append(&end, upid);
        e->content = append(&end, content);
        return e;
}

static bool has_space_for(const EventLog *l, const Event *e)
{
        return l->next - l->first < EVENT_LOG_MAX && l->bytes + e->size <= EVENT_LOG_BYTES_MAX;
}

void event_log_add(EventLog *l, EventType type, json_object *data, bool is_relayed)
{
        Event *e = data ? event_new(type, data, is_relayed) : NULL;

        while (l->first < l->next && (!e || !has_space_for(l, e)))
                drop_oldest(l);
        if (!e) {
                l->first = ++l->next;
                return;
        }
        l->events[l->next++ % EVENT_LOG_MAX] = e;
        l->bytes += e->size;
}

const Event *event_log_get(const EventLog *l, uint64_t position)
{
        return position >= l->first && position < l->next ? l->events[position % EVENT_LOG_MAX] : NULL;
}

void event_log_format_id(const EventLog *l, uint64_t position, char ret[static EVENT_ID_SIZE])
{
        (void) snprintf(ret, EVENT_ID_SIZE, "%" PRIx64 "-%" PRIu64, l->epoch, position);
}

int event_log_find_id(const EventLog *l, const char *id, uint64_t *ret)
{
        const char *dash = strchr(id, '-');
        char ours[EVENT_ID_SIZE];
        uint64_t position;

        if (!dash || parse_u64(dash + 1, &position) < 0)
                return -ESTALE;
        if (position < l->first || position > l->next)
                return -ESTALE;
        event_log_format_id(l, position, ours);
        if (!str_eq(id, ours))
                return -ESTALE;
        *ret = position;
        return 0;
}
