/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies data between a TLS connection and a local socket. GnuTLS lets one thread send while another thread receives. A
 * failure in either direction ends both directions.
 */
#include "helpers/relay/tunnel.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/socket.h>

#include "base/fault.h"
#include "base/fs.h"
#include "base/macro.h"
#include "wire/protocol/libvirt-rpc.h"

#define PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM:+CHACHA20-POLY1305"
#define HANDSHAKE_MS 10000
#define SILENCE_MS 30000
#define BUFFER_SIZE (256u << 10)

static gnutls_datum_t datum_of(const char *text)
{
        return (gnutls_datum_t) { (unsigned char *) (text ?: ""), (unsigned) strlen(text ?: "") };
}

int tunnel_keys_load(TunnelKeys *ret, const char *cert, const char *key, const char *peer, struct storaged_error *err)
{
        const gnutls_datum_t own = datum_of(cert), secret = datum_of(key), other = datum_of(peer);
        int r = gnutls_certificate_allocate_credentials(&ret->own);

        if (r >= 0)
                r = gnutls_certificate_set_x509_key_mem(ret->own, &own, &secret, GNUTLS_X509_FMT_PEM);
        if (r >= 0)
                r = gnutls_pem_base64_decode2("CERTIFICATE", &other, &ret->peer);
        return r < 0 ? error_set(err, -EINVAL,
                                 MSG(CANNOT_LOAD_NODES_CERTIFICATES, "can't load the nodes' certificates: %s"),
                                 gnutls_strerror(r))
                     : 0;
}

void tunnel_deinit(Tunnel *t)
{
        if (t->session)
                gnutls_deinit(t->session);
        closep(&t->far);
        closep(&t->near);
}

/*
 * Accepts only the exact certificate that is expected. A signature of the cluster's CA is not enough, because a node
 * that was removed from the cluster still has its key.
 */
static int check_peer(gnutls_session_t session)
{
        const gnutls_datum_t *expected = &((const TunnelKeys *) gnutls_session_get_ptr(session))->peer;
        unsigned n = 0;
        const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &n);

        if (!chain || n == 0 || chain->size != expected->size)
                return GNUTLS_E_CERTIFICATE_ERROR;
        return memcmp(chain->data, expected->data, chain->size) == 0 ? 0 : GNUTLS_E_CERTIFICATE_ERROR;
}

static void set_option(int fd, int level, int name, int value)
{
        (void) setsockopt(fd, level, name, &value, sizeof(value)); /* a missing option only causes delays */
}

int tunnel_shake_hands(Tunnel *t, const TunnelKeys *keys, bool is_server, struct storaged_error *err)
{
        int r = gnutls_init(&t->session,
                            GNUTLS_NO_SIGNAL | GNUTLS_NO_TICKETS |
                                    (is_server ? GNUTLS_SERVER : GNUTLS_CLIENT | GNUTLS_FORCE_CLIENT_CERT));

        set_option(t->far, IPPROTO_TCP, TCP_NODELAY, 1);
        set_option(t->far, IPPROTO_TCP, TCP_USER_TIMEOUT, SILENCE_MS);
        set_option(t->far, SOL_SOCKET, SO_KEEPALIVE, 1);
        set_option(t->far, IPPROTO_TCP, TCP_KEEPIDLE, 5);
        set_option(t->far, IPPROTO_TCP, TCP_KEEPINTVL, 5);
        if (r >= 0)
                r = gnutls_priority_set_direct(t->session, PRIORITIES, NULL);
        if (r >= 0)
                r = gnutls_credentials_set(t->session, GNUTLS_CRD_CERTIFICATE, keys->own);
        if (r >= 0) {
                if (is_server)
                        gnutls_certificate_server_set_request(t->session, GNUTLS_CERT_REQUIRE);
                gnutls_session_set_ptr(t->session, (void *) keys);
                gnutls_session_set_verify_function(t->session, check_peer);
                gnutls_transport_set_int(t->session, t->far);
                gnutls_handshake_set_timeout(t->session, HANDSHAKE_MS);
                do
                        r = gnutls_handshake(t->session);
                while (r < 0 && !gnutls_error_is_fatal(r));
        }
        return r < 0 ? error_set(err, -EACCES, MSG(TLS_HANDSHAKE_HAS_FAILED, "the TLS handshake has failed: %s"),
                                 gnutls_strerror(r))
                     : 0;
}

bool tunnel_send(Tunnel *t, const void *data, size_t size)
{
        for (size_t done = 0; done < size;) {
                ssize_t n = gnutls_record_send(t->session, (const char *) data + done, size - done);

                if (n < 0 && gnutls_error_is_fatal((int) n))
                        return false;
                done += n > 0 ? (size_t) n : 0;
        }
        return true;
}

/* Receives up to `size` bytes. Returns 0 if the other relay has finished sending. */
static ssize_t receive_some(Tunnel *t, void *data, size_t size)
{
        ssize_t n;

        do
                n = gnutls_record_recv(t->session, data, size);
        while (n < 0 && !gnutls_error_is_fatal((int) n));
        return n;
}

bool tunnel_receive(Tunnel *t, void *data, size_t size)
{
        for (size_t done = 0; done < size;) {
                ssize_t n = receive_some(t, (char *) data + done, size - done);

                if (n <= 0)
                        return false;
                done += (size_t) n;
        }
        return true;
}

static void cut(Tunnel *t)
{
        (void) shutdown(t->far, SHUT_RDWR);
        (void) shutdown(t->near, SHUT_RDWR);
}

/* Copies from the local socket to the other relay. TCP_CORK joins the small TLS records into large segments. */
static void *copy_out(void *data)
{
        AUTO(freep) char *buffer = malloc(BUFFER_SIZE);
        Tunnel *t = data;
        ssize_t n = -1;

        while (buffer && (n = read(t->near, buffer, BUFFER_SIZE)) > 0) {
                set_option(t->far, IPPROTO_TCP, TCP_CORK, 1);
                if (!tunnel_send(t, buffer, (size_t) n))
                        break;
                set_option(t->far, IPPROTO_TCP, TCP_CORK, 0);
        }
        if (n != 0 || gnutls_bye(t->session, GNUTLS_SHUT_WR) < 0)
                cut(t);
        return NULL;
}

static int copy_in(Tunnel *t)
{
        AUTO(freep) char *buffer = malloc(BUFFER_SIZE);
        ssize_t n = -1;

        while (buffer && (n = receive_some(t, buffer, BUFFER_SIZE)) > 0)
                if (fs_write_all(t->near, buffer, (size_t) n) < 0)
                        break;
        return n == 0 ? 0 : -ECONNRESET;
}

static void pass_fault_point(const char *when, const uint8_t *message)
{
        char point[40];

        (void) snprintf(point, sizeof(point), "migration.relay.%s.%u", when, libvirt_rpc_get_procedure(message));
        (void) fault_point(point);
}

static int copy_calls_in(Tunnel *t, const char *uuid)
{
        uint8_t start[LIBVIRT_RPC_LENGTH_SIZE];

        while (tunnel_receive(t, start, sizeof(start))) {
                size_t size = libvirt_rpc_get_size(start);
                AUTO(freep) uint8_t *message = size > 0 ? malloc(size) : NULL;

                if (!message)
                        return size > 0 ? -ENOMEM : -EPERM;
                memcpy(message, start, sizeof(start));
                if (!tunnel_receive(t, message + sizeof(start), size - sizeof(start)))
                        break;
                if (!libvirt_rpc_is_for_migration(message, size, uuid))
                        return -EPERM;
                pass_fault_point("before", message);
                if (fs_write_all(t->near, message, size) < 0)
                        break;
                pass_fault_point("call", message);
        }
        return -ECONNRESET;
}

int tunnel_run(Tunnel *t, const char *uuid, struct storaged_error *err)
{
        pthread_t thread;
        int r = -pthread_create(&thread, NULL, copy_out, t);

        if (r < 0)
                return error_set(err, r, MSG(CANT_START_THREAD, "can't start a thread: %s"), strerror(-r));
        r = uuid ? copy_calls_in(t, uuid) : copy_in(t);
        if (r < 0)
                cut(t);
        else
                (void) shutdown(t->near, SHUT_WR);
        (void) pthread_join(thread, NULL);
        /* Report only a refused call, because libvirt reports a lost connection itself. */
        return r == -EPERM ? error_set(err, r,
                                       MSG(REFUSED_CALL_LIBVIRT_NOT_PART,
                                           "refused a call to libvirt that is not part of this migration"))
                           : 0;
}
