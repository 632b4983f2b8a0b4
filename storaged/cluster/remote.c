/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The running requests to other nodes, and the check whether those nodes are alive. Each request makes a new
 * connection: both daemons take part in its handshake, so a timeout there limits the cost of a dead node. After the
 * handshake a request may take as long as its work does, so silence alone means nothing. After QUIET_USEC of silence, a
 * ping is sent: a request of its own that is cheap for the other daemon (GET /version). Any sign of life counts for all
 * requests to that node; a ping without an answer ends them all. So a node that dies, freezes or is stopped at any
 * moment delays its callers by QUIET_USEC + PING_USEC, and nobody else. When Corosync reports that a node has left, the
 * requests to it fail at once.
 *
 * Invariants: a callback is the last code that uses its transfer; without requests there is no timer.
 */
#include "cluster/remote.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/message.h"
#include "cluster/message.h"
#include "cluster/transfer.h"
#include "wire/error-objects.h"

#define CONNECT_USEC (2500 * USEC_PER_MSEC)
#define QUIET_USEC (1 * USEC_PER_SEC)
#define PING_USEC (1900 * USEC_PER_MSEC)
#define TOTAL_USEC (900 * USEC_PER_SEC) /* except streams */
#define TRANSFERS_MAX 256u
#define PING_TARGET "/api2/json/version"

struct Remote {
        sd_event *event;
        TlsSelf self;
        sd_event_source *timer, *given_up;
        TAILQ_HEAD(, Transfer) transfers;
        unsigned n_transfers;
        uint64_t grace_usec;
};

/* --- ends */

static void transfer_leave(Transfer *t)
{
        Remote *r = t->owner;

        TAILQ_REMOVE(&r->transfers, t, entry);
        r->n_transfers--;
}

/* It ends on the next turn of the loop, because callers of this function iterate over the list. */
static void transfer_sentence(Transfer *t, const struct storaged_error *why)
{
        Remote *r = t->owner;

        if (t->verdict.code != 0)
                return;
        t->verdict = *why;
        (void) sd_event_source_set_enabled(r->given_up, SD_EVENT_ON);
}

static void ping_end(Transfer *ping, const struct storaged_error *err)
{
        Remote *r = ping->owner;
        Transfer *t;

        TAILQ_FOREACH (t, &r->transfers, entry) {
                if (!t->is_agreed || !str_eq(t->node, ping->node))
                        continue;
                if (!err)
                        t->heard_usec = now_usec();
                else if (t->heard_usec <= ping->begun_usec)
                        transfer_sentence(t, err);
        }
}

static void remote_look(Remote *r);

static void on_ended(Transfer *t, const struct storaged_error *err)
{
        struct storaged_error copy = STORAGED_ERROR_INIT;
        Remote *r = t->owner;
        remote_fn fn = t->fn;
        void *userdata = t->userdata;
        StrBuf body = t->body;
        int status = t->answer.status;

        if (err)
                copy = *err;
        else
                message_fault(MESSAGE_ANSWERED, t->name);
        transfer_leave(t);
        if (t->is_ping)
                ping_end(t, err ? &copy : NULL);
        t->body = STRBUF_INIT;
        (void) transfer_free(t);
        remote_look(r);
        if (fn && err)
                fn(userdata, 0, NULL, 0, &copy);
        else if (fn)
                fn(userdata, status, body.data ? body.data : "", body.len, NULL);
        strbuf_deinit(&body);
}

static int on_given_up(sd_event_source *source, void *userdata)
{
        Remote *r = userdata;
        Transfer *t;

        TAILQ_FOREACH (t, &r->transfers, entry)
                if (t->verdict.code != 0) {
                        struct storaged_error why = t->verdict;

                        on_ended(t, &why);
                        return 0; /* one a turn, because the callback may have changed the list */
                }
        return sd_event_source_set_enabled(source, SD_EVENT_OFF);
}

void remote_give_up(Remote *r, const char *node)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Transfer *t;

        (void) error_set_about(
                &why, -EHOSTDOWN, ABOUT(.node = node),
                MSG(NODE_LEFT_CLUSTER_BEFORE_ANSWERED,
                    "node '%s' left the cluster before it answered: it may have carried out the request or not"),
                node);
        TAILQ_FOREACH (t, &r->transfers, entry)
                if (str_eq(t->node, node))
                        transfer_sentence(t, &why);
}

/* --- is the node alive? */

static void transfer_time_out(Transfer *t)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        (void) error_set_about(
                &why, -ETIMEDOUT, ABOUT(.node = t->node),
                MSG(NODE_NOT_ANSWER_CHECK,
                    "node '%s' does not answer: check that storaged runs there and that its port %u is reachable%s"),
                t->node, t->port,
                t->is_agreed ? MSG(MAY_CARRIED_OUT_REQUEST, "; it may have carried out the request or not") : "");
        transfer_sentence(t, &why);
}

/*
 * True if a ping was sent after the last sign of life of this node: an earlier one says nothing about the time since
 * then.
 */
static bool is_pinged(const Remote *r, const Transfer *for_whom)
{
        const Transfer *t;

        TAILQ_FOREACH (t, &r->transfers, entry)
                if (t->is_ping && str_eq(t->node, for_whom->node) && t->begun_usec >= for_whom->heard_usec)
                        return true;
        return false;
}

static void remote_ping(Remote *r, const Transfer *for_whom)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const RemoteCall call = { .node = for_whom->node,
                                  .ip = for_whom->ip,
                                  .port = for_whom->port,
                                  .method = "GET",
                                  .target = PING_TARGET,
                                  .user_header = "Storaged-User",
                                  .user = "root@pam" };
        Transfer *t = NULL;

        if (transfer_new(&t, r->event, &r->self, &call, on_ended, &err) < 0)
                return; /* the next remote_look() tries again */
        message_fault(MESSAGE_ASK, t->name);
        t->owner = r;
        t->is_ping = true;
        TAILQ_INSERT_TAIL(&r->transfers, t, entry);
        r->n_transfers++;
}

static bool is_stream(const Transfer *t)
{
        return t->body_fd >= 0 || t->sink_fd >= 0;
}

/* When this transfer needs a ping or times out, if the other node stays silent. */
static uint64_t transfer_deadline(const Remote *r, const Transfer *t)
{
        uint64_t quiet;

        if (t->is_ping)
                return t->begun_usec + PING_USEC + r->grace_usec;
        if (!t->is_agreed)
                return t->begun_usec + CONNECT_USEC + r->grace_usec;
        quiet = is_pinged(r, t) ? UINT64_MAX : t->heard_usec + QUIET_USEC;
        return is_stream(t) || quiet < t->begun_usec + TOTAL_USEC ? quiet : t->begun_usec + TOTAL_USEC;
}

static void transfer_due(Remote *r, Transfer *t, uint64_t now)
{
        if (t->is_ping || !t->is_agreed || (!is_stream(t) && now >= t->begun_usec + TOTAL_USEC))
                transfer_time_out(t);
        else
                remote_ping(r, t); /* it is added to the end of the list */
}

/* Does what is due, and sets the timer to the next deadline. */
static void remote_look(Remote *r)
{
        uint64_t now = now_usec(), next = UINT64_MAX;
        Transfer *t;

        TAILQ_FOREACH (t, &r->transfers, entry) {
                uint64_t deadline = transfer_deadline(r, t);

                if (t->verdict.code != 0)
                        continue;
                /* The handshake may end before its deadline, and the node be silent afterwards. */
                if (!t->is_agreed && next > now + QUIET_USEC)
                        next = now + QUIET_USEC;
                if (deadline <= now) {
                        transfer_due(r, t, now);
                        deadline = now + QUIET_USEC; /* in case the ping could not be sent */
                }
                if (deadline < next)
                        next = deadline;
        }
        if (next != UINT64_MAX)
                (void) sd_event_source_set_time(r->timer, next); /* can't fail for a live source */
        (void) sd_event_source_set_enabled(r->timer, next == UINT64_MAX ? SD_EVENT_OFF : SD_EVENT_ONESHOT);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        remote_look(userdata);
        return 0;
}

/* --- a request */

void remote_set_self(Remote *r, const TlsSelf *self)
{
        r->self = *self;
}

int remote_call(Remote *r, const RemoteCall *call, remote_fn fn, void *userdata, struct storaged_error *err)
{
        Transfer *t = NULL;
        int n;

        if (r->n_transfers >= TRANSFERS_MAX)
                return error_set(
                        err, -EAGAIN,
                        MSG(REQUESTS_OTHER_NODES_UNDER_WAY, "%u requests to other nodes are under way: try again"),
                        TRANSFERS_MAX);
        n = transfer_new(&t, r->event, &r->self, call, on_ended, err);
        if (n < 0)
                return n;
        message_fault(MESSAGE_ASK, t->name);
        t->owner = r;
        t->fn = fn;
        t->userdata = userdata;
        TAILQ_INSERT_TAIL(&r->transfers, t, entry);
        r->n_transfers++;
        remote_look(r);
        return 0;
}

/* --- start and end */

int remote_new(Remote **ret, sd_event *event, uint64_t grace_usec)
{
        AUTO(remote_freep) Remote *r = calloc(1, sizeof(*r));
        int n;

        if (!r)
                return -ENOMEM;
        TAILQ_INIT(&r->transfers);
        r->event = sd_event_ref(event);
        r->grace_usec = grace_usec;
        n = sd_event_add_time(event, &r->timer, CLOCK_MONOTONIC, 0, 10 * USEC_PER_MSEC, on_timer, r);
        if (n >= 0)
                n = sd_event_source_set_enabled(r->timer, SD_EVENT_OFF);
        if (n >= 0)
                n = sd_event_add_defer(event, &r->given_up, on_given_up, r);
        if (n >= 0)
                n = sd_event_source_set_enabled(r->given_up, SD_EVENT_OFF);
        if (n < 0)
                return n;
        *ret = TAKE(r);
        return 0;
}

Remote *remote_free(Remote *r)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Transfer *t;

        if (!r)
                return NULL;
        while ((t = TAILQ_FIRST(&r->transfers))) {
                (void) error_set(
                        &why, -ECANCELED,
                        MSG(STOPPING_BEFORE_NODE_ANSWERED, "storaged is stopping before node '%s' has answered"),
                        t->node);
                t->is_ping = false; /* its end says nothing about the node */
                on_ended(t, &why);
        }
        (void) sd_event_source_disable_unref(r->timer);
        (void) sd_event_source_disable_unref(r->given_up);
        (void) sd_event_unref(r->event);
        free(r);
        return NULL;
}
