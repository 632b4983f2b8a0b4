/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libmicrohttpd on the daemon's event loop, without threads: its epoll descriptor and its next timeout are two event
 * sources. There are two servers: one on the Unix socket, where the kernel identifies the callers, and the gate for
 * other nodes (TLS), where certificates do. A Link is a connection, its peer, and the exchange that is in progress.
 * Invariant: a link lives as long as the library's connection, an exchange never longer than its link.
 *
 * Strangers who reach the port of the gate must not keep the nodes out. So only addresses of members can connect, the
 * number of connections is limited for each address, and a connection that does not soon prove to be a node's is
 * closed.
 */
#include "api/server.h"

#include <errno.h>
#include <netdb.h>
#include <stdarg.h>
#include <string.h>

#include <microhttpd.h>

#include "api/exchange.h"
#include "api/gate.h"
#include "api/listen.h"
#include "api/peer.h"
#include "api/upload.h"
#include "base/clock.h"
#include "base/log.h"
#include "core/nodes/links.h"

#define CONNECTION_MEMORY (32u << 10) /* request line and headers must fit */
#define CONNECTIONS_MAX 256u
#define CONNECTION_TIMEOUT_SEC 60u
#define GATE_TIMEOUT_SEC 10u /* nodes send their request at once */
#define GATE_CONNECTIONS_MAX 1024u
#define GATE_CONNECTIONS_OF_ONE 300u       /* address: more than a node opens (cluster/remote.c) */
#define GATE_PROOF_USEC (3 * USEC_PER_SEC) /* longer than a node waits for the handshake */
#define GATE_GRACE_USEC (100 * USEC_PER_MSEC)
#define GATE_TOLD_USEC (600 * USEC_PER_SEC)
#define GATE_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"
#define FIRST_REQUEST_USEC (3 * USEC_PER_SEC) /* how long a stop waits for a new connection to send it */
#define SHUTDOWN_USEC (2 * USEC_PER_SEC)

/* The answer to a request that was cut off. The library can't send it, as the request is not complete. */
#define TRUNCATED_BODY "{\"data\":null,\"message\":\"the request was incomplete: nothing was done\"}"
#define TRUNCATED_HEAD                                                                                      \
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: application/json;charset=UTF-8\r\n" \
        "Content-Length: "

typedef struct Link {
        ApiServer *server;
        struct MHD_Connection *connection;
        Peer *peer; /* NULL: unknown, so it is not authorized */
        Exchange *exchange;
        uint64_t begun_usec; /* of the last request; before the first, of the connection */
        bool has_asked;
        bool is_dismissed;
        uint64_t deadline_usec; /* at the gate: closed if it is not a node by then */
        bool is_late;
        char node[LINKS_NODE_MAX]; /* at the gate: the name of the node, "" if unknown */
        struct Link *next, *previous;
} Link;

struct ApiServer {
        Core *core;
        Listener listener;
        struct MHD_Daemon *daemon;
        sd_event_source *io, *timer;
        Link *links;
        ApiServer *gate; /* the server for other nodes; NULL: none, or this is it */
        bool is_gate;
        char *address; /* of the gate */
        unsigned port;
        uint64_t told_usec; /* when a foreign address was last logged */
        bool has_ended;     /* some peer has stopped sending: check after each run */
        bool is_quiesced, is_closing;
};

static void server_arm_now(void *userdata)
{
        ApiServer *s = userdata;

        if (!s->timer)
                return;
        (void) sd_event_source_set_time(s->timer, 0); /* can't fail for a live source */
        (void) sd_event_source_set_enabled(s->timer, SD_EVENT_ONESHOT);
}

/* --- connections */

static void on_peer_end(void *userdata)
{
        Link *l = userdata;

        l->server->has_ended = true;
        server_arm_now(l->server);
}

static void link_free(Link *l)
{
        if (l->next)
                l->next->previous = l->previous;
        if (l->previous)
                l->previous->next = l->next;
        else
                l->server->links = l->next;
        (void) exchange_free(l->exchange);
        (void) peer_free(l->peer);
        free(l);
}

static Link *link_new(ApiServer *s, struct MHD_Connection *connection)
{
        const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
        Link *l = calloc(1, sizeof(*l));

        if (!l)
                return NULL;
        *l = (Link) { .server = s, .connection = connection, .next = s->links };
        l->begun_usec = now_usec();
        l->deadline_usec = l->begun_usec + GATE_PROOF_USEC + s->core->node_grace_s * USEC_PER_SEC;
        if (l->next)
                l->next->previous = l;
        s->links = l;
        if (info && peer_new(&l->peer, s->core->event, info->connect_fd, on_peer_end, l) < 0)
                log_warning("can't watch a connection: its requests are refused");
        return l;
}

static void on_connection(void *userdata, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode what)
{
        if (what == MHD_CONNECTION_NOTIFY_STARTED) {
                *context = link_new(userdata, connection);
        } else if (*context) {
                link_free(*context);
                *context = NULL;
        }
}

/* True until the answer begins. */
static bool link_is_reading(const Link *l)
{
        return !l->exchange || l->exchange->state == EXCHANGE_NEW || l->exchange->state == EXCHANGE_READING;
}

/* For a peer that has stopped sending in the middle of a request. */
static void link_dismiss(Link *l)
{
        static const char head[] = TRUNCATED_HEAD, body[] = TRUNCATED_BODY;
        char text[sizeof(head) + sizeof(body) + 32];
        int n = snprintf(text, sizeof(text), "%s%zu\r\n\r\n%s", head, sizeof(body) - 1, body);

        l->is_dismissed = true;
        /* Between requests this is no error; only the library may write to a TLS connection. */
        peer_dismiss(l->peer, text, l->exchange && !l->server->is_gate ? (size_t) n : 0);
        (void) MHD_set_connection_option(l->connection, MHD_CONNECTION_OPTION_TIMEOUT, 1u);
}

static void server_dismiss_ended(ApiServer *s)
{
        bool is_left = false;

        if (!s->has_ended)
                return;
        for (Link *l = s->links; l; l = l->next) {
                if (l->is_dismissed || !l->peer || !peer_has_ended(l->peer))
                        continue;
                if (link_is_reading(l) && peer_is_exhausted(l->peer))
                        link_dismiss(l);
                else
                        is_left = true;
        }
        s->has_ended = is_left;
}

/*
 * Closes connections that did not prove in time to be a node's. Returns when to check again, or UINT64_MAX. Each gets a
 * short extension: if this daemon itself was stopped, the proof may have arrived without being read.
 */
static uint64_t gate_drop_silent(const ApiServer *s)
{
        uint64_t now = now_usec(), next = UINT64_MAX;

        for (Link *l = s->links; l; l = l->next) {
                if (l->is_dismissed || l->node[0] || !l->peer)
                        continue;
                if (l->deadline_usec <= now && l->is_late) {
                        l->is_dismissed = true;
                        peer_drop(l->peer);
                        continue;
                }
                if (l->deadline_usec <= now) {
                        l->is_late = true;
                        l->deadline_usec = now + GATE_GRACE_USEC;
                }
                next = l->deadline_usec < next ? l->deadline_usec : next;
        }
        return next;
}

/* --- what the library calls */

static void gate_tell_foreign(ApiServer *s, const struct sockaddr *address, socklen_t len)
{
        char text[NI_MAXHOST];

        if ((s->told_usec != 0 && now_usec() - s->told_usec < GATE_TOLD_USEC) ||
            getnameinfo(address, len, text, sizeof(text), NULL, 0, NI_NUMERICHOST) != 0)
                return;
        s->told_usec = now_usec();
        log_warning("refused a connection from %s to port %u: corosync.conf has no node with this address. If it is "
                    "another address of a node, upgrade storaged there: it then connects from the one that is known",
                    text, s->port);
}

static enum MHD_Result on_address(void *userdata, const struct sockaddr *address, socklen_t len)
{
        ApiServer *s = userdata;

        if (links_is_address_known(s->core->links, address, len))
                return MHD_YES;
        gate_tell_foreign(s, address, len);
        return MHD_NO;
}

/* After the handshake. */
static void link_find_node(Link *l)
{
        const union MHD_ConnectionInfo *info =
                MHD_get_connection_info(l->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

        if (!info || links_get_peer(l->server->core->links, info->tls_session, l->node, sizeof(l->node)) < 0)
                l->node[0] = '\0';
}

/* Called first for each request, with the raw target. The return value becomes *context below. */
static void *on_target(void *userdata, const char *target, struct MHD_Connection *connection)
{
        ApiServer *s = userdata;
        const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
        Link *l = info ? info->socket_context : NULL;
        Exchange *x = NULL;

        if (!l || exchange_new(&x, s->core, connection, target) < 0)
                return NULL;
        if (s->is_gate) {
                link_find_node(l);
                x->node = l->node;
        } else {
                x->user = l->peer ? peer_get_user(l->peer) : NULL;
        }
        l->begun_usec = now_usec();
        l->has_asked = true;
        x->is_last = s->is_quiesced;
        x->is_closing = s->is_closing;
        x->on_resumed = server_arm_now;
        x->userdata = s;
        (void) exchange_free(l->exchange); /* there is none: one request at a time */
        l->exchange = x;
        return l;
}

static enum MHD_Result on_request(void *userdata, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *data, size_t *size,
                                  void **context)
{
        Link *l = *context;

        (void) userdata;
        (void) connection;
        (void) url;
        return l && l->exchange ? exchange_step(l->exchange, method, version, data, size) : MHD_NO;
}

static void on_completed(void *userdata, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode why)
{
        Link *l = *context;

        (void) userdata;
        (void) connection;
        if (!l)
                return;
        if (why != MHD_REQUEST_TERMINATED_COMPLETED_OK)
                log_debug("a client disconnected before it had read the answer");
        l->exchange = exchange_free(l->exchange);
        *context = NULL;
}

static size_t keep_encoded(void *userdata, struct MHD_Connection *connection, char *s)
{
        (void) userdata;
        (void) connection;
        return strlen(s); /* wire/http decodes */
}

static void on_log(void *userdata, const char *fmt, va_list ap)
{
        char line[256];

        (void) userdata;
        if (log_get_max_level() < LOG_DEBUG)
                return; /* any client can cause these */
        (void) vsnprintf(line, sizeof(line), fmt, ap);
        line[strcspn(line, "\n")] = '\0';
        log_debug("http: %s", line);
}

/* --- the event loop */

static void server_run(ApiServer *s)
{
        MHD_UNSIGNED_LONG_LONG ms;
        uint64_t next = UINT64_MAX;

        if (MHD_run(s->daemon) != MHD_YES)
                log_warning("the HTTP library could not run its connections");
        server_dismiss_ended(s);
        if (s->is_gate)
                next = gate_drop_silent(s);
        if (MHD_get_timeout(s->daemon, &ms) == MHD_YES && (ms == 0 || now_usec() + ms * USEC_PER_MSEC < next))
                next = ms > 0 ? now_usec() + ms * USEC_PER_MSEC : 0;
        if (next != UINT64_MAX)
                (void) sd_event_source_set_time(s->timer, next);
        (void) sd_event_source_set_enabled(s->timer, next == UINT64_MAX ? SD_EVENT_OFF : SD_EVENT_ONESHOT);
}

static int on_io(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        (void) source;
        (void) fd;
        (void) events;
        server_run(userdata);
        return 0;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        server_run(userdata);
        return 0;
}

static int server_start(ApiServer *s, const LinkCerts *certs)
{
        const struct MHD_OptionItem options[] = {
                { MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_MEMORY, NULL },
                { MHD_OPTION_CONNECTION_LIMIT, certs ? GATE_CONNECTIONS_MAX : CONNECTIONS_MAX, NULL },
                { MHD_OPTION_CONNECTION_TIMEOUT, certs ? GATE_TIMEOUT_SEC : CONNECTION_TIMEOUT_SEC, NULL },
                { MHD_OPTION_STRICT_FOR_CLIENT, 1, NULL },
                { MHD_OPTION_NOTIFY_CONNECTION, (intptr_t) on_connection, s },
                { MHD_OPTION_NOTIFY_COMPLETED, (intptr_t) on_completed, s },
                { MHD_OPTION_URI_LOG_CALLBACK, (intptr_t) on_target, s },
                { MHD_OPTION_UNESCAPE_CALLBACK, (intptr_t) keep_encoded, NULL },
                { MHD_OPTION_LISTEN_SOCKET, s->listener.fd, NULL },
                { MHD_OPTION_END, 0, NULL },
        };
        const struct MHD_OptionItem tls[] = {
                { MHD_OPTION_PER_IP_CONNECTION_LIMIT, GATE_CONNECTIONS_OF_ONE, NULL },
                { MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *) gate_on_handshake },
                /* Only to ask clients for a certificate of this authority; core/nodes/links.h verifies it.
                 */
                { MHD_OPTION_HTTPS_MEM_TRUST, 0, certs ? (void *) certs->ca : NULL },
                { MHD_OPTION_HTTPS_PRIORITIES, 0, (void *) GATE_PRIORITIES },
                { MHD_OPTION_END, 0, NULL },
        };
        const struct MHD_OptionItem none[] = { { MHD_OPTION_END, 0, NULL } };
        const union MHD_DaemonInfo *info;
        unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG;
        int r;

        s->daemon = MHD_start_daemon(certs ? flags | MHD_USE_TLS : flags, 0, certs ? on_address : NULL, s, on_request,
                                     s, MHD_OPTION_EXTERNAL_LOGGER, on_log, s, MHD_OPTION_ARRAY, options,
                                     MHD_OPTION_ARRAY, certs ? tls : none, MHD_OPTION_END);
        if (!s->daemon)
                return -EIO;
        info = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD);
        if (!info || info->epoll_fd < 0)
                return -EIO;
        r = sd_event_add_io(s->core->event, &s->io, info->epoll_fd, EPOLLIN, on_io, s);
        if (r >= 0)
                r = sd_event_add_time(s->core->event, &s->timer, CLOCK_MONOTONIC, 0, 1000, on_timer, s);
        return r < 0 ? r : 0;
}

static int gate_new(ApiServer **ret, Core *core, const char *address, unsigned port, const LinkCerts *certs,
                    struct storaged_error *err)
{
        AUTO(api_server_freep) ApiServer *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return error_set(err, -ENOMEM, "out of memory");
        s->core = core;
        s->is_gate = true;
        s->listener = LISTENER_INIT;
        s->port = port;
        s->address = strdup(address);
        if (!s->address)
                return error_set(err, -ENOMEM, "out of memory");
        r = listener_open_tcp(&s->listener, address, port, err);
        if (r < 0)
                return r;
        r = gate_show(certs);
        if (r >= 0)
                r = server_start(s, certs);
        if (r < 0)
                return error_set(err, r, "can't start the HTTPS server on %s port %u", address, port);
        *ret = TAKE(s);
        return 0;
}

/* A new certificate leaves the socket open. For a new address the old socket is closed first: same port. */
static void on_links_ready(void *userdata, const char *address, unsigned port, const LinkCerts *certs)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        ApiServer *s = userdata;

        if (s->gate && s->gate->port == port && str_eq(s->gate->address, address)) {
                if (gate_show(certs) < 0)
                        log_error("can't use the new certificate: other nodes still get the old one");
                return;
        }
        s->gate = api_server_free(s->gate);
        if (gate_new(&s->gate, s->core, address, port, certs, &err) < 0)
                log_error("other nodes can't send requests to this node: %s", err.text);
        else
                log_info("listening for other nodes on %s port %u", address, port);
}

int api_server_new(ApiServer **ret, Core *core, int listen_fd, struct storaged_error *err)
{
        AUTO(api_server_freep) ApiServer *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return -ENOMEM;
        s->core = core;
        r = listener_open(&s->listener, &core->paths, listen_fd, err);
        if (r < 0)
                return r;
        upload_clean_spool(&core->paths);
        r = server_start(s, NULL);
        if (r < 0)
                return error_set(err, r, "can't start the HTTP server on %s: %s", core->paths.socket, strerror(-r));
        if (core->links)
                links_watch(core->links, on_links_ready, s);
        *ret = TAKE(s);
        return 0;
}

/* --- stopping */

void api_server_quiesce(ApiServer *s)
{
        if (s->is_quiesced)
                return;
        s->is_quiesced = true;
        (void) MHD_quiesce_daemon(s->daemon); /* gives the listening socket back to us */
        listener_close(&s->listener);
        for (Link *l = s->links; l; l = l->next)
                if (l->exchange)
                        l->exchange->is_last = true;
}

static bool link_is_busy(const Link *l)
{
        const Request *r = l->exchange ? l->exchange->request : NULL;

        if (l->is_dismissed)
                return false;
        if (!l->exchange)
                return !l->has_asked && now_usec() < l->begun_usec + FIRST_REQUEST_USEC;
        /* A task on another node continues without this one. */
        return !(r && r->to_node && (r->route->flags & ROUTE_POLL));
}

unsigned api_server_count_requests(const ApiServer *s, uint64_t begun_usec)
{
        unsigned n = s->gate ? api_server_count_requests(s->gate, begun_usec) : 0;

        for (const Link *l = s->links; l; l = l->next)
                n += l->begun_usec <= begun_usec && link_is_busy(l);
        return n;
}

static bool server_is_waiting(const ApiServer *s)
{
        for (const Link *l = s->links; l; l = l->next)
                if (l->exchange && l->exchange->state == EXCHANGE_DONE)
                        return true;
        return false;
}

/* Waiting requests are answered with 503, and get some time to read it. */
static void server_drain(ApiServer *s)
{
        uint64_t deadline = now_usec() + SHUTDOWN_USEC;

        s->is_closing = true;
        for (Link *l = s->links; l; l = l->next)
                if (l->exchange)
                        exchange_close(l->exchange);
        while (server_is_waiting(s) && now_usec() < deadline)
                if (MHD_run_wait(s->daemon, 50) != MHD_YES)
                        return;
}

ApiServer *api_server_free(ApiServer *s)
{
        if (!s)
                return NULL;
        if (s->core->links && !s->is_gate)
                links_watch(s->core->links, NULL, NULL);
        s->gate = api_server_free(s->gate);
        (void) sd_event_source_disable_unref(s->io);
        s->timer = sd_event_source_disable_unref(s->timer);
        if (s->daemon) {
                api_server_quiesce(s);
                server_drain(s);
                MHD_stop_daemon(s->daemon);
        }
        listener_close(&s->listener);
        free(s->address);
        free(s);
        return NULL;
}
