/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Streams events to clients as server-sent events. Each stream only keeps a position in the shared event log, and has
 * no queue of its own. The user's rights are checked when an event is sent, not when it happens.
 */
#include "access/access.h"
#include "api/hidden.h"
#include "api/http/caller.h"
#include "base/alloc.h"
#include "base/pages.h"
#include "core/config/cluster-file.h"
#include "core/job/upid.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/monitor.h"
#include "wire/json.h"

#define LISTENERS_MAX 900u     /* listeners must leave connections for other requests */
#define LISTENERS_CROWDED 600u /* from this many listeners on, each user gets only USER_SHARE */
#define USER_SHARE 16u

typedef struct EventStream {
        EventListener listener;
        Request *request;
        Monitor *monitor;
        uint64_t position;
        unsigned types; /* a bit for each EventType */
        StrBuf unsent;
        bool is_over;
} EventStream;

static bool may_see(const EventStream *s, const Event *e)
{
        const char *user = s->request->user;
        Core *c = s->request->core;
        Upid upid;

        switch (e->type) {
        case EVENT_RESET:
        case EVENT_GUEST: /* it names no guest */
                return true;
        case EVENT_STORAGE:
        case EVENT_STATUS:
                return access_may(c, user, PRIV_SEE_STORAGE, "/storage", e->storage);
        case EVENT_HEALTH:
                return access_may(c, user, PRIV_DATASTORE_AUDIT, "/storage", e->storage);
        case EVENT_VOLUME:
                return access_may(c, user, PRIV_SEE_STORAGE, "/storage", e->storage) &&
                       (!e->content[0] || access_may_see_volume(c, user, e->storage, e->content, e->vmid));
        case EVENT_TASK:
                return upid_parse(e->upid, &upid) >= 0 && access_may_see_task(c, user, e->node, upid.user);
        case EVENT_LUN:
        case EVENT_LOCKS:
                return access_may(c, user, PRIV_SYS_AUDIT, "/nodes", e->node);
        default:
                return access_may(c, user, PRIV_SYS_AUDIT, "/", NULL);
        }
}

/* Writes the beginning of an event, up to its data. */
static void add_head(EventStream *s, const char *type)
{
        char id[EVENT_ID_SIZE];

        event_log_format_id(s->monitor->events->log, s->position, id);
        strbuf_addf(&s->unsent, "id: %s\nevent: %s\ndata: ", id, type);
}

/*
 * Adds an event about the stream itself. `members` is JSON text with further members, inserted after the member "node".
 */
static void add_own(EventStream *s, const char *type, const char *members)
{
        add_head(s, type);
        strbuf_adds(&s->unsent, "{\"node\":");
        jsonw_string(&s->unsent, s->request->core->node);
        strbuf_addf(&s->unsent, "%s}\n\n", members);
}

static void add_event(EventStream *s, const Event *e)
{
        AUTO(strbuf_deinit) StrBuf shown = STRBUF_INIT;

        if (hidden_applies(s->request) && hidden_filter(s->request, (Slice) { e->data, strlen(e->data) }, &shown) != 0)
                return;
        add_head(s, event_type_names[e->type]);
        strbuf_addf(&s->unsent, "%s\n\n", shown.data ?: e->data);
}

static void fill(EventStream *s, size_t size)
{
        const EventLog *log = s->monitor->events->log;
        EventListener *l = &s->listener;

        if (s->position == log->next && !l->is_ping_due)
                return;
        cluster_files_expire(s->request->core);
        if (!caller_is_still_valid(s->request)) {
                add_own(s, "bye", ",\"reason\":\"unauthorized\"");
                s->is_over = true;
                return;
        }
        if (s->position < log->first) {
                s->position = log->next;
                add_own(s, "reset", ",\"reason\":\"overflow\"");
        }
        while (s->position < log->next && s->unsent.len < size) {
                const Event *e = event_log_get(log, s->position++);

                if ((s->types & 1u << e->type) && may_see(s, e))
                        add_event(s, e);
        }
        if (l->is_ping_due)
                add_own(s, "ping", "");
        l->is_ping_due = false;
}

static ssize_t on_read(void *userdata, char *buf, size_t size)
{
        EventStream *s = userdata;

        if (s->unsent.len == 0 && !s->is_over)
                fill(s, size);
        if (strbuf_error(&s->unsent) < 0)
                return -ENOMEM;
        if (s->unsent.len == 0) {
                /*
                 * Release the connection's write buffer, which is nearly half of the memory that an idle stream costs.
                 */
                pages_release(buf, size);
                return s->is_over ? 0 : -EAGAIN;
        }
        if (size > s->unsent.len)
                size = s->unsent.len;
        memcpy(buf, s->unsent.data, size);
        strbuf_remove(&s->unsent, 0, size);
        if (s->unsent.len == 0)
                strbuf_deinit(&s->unsent);
        return (ssize_t) size;
}

static void on_end(void *userdata)
{
        EventStream *s = userdata;

        events_leave(s->monitor, &s->listener);
        strbuf_deinit(&s->unsent);
        free(s);
}

static void on_wake(void *userdata)
{
        request_wake_stream(userdata);
}

static int parse_types(const char *text, unsigned *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        unsigned types = text ? 1u << EVENT_RESET : ~0u;

        if (text && strlist_split(&names, text, ", ") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < names.n; i++) {
                int type = event_type_from_name(names.items[i]);

                if (type < 0)
                        return error_set_param(err, -EINVAL, "types",
                                               MSG(UNKNOWN_EVENT_TYPE,
                                                   "unknown event type '%s': use storage, status, volume, task, "
                                                   "lun, cluster, locks, health, alarm, guest or change"),
                                               names.items[i]);
                types |= 1u << type;
        }
        *ret = types;
        return 0;
}

/*
 * Sends the first event. The header Last-Event-ID overrides the parameter, since a browser that reconnects by itself
 * repeats the old URL.
 */
static void greet(EventStream *s)
{
        const char *header = request_header(s->request, "Last-Event-ID"),
                   *id = header ? header : request_get(s->request, "last-event-id");
        const EventLog *log = s->monitor->events->log;
        bool is_resumed = id && event_log_find_id(log, id, &s->position) >= 0;

        if (!is_resumed)
                s->position = log->next;
        strbuf_adds(&s->unsent, "retry: 1000\n");
        add_own(s, "hello", is_resumed ? ",\"resumed\":1" : ",\"resumed\":0");
        if (id && !is_resumed)
                add_own(s, "reset", ",\"reason\":\"unknown-id\"");
}

/* Returns the length of the user's name in `caller`. An API token, USER@REALM!NAME, counts as its user. */
static size_t user_length(const char *caller)
{
        const char *realm = strrchr(caller, '@');

        return realm ? (size_t) (realm - caller) + strcspn(realm, "!") : strlen(caller);
}

static int check_room(const Request *r, struct storaged_error *err)
{
        const Events *events = health_module_state(r->core)->monitor->events;
        size_t len = user_length(r->user);
        const EventListener *l;
        unsigned n = 0;

        if (events->n_listeners < LISTENERS_CROWDED)
                return 0;
        if (events->n_listeners >= LISTENERS_MAX)
                return error_set(
                        err, -EAGAIN,
                        MSG(NODE_ALREADY_EVENT_STREAMS, "node '%s' already has %u event streams: use another node"),
                        r->core->node, LISTENERS_MAX);
        LIST_FOREACH (l, &events->listeners, entry) {
                const Request *other = l->userdata;

                n += user_length(other->user) == len && strncmp(other->user, r->user, len) == 0;
        }
        if (n >= USER_SHARE)
                return error_set(err, -EAGAIN,
                                 MSG(USER_ALREADY_EVENT_STREAMS_NODE,
                                     "user '%.*s' already has %u event streams on node '%s': close some"),
                                 (int) len, r->user, n, r->core->node);
        return 0;
}

static void listen_to_events(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) EventStream *s = xcalloc(1, sizeof(*s));
        Monitor *m = health_module_state(r->core)->monitor;
        int n = parse_types(request_get(r, "types"), &s->types, &err);

        if (n >= 0)
                n = monitor_check(r->core, &err);
        if (n >= 0)
                n = check_room(r, &err);
        if (n >= 0) {
                s->listener = (EventListener) { .wake = on_wake, .userdata = r };
                n = events_listen(m, &s->listener);
        }
        if (n < 0) {
                request_fail(r, n, &err);
                return;
        }
        s->request = r;
        s->monitor = m;
        greet(s);
        request_add_header(r, "X-Accel-Buffering", "no"); /* nginx would hold events back */
        request_reply_stream(
                r, "text/event-stream",
                &(RequestStream) { .read = on_read, .end = on_end, .userdata = TAKE(s), .is_endless = true });
}

static void relay(Request *r)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *from = request_get(r, "from"), *events = request_get(r, "events");
        int n = monitor_check(r->core, &err);

        if (n >= 0 && events)
                n = relay_receive(health_module_state(r->core)->monitor, from, events,
                                  params_get_bool(&r->params, "gap", false), &err);
        else if (n >= 0)
                n = relay_subscribe(health_module_state(r->core)->monitor, from, &err);
        if (n < 0)
                request_fail(r, n, &err);
        else
                request_reply(r, NULL);
}

static const ParamSpec listen_params[] = {
        { .name = "types", .flags = PARAM_LIST, .description = "Only events of these types." },
        { .name = "last-event-id",
          .max_length = 128,
          .description = "Resume after this event, like the header Last-Event-ID." },
        { 0 },
};

#define P_FROM { .name = "from", .flags = PARAM_REQUIRED, .max_length = 63, .description = "The node that sends this." }

static const ParamSpec subscribe_params[] = { P_FROM, { 0 } };

static const ParamSpec publish_params[] = {
        P_FROM,
        { .name = "events",
          .flags = PARAM_REQUIRED,
          .max_length = REQUEST_BODY_MAX,
          .description = "JSON array of events." },
        { .name = "gap", .type = PARAM_BOOLEAN, .description = "Earlier events are missing." },
        { 0 },
};

const Route events_routes[] = {
        { "GET", "/events", listen_params, .permission = PERMIT_FILTERED,
          .description = "Changes in the whole cluster, as an endless stream of server-sent events.",
          .handler = listen_to_events },
        { "POST", "/nodes/{node}/events/subscribe", subscribe_params, .permission = PERMIT_NODES,
          .description = "Ask for the node's events for the next 45 seconds.", .handler = relay },
        { "POST", "/nodes/{node}/events/publish", publish_params, .permission = PERMIT_NODES,
          .description = "Deliver events to a node that has subscribed.", .handler = relay },
        { 0 },
};
