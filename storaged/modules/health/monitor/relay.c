/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Forwards events between nodes.
 *
 * A node that has listening clients subscribes to every other node, and renews each subscription to show that it is
 * alive. The other nodes then post their own events to it in batches.
 *
 * A failed batch is never sent again. Instead, the next batch reports a gap, and the listeners get a reset event. At
 * most one subscription and one batch are in flight to each node, so a dead node delays no other node.
 */
#include "modules/health/monitor/relay.h"

#include <sys/param.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "base/timer.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/links.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/state.h"
#include "wire/json.h"

#define RENEW_USEC (15 * USEC_PER_SEC)
#define LEASE_USEC (3 * RENEW_USEC)
#define RETRY_MIN_USEC (100 * USEC_PER_MSEC)
#define RETRY_MAX_USEC (3 * USEC_PER_SEC)
#define BATCH_PAUSE_USEC (100 * USEC_PER_MSEC) /* the pause between batches, because each costs a TLS handshake */
#define BATCH_BYTES (128u << 10)

typedef struct RelayPeer {
        LIST_ENTRY(RelayPeer) entry;
        Monitor *monitor;
        char node[LINKS_NODE_MAX];
        uint64_t retry_usec; /* the pause after the last request, if that failed */

        /* The state of this node's subscription to the peer's events. */
        bool is_subscribing, is_lost;
        uint64_t subscribe_usec;

        /* The state of sending this node's events to the peer. */
        bool is_sending, has_gap;
        uint64_t lease_usec; /* when the peer's subscription ends; 0 if it has none */
        uint64_t send_usec, position;
} RelayPeer;

static RelayPeer *peer_get(Monitor *m, const char *node)
{
        RelayPeer *p;

        LIST_FOREACH (p, &m->relay->peers, entry)
                if (str_eq(p->node, node))
                        return p;
        p = xcalloc(1, sizeof(*p));
        p->monitor = m;
        (void) snprintf(p->node, sizeof(p->node), "%s", node);
        LIST_INSERT_HEAD(&m->relay->peers, p, entry);
        return p;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source, (void) usec;
        relay_advance(userdata);
        return 0;
}

static void advance_after(Monitor *m, uint64_t usec)
{
        timer_arm(m->core->event, &m->relay->timer, usec, on_timer, m);
}

/* Whether the time has come. If not, schedules relay_advance() for that time. */
static bool is_due(Monitor *m, uint64_t at_usec)
{
        uint64_t now = now_usec();

        if (at_usec > now)
                advance_after(m, at_usec - now);
        return at_usec <= now;
}

/* Posts a form to the peer. `fn` is called after a failure, too. */
static void peer_post(RelayPeer *p, const char *path, StrBuf *form, link_fn fn)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        LinkCall call = { .node = p->node,
                          .method = "POST",
                          .user = "root@pam",
                          .content_type = "application/x-www-form-urlencoded" };
        AUTO(freep) char *target = xasprintf("/api2/json/nodes/%s/events/%s", p->node, path);

        everywhere_add_param(form, "from", p->monitor->core->node);
        call.target = target;
        call.body = form->data;
        call.len = form->len;
        if (strbuf_error(form) < 0 || links_pass_on(p->monitor->core->links, &call, fn, p, &err) < 0)
                fn(p, 0, NULL, 0, &err);
}

/* When the next request of this kind may be sent. */
static uint64_t peer_schedule(RelayPeer *p, bool has_failed, uint64_t usual_usec)
{
        p->retry_usec = has_failed ? MIN(2 * p->retry_usec + RETRY_MIN_USEC, RETRY_MAX_USEC) : 0;
        return now_usec() + (has_failed ? p->retry_usec : usual_usec);
}

/* --- subscribing to other nodes' events, and receiving them */

static void peer_set_lost(RelayPeer *p, bool is_lost)
{
        if (p->is_lost != is_lost)
                events_reset(p->monitor, p->node, is_lost ? "node-lost" : "node-connected");
        p->is_lost = is_lost;
}

/*
 * Handles a peer's answer to a subscription. A peer whose release has no events answers 404, and is asked again at each
 * renewal, because it may have been upgraded.
 */
static void on_subscribed(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err)
{
        RelayPeer *p = userdata;
        bool is_alive = !err && (status == 200 || status == 404);

        (void) body, (void) len;
        p->is_subscribing = false;
        p->subscribe_usec = peer_schedule(p, !is_alive, RENEW_USEC);
        peer_set_lost(p, !is_alive);
        advance_after(p->monitor, 0);
}

static void subscribe_everywhere(Monitor *m)
{
        size_t n;
        const Member *members = membership_get_members(m->core->members, &n);

        for (size_t i = 0; i < n; i++) {
                RelayPeer *p = members[i].is_local ? NULL : peer_get(m, members[i].name);
                AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;

                if (p && !members[i].is_online) {
                        p->subscribe_usec = 0;
                } else if (p && !p->is_subscribing && is_due(m, p->subscribe_usec)) {
                        p->is_subscribing = true;
                        peer_post(p, "subscribe", &form, on_subscribed);
                }
        }
}

static RelayPeer *peer_of_request(Monitor *m, const char *node, struct storaged_error *err)
{
        const Member *member = membership_find(m->core->members, node);
        RelayPeer *p;

        if (!member || member->is_local) {
                (void) error_set_param(err, -EINVAL, "from",
                                       MSG(NOT_ANOTHER_NODE_CLUSTER, "'%s' is not another node of this cluster"), node);
                return NULL;
        }
        p = peer_get(m, node);
        if (!p)
                (void) error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return p;
}

int relay_receive(Monitor *m, const char *node, const char *events, bool has_gap, struct storaged_error *err)
{
        RelayPeer *p = peer_of_request(m, node, err);
        AUTO_JSON *batch = NULL;

        if (!p)
                return err->code;
        if (json_parse(events, strlen(events), &batch) < 0 || !json_object_is_type(batch, json_type_array))
                return error_set_param(err, -EINVAL, "events", MSG(EXPECTED_JSON_ARRAY, "expected a JSON array"));
        p->is_lost |= has_gap;
        peer_set_lost(p, false);
        for (size_t i = 0; i < json_object_array_length(batch); i++) {
                json_object *item = json_object_array_get_idx(batch, i);
                int type = event_type_from_name(json_get_string(item, "type"));

                /* Drop event types that only later releases know, because this node can't tell who may see them. */
                if (type >= 0)
                        events_add(m, (EventType) type, json_get(item, "data"), false);
        }
        return 0;
}

/* --- sending this node's events to the subscribed nodes */

static char *subscribers_dir(const Monitor *m)
{
        char *dir = NULL;

        dir = xasprintf("%s/subscribers", m->core->paths.run);
        return dir;
}

/*
 * Saves the subscription, so that it survives a restart of storaged. If saving fails, events resume after a restart
 * when the subscriber next renews.
 */
static void note_subscription(const RelayPeer *p)
{
        AUTO(freep) char *dir = subscribers_dir(p->monitor), *path = NULL;

        if (!dir)
                return;
        path = xasprintf("%s/%s", dir, p->node);
        if (p->lease_usec)
                (void) fs_mkdir_p(path, 0700);
        else
                (void) rmdir(path);
}

static int peer_renew(RelayPeer *p)
{
        bool is_new = p->lease_usec == 0;

        TRY(events_open(p->monitor));
        p->lease_usec = now_usec() + LEASE_USEC;
        p->send_usec = 0;
        if (is_new) {
                p->position = p->monitor->events->log->next;
                p->has_gap = true;
                note_subscription(p);
        }
        advance_after(p->monitor, 0);
        return 0;
}

int relay_subscribe(Monitor *m, const char *node, struct storaged_error *err)
{
        RelayPeer *p = peer_of_request(m, node, err);

        if (!p)
                return err->code;
        return peer_renew(p) < 0 ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

void relay_resume(Monitor *m)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(freep) char *dir = subscribers_dir(m);

        if (!dir || fs_list_dir(dir, &nodes) < 0)
                return;
        for (size_t i = 0; i < nodes.n; i++) {
                RelayPeer *p = peer_get(m, nodes.items[i]);

                if (p)
                        (void) peer_renew(p);
        }
}

static void on_sent(void *userdata, int status, const char *body, size_t len, const struct storaged_error *err)
{
        RelayPeer *p = userdata;
        bool has_failed = err || status != 200;

        (void) body, (void) len;
        if (has_failed)
                log_debug("can't send events to node '%s': %s", p->node, err ? err->text : "it refused them");
        p->is_sending = false;
        p->has_gap |= has_failed;
        p->send_usec = peer_schedule(p, has_failed, BATCH_PAUSE_USEC);
        advance_after(p->monitor, 0);
}

/* Writes the peer's next events into `batch`, and returns their number. */
static size_t take_batch(RelayPeer *p, StrBuf *batch)
{
        const EventLog *log = p->monitor->events->log;
        size_t n = 0;

        if (p->position < log->first) {
                p->position = log->next;
                p->has_gap = true;
        }
        jsonw_array_begin(batch);
        while (p->position < log->next && batch->len < BATCH_BYTES) {
                const Event *e = event_log_get(log, p->position++);

                if (!e->is_relayed)
                        continue;
                jsonw_object_begin(batch);
                jsonw_add_string(batch, "type", event_type_names[e->type]);
                jsonw_key(batch, "data");
                jsonw_raw(batch, e->data, strlen(e->data));
                jsonw_object_end(batch);
                n++;
        }
        jsonw_array_end(batch);
        return n;
}

static void peer_feed(RelayPeer *p)
{
        AUTO(strbuf_deinit) StrBuf batch = STRBUF_INIT, form = STRBUF_INIT;

        if (is_due(p->monitor, p->lease_usec)) {
                p->lease_usec = 0;
                note_subscription(p);
                return;
        }
        if (p->is_sending || !is_due(p->monitor, p->send_usec))
                return;
        if (take_batch(p, &batch) == 0 && !p->has_gap)
                return;
        everywhere_add_param(&form, "events", batch.error ? "[]" : batch.data);
        everywhere_add_param(&form, "gap", p->has_gap || batch.error ? "1" : "0");
        p->has_gap = false;
        p->is_sending = true;
        peer_post(p, "publish", &form, on_sent);
}

void relay_advance(Monitor *m)
{
        RelayPeer *p;

        if (m->core->is_stopping)
                return;
        if (events_have_listeners(m))
                subscribe_everywhere(m);
        LIST_FOREACH (p, &m->relay->peers, entry)
                if (p->lease_usec)
                        peer_feed(p);
}

bool relay_is_feeding(const Monitor *m)
{
        const RelayPeer *p;

        LIST_FOREACH (p, &m->relay->peers, entry)
                if (p->lease_usec)
                        return true;
        return false;
}

void relay_deinit(Relay *r)
{
        for (RelayPeer *p = LIST_FIRST(&r->peers), *next; p; p = next) {
                next = LIST_NEXT(p, entry);
                free(p);
        }
        LIST_INIT(&r->peers);
        r->timer = sd_event_source_disable_unref(r->timer);
}
