/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libmicrohttpd on the daemon's event loop, without threads: its epoll descriptor and its next timeout are two event
 * sources. There are three servers: one on the Unix socket, where the kernel identifies the callers; the node port for
 * other nodes (TLS), where certificates do and only addresses of members can connect; and the HTTPS port for users
 * (TLS).
 */
#include "api/http/server.h"

#include <errno.h>
#include <netdb.h>
#include <stdarg.h>
#include <string.h>

#include <microhttpd.h>

#include "api/http/certificates.h"
#include "api/http/connection.h"
#include "api/http/listen.h"
#include "api/http/upload.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/message.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/links.h"

#define NODE_PORT_TOLD_USEC (600 * USEC_PER_SEC)
/* Key exchange on elliptic curves only: it has forward secrecy, and is fast enough for the event loop. */
#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-GROUP-DH-ALL:-DHE-RSA:-RSA"
#define FIRST_REQUEST_USEC (3 * USEC_PER_SEC) /* how long a stop waits for a new connection to send it */
#define SHUTDOWN_USEC (2 * USEC_PER_SEC)
#define BURST_USEC 200 /* then other events get their turn */

typedef struct ServerKind {
        unsigned memory; /* of a connection: request line and headers must fit */
        unsigned connections, connections_per_address, timeout_s;
        ConnectionLimits limits;
        gnutls_certificate_retrieve_function2 *on_handshake; /* NULL: no TLS */
} ServerKind;

static const ServerKind socket_kind = { .memory = 32u << 10, .connections = 256, .timeout_s = 60 };

/* A node opens up to 256 connections, waits less than 3 s for a handshake and then sends its request at once. */
static const ServerKind node_port_kind = {
        .memory = 32u << 10,
        .connections = 1024,
        .connections_per_address = 300,
        .timeout_s = 10,
        .limits = { .anonymous = 768, .anonymous_per_address = 272, .anonymous_usec = 3 * USEC_PER_SEC },
        .on_handshake = certificates_on_node_handshake,
};

static ThrottleSlot handshake_slots[THROTTLE_SLOTS];
static const Throttle handshakes = { .burst = 1500, .per_second = 20, .slots = handshake_slots };

/* One address may be a proxy with many users behind it. */
static const ServerKind https_port_kind = {
        .memory = 12u << 10,
        .connections = 2048,
        .connections_per_address = 1024,
        .timeout_s = 60,
        .limits = { .anonymous = 512,
                    .anonymous_per_address = 128,
                    .anonymous_usec = 10 * USEC_PER_SEC,
                    .handshakes = &handshakes },
        .on_handshake = certificates_on_https_handshake,
};

struct ApiServer {
        Core *core;
        const ServerKind *kind;
        Listener listener;
        struct MHD_Daemon *daemon;
        sd_event_source *io, *timer;
        ConnectionSet set;
        ConnectionLimits limits;
        ApiServer *node_port, *https_port; /* of the server on the socket; NULL: none */
        const char *web_dir;               /* of the HTTPS port */
        StrList proxies;                   /* that the HTTPS port trusts */
        ProxyLimits proxy_limits;
        bool obeys_pveproxy;
        char *address; /* of the node port */
        unsigned port;
        uint64_t told_usec; /* when a foreign address was last logged */
        bool is_woken;      /* the library has to run again */
        bool is_quiesced, is_closing;
};

static void server_arm_now(void *userdata)
{
        ApiServer *s = userdata;

        s->is_woken = true;
        if (!s->timer)
                return;
        (void) sd_event_source_set_time(s->timer, 0); /* can't fail for a live source */
        (void) sd_event_source_set_enabled(s->timer, SD_EVENT_ONESHOT);
}

/* --- what the library calls */

static void on_connection(void *userdata, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode what)
{
        if (what == MHD_CONNECTION_NOTIFY_STARTED) {
                *context = connection_new(userdata, connection);
        } else if (*context) {
                connection_free(*context);
                *context = NULL;
        }
}

static void node_port_tell_foreign(ApiServer *s, const struct sockaddr *address, socklen_t len)
{
        char text[NI_MAXHOST];

        if ((s->told_usec != 0 && now_usec() - s->told_usec < NODE_PORT_TOLD_USEC) ||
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
        node_port_tell_foreign(s, address, len);
        return MHD_NO;
}

/* After the handshake. */
static void connection_find_node(Connection *l)
{
        const union MHD_ConnectionInfo *info =
                MHD_get_connection_info(l->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

        if (!info || links_get_peer(l->set->core->links, info->tls_session, l->node, sizeof(l->node)) < 0)
                l->node[0] = '\0';
        l->is_known = l->node[0];
}

/* Called first for each request, with the raw target. The return value becomes *context below. */
static void *on_target(void *userdata, const char *target, struct MHD_Connection *connection)
{
        ApiServer *s = userdata;
        const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
        Connection *l = info ? info->socket_context : NULL;
        Exchange *x = NULL;

        if (!l || exchange_new(&x, s->core, connection, target) < 0)
                return NULL;
        if (s->kind == &node_port_kind) {
                connection_find_node(l);
                x->node = l->node;
        } else if (s->kind == &socket_kind) {
                x->user = peer_get_user(l->peer);
        }
        x->web_dir = s->web_dir;
        x->address = l->address;
        x->proxies = l->is_proxy ? &s->proxies : NULL;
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
        Connection *l = *context;
        enum MHD_Result ok;

        (void) userdata;
        (void) connection;
        (void) url;
        if (!l || !l->exchange)
                return MHD_NO;
        ok = exchange_step(l->exchange, method, version, data, size);
        connection_note_caller(l);
        return ok;
}

static void on_completed(void *userdata, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode why)
{
        Connection *l = *context;

        (void) userdata;
        (void) connection;
        if (!l)
                return;
        if (why != MHD_REQUEST_TERMINATED_COMPLETED_OK)
                log_debug("a client disconnected before it had read the answer");
        l->exchange = exchange_free(l->exchange);
        l->idle_usec = now_usec();
        *context = NULL;
}

static size_t keep_encoded(void *userdata, struct MHD_Connection *connection, char *s)
{
        (void) userdata;
        (void) connection;
        return strlen(s); /* wire/protocol/http decodes */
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

/* A round reads only a few KiB of an upload, which costs less than a turn of the event loop. */
static void run_library(ApiServer *s)
{
        uint64_t end = now_usec() + BURST_USEC;
        MHD_UNSIGNED_LONG_LONG ms;

        do {
                if (MHD_run(s->daemon) != MHD_YES)
                        log_warning("the HTTP library could not run its connections");
        } while (MHD_get_timeout(s->daemon, &ms) == MHD_YES && ms == 0 && now_usec() < end);
}

static void server_run(ApiServer *s)
{
        MHD_UNSIGNED_LONG_LONG ms;
        uint64_t next;

        s->is_woken = false;
        run_library(s);
        next = connection_set_check(&s->set);
        if (s->is_woken)
                return;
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
                { MHD_OPTION_CONNECTION_MEMORY_LIMIT, s->kind->memory, NULL },
                { MHD_OPTION_CONNECTION_LIMIT, s->kind->connections, NULL },
                { MHD_OPTION_CONNECTION_TIMEOUT, s->kind->timeout_s, NULL },
                { MHD_OPTION_STRICT_FOR_CLIENT, 1, NULL },
                { MHD_OPTION_NOTIFY_CONNECTION, (intptr_t) on_connection, &s->set },
                { MHD_OPTION_NOTIFY_COMPLETED, (intptr_t) on_completed, s },
                { MHD_OPTION_URI_LOG_CALLBACK, (intptr_t) on_target, s },
                { MHD_OPTION_UNESCAPE_CALLBACK, (intptr_t) keep_encoded, NULL },
                { MHD_OPTION_LISTEN_SOCKET, s->listener.fd, NULL },
                { MHD_OPTION_END, 0, NULL },
        };
        const struct MHD_OptionItem tls[] = {
                { MHD_OPTION_PER_IP_CONNECTION_LIMIT, s->kind->connections_per_address, NULL },
                { MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *) s->kind->on_handshake },
                /* Only to ask clients for a certificate of this authority; core/nodes/links.h verifies it. */
                { MHD_OPTION_HTTPS_MEM_TRUST, 0, certs ? (void *) certs->ca : NULL },
                { MHD_OPTION_HTTPS_PRIORITIES, 0, (void *) TLS_PRIORITIES },
                { MHD_OPTION_END, 0, NULL },
        };
        const struct MHD_OptionItem none[] = { { MHD_OPTION_END, 0, NULL } };
        const union MHD_DaemonInfo *info;
        unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG;
        bool is_tls = s->kind->on_handshake;
        int r;

        s->limits = s->kind->limits;
        if (s->kind == &node_port_kind)
                s->limits.anonymous_usec += s->core->node_grace_s * USEC_PER_SEC;
        s->set = (ConnectionSet) { .core = s->core,
                                   .limits = is_tls ? &s->limits : NULL,
                                   .proxies = &s->proxies,
                                   .proxy_limits = s->obeys_pveproxy ? &s->proxy_limits : NULL,
                                   .wake = server_arm_now,
                                   .userdata = s };
        s->daemon = MHD_start_daemon(is_tls ? flags | MHD_USE_TLS : flags, 0, certs ? on_address : NULL, s, on_request,
                                     s, MHD_OPTION_EXTERNAL_LOGGER, on_log, s, MHD_OPTION_ARRAY, options,
                                     MHD_OPTION_ARRAY, is_tls ? tls : none, MHD_OPTION_END);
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

static int node_port_new(ApiServer **ret, Core *core, const char *address, unsigned port, const LinkCerts *certs,
                         struct storaged_error *err)
{
        AUTO(api_server_freep) ApiServer *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        s->core = core;
        s->kind = &node_port_kind;
        s->listener = LISTENER_INIT;
        s->port = port;
        s->address = strdup(address);
        if (!s->address)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = listener_open_tcp(&s->listener, address, port, err);
        if (r < 0)
                return r;
        r = certificates_set_node(certs);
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

        if (s->node_port && s->node_port->port == port && str_eq(s->node_port->address, address)) {
                if (certificates_set_node(certs) < 0)
                        log_error("can't use the new certificate: other nodes still get the old one");
                return;
        }
        s->node_port = api_server_free(s->node_port);
        if (node_port_new(&s->node_port, s->core, address, port, certs, &err) < 0)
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
        s->kind = &socket_kind;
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

int api_server_open_https_port(ApiServer *server, const HttpsPortOptions *options, struct storaged_error *err)
{
        AUTO(api_server_freep) ApiServer *s = malloc(sizeof(*s));
        Core *core = server->core;
        int r;

        if (!s)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *s = (ApiServer) {
                .core = core, .kind = &https_port_kind, .listener = LISTENER_INIT, .web_dir = options->web_dir
        };
        s->obeys_pveproxy = options->mode == HTTPS_PORT_DEFAULT;
        r = https_port_get_proxies(options, &s->proxies, err);
        if (r >= 0)
                r = https_port_listen(&s->listener, &core->paths, options, &s->proxy_limits, err);
        if (r < 0 || s->listener.fd < 0)
                return r;
        r = https_cert_new(&core->https_cert, core, options->address, certificates_set_https);
        if (r >= 0)
                r = server_start(s, NULL);
        if (r < 0)
                return error_set(err, r, "can't start the HTTPS server: %s", strerror(-r));
        server->https_port = TAKE(s);
        return 0;
}

/* --- stopping */

void api_server_quiesce(ApiServer *s)
{
        if (s->is_quiesced)
                return;
        s->is_quiesced = true;
        if (s->https_port)
                api_server_quiesce(s->https_port);
        (void) MHD_quiesce_daemon(s->daemon); /* gives the listening socket back to us */
        listener_close(&s->listener);
        for (Connection *l = LIST_FIRST(&s->set.links); l; l = LIST_NEXT(l, entry))
                if (l->exchange)
                        l->exchange->is_last = true;
}

static bool connection_is_busy(const Connection *l)
{
        const Request *r = l->exchange ? l->exchange->request : NULL;

        if (l->is_dismissed || (r && r->stream.is_endless))
                return false;
        if (!l->exchange)
                return !l->has_asked && now_usec() < l->begun_usec + FIRST_REQUEST_USEC;
        /* A task on another node continues without this one. */
        return !(r && r->to_node && (r->route->flags & ROUTE_POLL));
}

unsigned api_server_count_requests(const ApiServer *s, uint64_t begun_usec)
{
        unsigned n = s->node_port ? api_server_count_requests(s->node_port, begun_usec) : 0;

        if (s->https_port)
                n += api_server_count_requests(s->https_port, begun_usec);
        for (const Connection *l = LIST_FIRST(&s->set.links); l; l = LIST_NEXT(l, entry))
                n += l->begun_usec <= begun_usec && connection_is_busy(l) &&
                     (l->is_known || s->kind != &https_port_kind);
        return n;
}

static bool server_is_waiting(const ApiServer *s)
{
        for (const Connection *l = LIST_FIRST(&s->set.links); l; l = LIST_NEXT(l, entry))
                if (l->exchange && l->exchange->state == EXCHANGE_DONE)
                        return true;
        return false;
}

/* Waiting requests are answered with 503, and get some time to read it. */
static void server_drain(ApiServer *s)
{
        uint64_t deadline = now_usec() + SHUTDOWN_USEC;

        s->is_closing = true;
        for (Connection *l = LIST_FIRST(&s->set.links); l; l = LIST_NEXT(l, entry))
                connection_close(l);
        while (server_is_waiting(s) && now_usec() < deadline)
                if (MHD_run_wait(s->daemon, 50) != MHD_YES)
                        return;
}

ApiServer *api_server_free(ApiServer *s)
{
        if (!s)
                return NULL;
        if (s->core->links && s->kind == &socket_kind)
                links_watch(s->core->links, NULL, NULL);
        s->node_port = api_server_free(s->node_port);
        s->https_port = api_server_free(s->https_port);
        (void) sd_event_source_disable_unref(s->io);
        s->timer = sd_event_source_disable_unref(s->timer);
        if (s->daemon) {
                api_server_quiesce(s);
                server_drain(s);
                MHD_stop_daemon(s->daemon);
        }
        listener_close(&s->listener);
        strlist_deinit(&s->proxies);
        proxy_limits_deinit(&s->proxy_limits);
        free(s->address);
        free(s);
        return NULL;
}
