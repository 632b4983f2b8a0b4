/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Measures the throughput of HTTPS requests.
 *
 *      https serve PEM BODY          a bare libmicrohttpd that answers everything with BODY; prints its port
 *      https ask PORT REQUEST COUNT  sends requests over kept connections to 127.0.0.1; prints their number a second
 */
#include <err.h>
#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define CONNECTIONS 16

static struct sockaddr_in loopback(int port)
{
        return (struct sockaddr_in) { .sin_family = AF_INET,
                                      .sin_port = htons(port),
                                      .sin_addr = { htonl(INADDR_LOOPBACK) } };
}

static enum MHD_Result on_request(void *response, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *data, size_t *size,
                                  void **context)
{
        (void) url, (void) method, (void) version, (void) data, (void) size;
        if (*context)
                return MHD_queue_response(connection, 200, response);
        /*
         * Answer only in the next callback, because libmicrohttpd closes the connection after an answer in the first.
         */
        *context = response;
        return MHD_YES;
}

static void serve(const char *pem, char *body)
{
        struct MHD_Response *response = MHD_create_response_from_buffer(strlen(body), body, MHD_RESPMEM_PERSISTENT);
        struct sockaddr_in address = loopback(0);
        struct MHD_Daemon *d = MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_TLS, 0, NULL, NULL, on_request, response,
                                                MHD_OPTION_SOCK_ADDR, &address, MHD_OPTION_HTTPS_MEM_CERT, pem,
                                                MHD_OPTION_HTTPS_MEM_KEY, pem, MHD_OPTION_END);

        if (!d)
                errx(1, "can't start the server");
        printf("%u\n", MHD_get_daemon_info(d, MHD_DAEMON_INFO_BIND_PORT)->port);
        (void) fflush(stdout);
        while (MHD_run_wait(d, -1) == MHD_YES)
                continue;
}

static gnutls_session_t open_session(int port, gnutls_certificate_credentials_t credentials)
{
        struct sockaddr_in address = loopback(port);
        int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
        gnutls_session_t s;

        if (connect(fd, (struct sockaddr *) &address, sizeof(address)) < 0 ||
            setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0)
                err(1, "connect");
        if (gnutls_init(&s, GNUTLS_CLIENT) < 0 || gnutls_set_default_priority(s) < 0 ||
            gnutls_credentials_set(s, GNUTLS_CRD_CERTIFICATE, credentials) < 0)
                errx(1, "can't create a session");
        gnutls_transport_set_int(s, fd);
        if (gnutls_handshake(s) < 0)
                errx(1, "the handshake failed");
        return s;
}

static void read_answer(gnutls_session_t s)
{
        static char text[65536];
        size_t len = 0;

        for (;;) {
                ssize_t n = gnutls_record_recv(s, text + len, sizeof(text) - 1 - len);
                const char *end, *length;

                if (n == GNUTLS_E_AGAIN)
                        continue;
                if (n <= 0 || strncmp(text, "HTTP/1.1 200 ", 13) != 0)
                        errx(1, "bad answer: %.200s", text);
                len += (size_t) n;
                text[len] = '\0';
                end = strstr(text, "\r\n\r\n");
                length = strstr(text, "Content-Length:");
                if (end && length && text + len - (end + 4) >= atol(strchr(length, ':') + 1))
                        return;
        }
}

static double now(void)
{
        struct timespec t;

        (void) clock_gettime(CLOCK_MONOTONIC, &t);
        return (double) t.tv_sec + (double) t.tv_nsec / 1e9;
}

static void ask(int port, const char *request, int count)
{
        gnutls_certificate_credentials_t credentials;
        gnutls_session_t sessions[CONNECTIONS];
        double begun;

        if (gnutls_certificate_allocate_credentials(&credentials) < 0)
                errx(1, "out of memory");
        for (int i = 0; i < CONNECTIONS; i++)
                sessions[i] = open_session(port, credentials);
        begun = now();
        for (int i = 0; i < count + CONNECTIONS; i++) {
                if (i >= CONNECTIONS)
                        read_answer(sessions[i % CONNECTIONS]);
                if (i < count && gnutls_record_send(sessions[i % CONNECTIONS], request, strlen(request)) < 0)
                        errx(1, "can't send");
        }
        printf("%f\n", count / (now() - begun));
}

int main(int argc, char **argv)
{
        if (argc == 4 && strcmp(argv[1], "serve") == 0)
                serve(argv[2], argv[3]);
        else if (argc == 5 && strcmp(argv[1], "ask") == 0)
                ask(atoi(argv[2]), argv[3], atoi(argv[4]));
        else
                errx(2, "usage: https serve PEM BODY | ask PORT REQUEST COUNT");
        return 0;
}
