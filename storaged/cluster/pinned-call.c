/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a blocking HTTPS request to a node that is identified by its certificate's fingerprint. Calls on the socket
 * time out several times a second, so that we notice the deadline or a shutdown of storaged.
 */
#include "cluster/pinned-call.h"

#include <errno.h>
#include <netdb.h>
#include <nettle/sha2.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/protocol/http-answer.h"

#define CONNECT_S 10
#define TICK_USEC 250000
#define HANDSHAKE_USEC (30 * USEC_PER_SEC)
#define ANSWER_USEC (200 * USEC_PER_SEC) /* a long timeout, as the answering node may have to wait for a lock */
#define BODY_MAX (2u << 20)

typedef struct Connection {
        int fd;
        gnutls_session_t session;
        gnutls_certificate_credentials_t credentials;
        atomic_bool *is_ending;
        uint64_t end_usec;
} Connection;

static void connection_deinit(Connection *c)
{
        if (c->session)
                gnutls_deinit(c->session);
        if (c->credentials)
                gnutls_certificate_free_credentials(c->credentials);
        closep(&c->fd);
}

static int connect_to(const struct addrinfo *a)
{
        const struct timeval patience = { .tv_sec = CONNECT_S }, tick = { .tv_usec = TICK_USEC };
        AUTO(closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        bool has_timeouts = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) >= 0 &&
                            setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &tick, sizeof(tick)) >= 0;

        if (!has_timeouts || connect(fd, a->ai_addr, a->ai_addrlen) < 0)
                return errno == EINPROGRESS ? -ETIMEDOUT : -errno;
        return TAKE_FD(fd);
}

static bool is_again(const Connection *c, ssize_t r)
{
        return (r == GNUTLS_E_AGAIN || r == GNUTLS_E_INTERRUPTED) && !*c->is_ending && now_usec() < c->end_usec;
}

static int create_session(Connection *c)
{
        TRY(gnutls_certificate_allocate_credentials(&c->credentials));
        TRY(gnutls_init(&c->session, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL | GNUTLS_NONBLOCK));
        TRY(gnutls_set_default_priority(c->session));
        return gnutls_credentials_set(c->session, GNUTLS_CRD_CERTIFICATE, c->credentials);
}

static int shake_hands(Connection *c, PinnedCall *call)
{
        uint8_t digest[SHA256_DIGEST_SIZE];
        size_t size = sizeof(digest);
        const gnutls_datum_t *chain;
        unsigned n = 0;
        int r;

        if (create_session(c) < 0)
                return GNUTLS_E_MEMORY_ERROR;
        gnutls_transport_set_int(c->session, c->fd);
        c->end_usec = now_usec() + HANDSHAKE_USEC;
        do
                r = gnutls_handshake(c->session);
        while (is_again(c, r));
        if (r < 0)
                return r;
        chain = gnutls_certificate_get_peers(c->session, &n);
        r = TRY(n > 0 ? gnutls_fingerprint(GNUTLS_DIG_SHA256, chain, digest, &size) : GNUTLS_E_NO_CERTIFICATE_FOUND);
        for (size_t i = 0; i < size; i++)
                (void) sprintf(call->found + 3 * i, i + 1 < size ? "%02X:" : "%02X", digest[i]);
        return r;
}

static int take(HttpAnswer *answer, const char *data, size_t len, StrBuf *body)
{
        while (len > 0 && answer->state != HTTP_ANSWER_DONE) {
                size_t used = 0, n = 0;
                const char *piece = NULL;

                if (http_answer_feed(answer, data, len, &used, &piece, &n) < 0 || body->len > BODY_MAX)
                        return -EPROTO;
                strbuf_add(body, piece, n);
                data += used;
                len -= used;
        }
        return strbuf_error(body);
}

static int exchange(Connection *c, PinnedCall *call)
{
        AUTO(http_answer_deinit) HttpAnswer answer = HTTP_ANSWER_INIT;

        c->end_usec = now_usec() + ANSWER_USEC;
        for (const char *rest = call->request; *rest;) {
                ssize_t n = gnutls_record_send(c->session, rest, strlen(rest));

                if (n < 0 && !is_again(c, n))
                        return (int) n;
                rest += n > 0 ? n : 0;
        }
        while (answer.state != HTTP_ANSWER_DONE) {
                char buf[4096];
                ssize_t n = gnutls_record_recv(c->session, buf, sizeof(buf));

                if (n < 0 && !is_again(c, n))
                        return (int) n;
                if (n == 0)
                        return GNUTLS_E_PREMATURE_TERMINATION;
                if (n > 0 && take(&answer, buf, (size_t) n, &call->body) < 0)
                        return GNUTLS_E_PARSING_ERROR;
        }
        call->status = answer.status;
        return 0;
}

int pinned_call(void *call, atomic_bool *is_ending, struct storaged_error *err)
{
        AUTO(connection_deinit) Connection c = { .fd = -EBADF, .is_ending = is_ending };
        PinnedCall *p = call;
        struct addrinfo *found = NULL;
        int r = getaddrinfo(p->host, p->port, &(struct addrinfo) { .ai_socktype = SOCK_STREAM }, &found);

        if (r != 0)
                return error_set(err, -EHOSTDOWN, MSG(CANNOT_RESOLVE, "can't resolve '%s': %s"), p->host,
                                 gai_strerror(r));
        for (const struct addrinfo *a = found; a && c.fd < 0; a = a->ai_next)
                c.fd = connect_to(a);
        freeaddrinfo(found);
        if (c.fd < 0)
                return error_set(err, -EHOSTDOWN, MSG(CANNOT_CONNECT_PORT, "can't connect to %s port %s: %s"), p->host,
                                 p->port, strerror(-c.fd));
        r = shake_hands(&c, p);
        if (r >= 0 && p->fingerprint && strcasecmp(p->fingerprint, p->found) != 0)
                return error_set(err, -EPERM,
                                 MSG(HAS_CERTIFICATE,
                                     "%s has a certificate with another fingerprint, %s: nothing was sent. "
                                     "Compare it with pvesm cert show there, or make a new token"),
                                 p->host, p->found);
        if (r >= 0 && p->fingerprint)
                r = exchange(&c, p);
        if (r < 0)
                return error_set(err, -EHOSTDOWN, MSG(NO_ANSWER_PORT, "no answer from %s port %s: %s"), p->host,
                                 p->port, gnutls_strerror(r == GNUTLS_E_AGAIN ? GNUTLS_E_TIMEDOUT : r));
        return 0;
}
