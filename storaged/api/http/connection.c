/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks HTTP connections, and enforces their limits and deadlines.
 *
 * A Connection combines a connection of libmicrohttpd, its peer, and the request and response in progress (the
 * "exchange"). It lives as long as the library's connection. An exchange never outlives its Connection.
 *
 * Unauthenticated (anonymous) connections must not keep anyone out. So when there are too many, we close the oldest
 * instead of refusing the newest. We also limit their lifetime. The library's timeout can't do that, because every
 * received byte restarts it.
 */
#include "api/http/connection.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/gnutls.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "wire/network.h"

#define PIECE_USEC (30 * USEC_PER_SEC)  /* the timeout for receiving the headers, and each piece of a body */
#define IDLE_USEC (60 * USEC_PER_SEC)   /* the timeout for receiving the next complete request line */
#define LINGER_USEC (10 * USEC_PER_SEC) /* how long the rest of a refused request's body may take to arrive */
#define GRACE_USEC (100 * USEC_PER_MSEC)
#define CHECK_USEC USEC_PER_SEC /* how often deadlines are checked; shorter than every timeout */
#define PLAIN_HEAD_MAX 4096u

/* The answer to a request that was cut off. The library can't send it, as the request is not complete. */
#define TRUNCATED_BODY "{\"data\":null,\"message\":\"the request was incomplete: nothing was done\"}"
#define TRUNCATED_HEAD                                                                                      \
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: application/json;charset=UTF-8\r\n" \
        "Content-Length: "

static void connection_unpark(Connection *l)
{
        l->is_starved = false;
        if (l->is_parked)
                MHD_resume_connection(l->connection);
        l->is_parked = false;
}

void connection_close(Connection *l)
{
        connection_unpark(l);
        if (l->exchange)
                exchange_close(l->exchange);
}

static void connection_drop(Connection *l)
{
        l->is_dismissed = true;
        peer_drop(l->peer); /* then on_peer() is called, or libmicrohttpd notices the closed socket */
        connection_close(l);
}

static void on_peer(void *userdata)
{
        Connection *l = userdata;

        connection_unpark(l);
        l->set->has_ended |= peer_has_ended(l->peer);
        l->set->wake(l->set->userdata);
}

/* --- handling the raw socket I/O beneath the TLS layer */

/* Redirects a client that has used http:// instead of https://. Returns false if the client speaks TLS. */
static bool connection_redirect(Connection *l)
{
        AUTO(freep) char *answer = NULL;
        char head[PLAIN_HEAD_MAX];
        ssize_t n = recv(l->fd, head, 1, MSG_PEEK);

        if (n <= 0 || head[0] < 'A' || head[0] > 'Z')
                return false;
        n = recv(l->fd, head, sizeof(head) - 1, 0);
        head[n > 0 ? n : 0] = '\0';
        if (http_redirect_to_https(head, &answer) >= 0)
                peer_dismiss(l->peer, answer, strlen(answer));
        return true;
}

static const Throttle *connection_get_throttle(const Connection *l)
{
        return l->set->limits && !l->is_proxy ? l->set->limits->handshakes : NULL;
}

/*
 * Throttles TLS handshakes, each of which costs the event loop a millisecond. A handshake counts against its address's
 * limit until somebody logs in on its connection.
 */
static bool connection_may_shake_hands(const Connection *l)
{
        const Throttle *t = connection_get_throttle(l);
        uint64_t key = throttle_key(&l->origin, sizeof(l->origin));

        if (t && throttle_is_spent(t, key, now_usec()))
                return false;
        if (t)
                throttle_count(t, key, now_usec());
        return true;
}

static ssize_t on_pull(gnutls_transport_ptr_t userdata, void *buf, size_t size)
{
        Connection *l = userdata;
        ssize_t n;

        if (!l->has_sent && connection_redirect(l))
                return 0;
        n = recv(l->fd, buf, size, 0);
        if (n > 0 && !l->has_sent && !connection_may_shake_hands(l))
                return 0;
        l->has_sent |= n > 0;
        l->is_starved = n < 0 && errno == EAGAIN && !l->has_asked;
        l->set->has_starved |= l->is_starved;
        return n;
}

static int on_pull_timeout(gnutls_transport_ptr_t userdata, unsigned ms)
{
        (void) userdata, (void) ms;
        return 1; /* always claim that data is ready, so GnuTLS never waits; on_pull() reports if there is none */
}

/*
 * Sends TLS records, and joins an answer's head and body in one TCP segment. libmicrohttpd would send two, which costs
 * twice as much.
 */
static ssize_t on_push(gnutls_transport_ptr_t userdata, const giovec_t *iov, int n)
{
        const struct msghdr message = { .msg_iov = (struct iovec *) iov, .msg_iovlen = (size_t) n };
        const Connection *l = userdata;
        bool has_more = l->exchange && l->exchange->has_body_ready;

        if (has_more)
                l->exchange->has_body_ready = false;
        return sendmsg(l->fd, &message, MSG_NOSIGNAL | (has_more ? MSG_MORE : 0));
}

static void connection_take_transport(Connection *l, gnutls_session_t session)
{
        gnutls_transport_set_ptr(session, l);
        gnutls_transport_set_vec_push_function(session, on_push);
        gnutls_transport_set_pull_function(session, on_pull);
        gnutls_transport_set_pull_timeout_function(session, on_pull_timeout);
}

/*
 * Suspends the connections whose TLS handshake is waiting for input, because libmicrohttpd would retry the handshake in
 * a busy loop.
 */
static void park_starved(ConnectionSet *set)
{
        Connection *l;

        set->has_starved = false;
        LIST_FOREACH (l, &set->links, entry) {
                const bool needs_parking = l->is_starved && !l->has_asked && !l->is_parked && !l->is_dismissed;

                if (needs_parking && peer_await_input(l->peer)) {
                        l->is_parked = true;
                        MHD_suspend_connection(l->connection);
                }
        }
}

/* --- limiting the connections that have not authenticated yet */

static void connection_set_address(Connection *l, const struct sockaddr *address)
{
        uint8_t *bytes = l->origin.s6_addr;

        if (address->sa_family == AF_INET6) {
                l->origin = ((const struct sockaddr_in6 *) address)->sin6_addr;
        } else {
                bytes[10] = bytes[11] = 0xff;
                (void) memcpy(bytes + 12, &((const struct sockaddr_in *) address)->sin_addr, 4);
        }
        if (IN6_IS_ADDR_V4MAPPED(&l->origin)) {
                (void) inet_ntop(AF_INET, bytes + 12, l->address, sizeof(l->address));
                return;
        }
        (void) inet_ntop(AF_INET6, bytes, l->address, sizeof(l->address));
        (void) memset(bytes + 8, 0, 8);
}

/*
 * Closes the oldest unauthenticated connections until at most `max` remain. If `origin` is not NULL, only the
 * connections from that IPv4 address or IPv6 /64 are counted.
 */
static void limit_anonymous(const ConnectionSet *set, const struct in6_addr *origin, unsigned max)
{
        unsigned n = 0;
        Connection *l;

        LIST_FOREACH (l, &set->links, entry) {
                if (l->is_known || l->is_dismissed)
                        continue;
                if ((!origin || IN6_ARE_ADDR_EQUAL(origin, &l->origin)) && ++n > max)
                        connection_drop(l);
        }
}

void connection_note_caller(Connection *l)
{
        Exchange *x = l->exchange;

        if (x->request && x->request->user && !l->is_known) {
                l->is_known = true;
                if (connection_get_throttle(l))
                        throttle_forgive(connection_get_throttle(l), throttle_key(&l->origin, sizeof(l->origin)));
        }
        /*
         * Make this the last request once an unauthenticated connection has used half of its allowed lifetime. The
         * client then learns of the close in time, and does not send another request just as we close.
         */
        if (!l->is_known && l->set->limits && l->begun_usec - l->opened_usec > l->set->limits->anonymous_usec / 2)
                x->is_last = true;
}

Connection *connection_new(ConnectionSet *set, struct MHD_Connection *connection)
{
        int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
        AUTO(freep) Connection *l = xcalloc(1, sizeof(*l));

        if (peer_new(&l->peer, set->core->event, fd, on_peer, l) < 0) {
                (void) shutdown(fd, SHUT_RDWR);
                return NULL;
        }
        l->set = set;
        l->connection = connection;
        l->fd = fd;
        l->opened_usec = l->begun_usec = now_usec();
        LIST_INSERT_HEAD(&set->links, l, entry);
        if (set->limits) {
                connection_set_address(
                        l, MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr);
                connection_take_transport(
                        l, MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session);
                if (set->proxy_limits && !proxy_limits_admit(set->proxy_limits, fd, l->address)) {
                        connection_drop(l);
                        return TAKE(l);
                }
                l->is_proxy = networks_have(set->proxies, l->address);
                if (!l->is_proxy)
                        limit_anonymous(set, &l->origin, set->limits->anonymous_per_address);
                limit_anonymous(set, NULL, set->limits->anonymous);
        }
        return TAKE(l);
}

void connection_free(Connection *l)
{
        LIST_REMOVE(l, entry);
        (void) exchange_free(l->exchange);
        (void) peer_free(l->peer);
        free(l);
}

/* --- closing the connections of peers that have stopped sending */

/* Whether the connection is still receiving a request, which is true until the answer begins. */
static bool connection_is_reading(const Connection *l)
{
        return !l->exchange || l->exchange->state == EXCHANGE_NEW || l->exchange->state == EXCHANGE_READING;
}

/* Closes the connection of a peer that has stopped sending, with an error if that was in the middle of a request. */
static void connection_dismiss(Connection *l)
{
        static const char head[] = TRUNCATED_HEAD, body[] = TRUNCATED_BODY;
        char text[sizeof(head) + sizeof(body) + 32];
        int n = snprintf(text, sizeof(text), "%s%zu\r\n\r\n%s", head, sizeof(body) - 1, body);

        l->is_dismissed = true;
        /*
         * Send the error text only during a request, and only without TLS, as only libmicrohttpd may write to a TLS
         * connection.
         */
        peer_dismiss(l->peer, text, l->exchange && !l->set->limits ? (size_t) n : 0);
        (void) MHD_set_connection_option(l->connection, MHD_CONNECTION_OPTION_TIMEOUT, 1u);
}

/*
 * Returns whether the client of a streamed answer has gone. We check this ourselves, because libmicrohttpd does not
 * watch a suspended connection. On the Unix socket only endless streams are checked, because a client may have closed
 * just its sending direction and still read.
 */
static bool connection_has_lost_reader(const Connection *l)
{
        const Request *r = l->exchange ? l->exchange->request : NULL;

        return r && r->stream.read && l->exchange->is_blocked && (r->stream.is_endless || l->set->limits);
}

static void dismiss_ended(ConnectionSet *set)
{
        Connection *l;

        set->has_ended = false;
        LIST_FOREACH (l, &set->links, entry) {
                const bool is_blocked = l->exchange && l->exchange->is_blocked;

                if (l->is_dismissed || !peer_has_ended(l->peer))
                        continue;
                if (connection_has_lost_reader(l))
                        connection_drop(l);
                else if (connection_is_reading(l) && !is_blocked && peer_is_exhausted(l->peer))
                        connection_dismiss(l);
                else
                        set->has_ended = true;
        }
}

/* --- closing connections that have timed out */

static uint64_t connection_get_deadline(const Connection *l)
{
        const Exchange *x = l->exchange;
        const Route *route = x && x->request ? x->request->route : NULL;
        const bool waits_for_us = x && (x->state == EXCHANGE_SUSPENDED || x->is_blocked);

        if (l->is_dismissed || waits_for_us)
                return UINT64_MAX;
        if (!l->is_known)
                return (connection_is_reading(l) ? l->opened_usec : x->progress_usec) + l->set->limits->anonymous_usec;
        if (!x)
                return l->idle_usec + IDLE_USEC;
        if (x->refused_usec != 0)
                return x->refused_usec + LINGER_USEC;
        if (!connection_is_reading(l) || (route && (route->flags & ROUTE_SINK)))
                return UINT64_MAX; /* set no deadline, as an export may pause; libmicrohttpd's timeout applies */
        return x->progress_usec + PIECE_USEC;
}

/*
 * Closes the connections that have missed their deadlines. Each gets a short extension first: if this daemon itself was
 * stopped, input may have arrived without being read.
 */
static uint64_t drop_late(const ConnectionSet *set, uint64_t now)
{
        uint64_t next = UINT64_MAX;
        Connection *l;

        LIST_FOREACH (l, &set->links, entry) {
                uint64_t deadline = connection_get_deadline(l);

                if (deadline <= now && l->is_late)
                        connection_drop(l);
                l->is_late = deadline <= now;
                if (deadline < next)
                        next = deadline;
        }
        return next > now + GRACE_USEC ? next : now + GRACE_USEC;
}

uint64_t connection_set_check(ConnectionSet *set)
{
        uint64_t now;

        if (set->has_ended)
                dismiss_ended(set);
        if (!set->limits || LIST_EMPTY(&set->links))
                return UINT64_MAX;
        if (set->has_starved)
                park_starved(set);
        now = now_usec();
        if (now >= set->check_usec)
                set->check_usec = drop_late(set, now);
        else if (set->check_usec > now + CHECK_USEC)
                set->check_usec = now + CHECK_USEC; /* this run may have set a new deadline */
        return set->check_usec;
}
