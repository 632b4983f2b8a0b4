/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves a file server's name and checks that the server answers. Every function here that uses the network ends at
 * its deadline.
 *
 * Names are resolved by getent(1) in a child process with a timeout, because the C library's resolver has no timeout
 * for a single call. Libraries and mount(2) have no timeout for connecting either, so we first check with a
 * non-blocking connect that the port answers.
 */
#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common-file/remote.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

uint64_t wait_now_ms(void)
{
        struct timespec t;

        (void) clock_gettime(CLOCK_MONOTONIC, &t);
        return (uint64_t) t.tv_sec * 1000u + (uint64_t) t.tv_nsec / 1000000u;
}

int wait_left_ms(uint64_t deadline_ms)
{
        uint64_t now = wait_now_ms();

        if (now >= deadline_ms)
                return 0;
        return deadline_ms - now > INT_MAX ? INT_MAX : (int) (deadline_ms - now);
}

static bool is_host_name(const char *name)
{
        size_t n = strlen(name);

        return n > 0 && n <= 253 && name[0] != '-' &&
               strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_") == n;
}

int remote_init(Remote *s, const struct storaged_host *host, const char *kind, const char *name, STORAGED_ERR)
{
        size_t n = strlen(name);
        bool has_brackets = n > 2 && name[0] == '[' && name[n - 1] == ']';
        struct in6_addr a6;

        *s = (Remote) { .host = host, .kind = kind, .family = AF_UNSPEC };
        s->name = has_brackets ? xstrndup(name + 1, n - 2) : xstrdup(name);
        if (strchr(s->name, ':') || has_brackets) {
                if (inet_pton(AF_INET6, s->name, &a6) != 1)
                        return error_set_param(err, -EINVAL, "server",
                                               MSG(INVALID_SERVER_USE_HOST_NAME_IP,
                                                   "invalid server '%s': use a host name or an IP address"),
                                               name);
                /* Refuse a link-local address, because it needs an interface name, which libnfs doesn't support. */
                if (IN6_IS_ADDR_LINKLOCAL(&a6))
                        return error_set_param(
                                err, -EINVAL, "server",
                                MSG(SERVER_LINK_LOCAL_IPV6_ADDRESS,
                                    "server '%s' is a link-local IPv6 address: use a global one or a host name"),
                                name);
                return 0;
        }
        if (!is_host_name(s->name))
                return error_set_param(
                        err, -EINVAL, "server",
                        MSG(INVALID_SERVER_USE_HOST_NAME_IP, "invalid server '%s': use a host name or an IP address"),
                        name);
        return 0;
}

void remote_deinit(Remote *s)
{
        free(s->name);
        *s = (Remote) { 0 };
}

static void add_addresses(Remote *s, const char *text)
{
        struct addrinfo hints = { .ai_family = s->family, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST };
        struct addrinfo *list = NULL;

        if (getaddrinfo(text, NULL, &hints, &list) != 0)
                return;
        for (struct addrinfo *a = list; a && s->n_addrs < REMOTE_ADDRS_MAX; a = a->ai_next) {
                RemoteAddr *d = &s->addrs[s->n_addrs];

                if (a->ai_addrlen > sizeof(d->sa))
                        continue;
                *d = (RemoteAddr) { .len = a->ai_addrlen };
                memcpy(&d->sa, a->ai_addr, a->ai_addrlen);
                if (getnameinfo(a->ai_addr, a->ai_addrlen, d->text, sizeof(d->text), NULL, 0, NI_NUMERICHOST) == 0)
                        s->n_addrs++;
        }
        freeaddrinfo(list);
}

/* Adds the addresses from getent's lines "ADDRESS STREAM NAME". There is a line for each address and socket type. */
static void take_getent(Remote *s, char *out)
{
        char *rest = NULL;

        for (char *line = strtok_r(out, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
                char *end = line + strcspn(line, " \t");

                if (!strstr(end, "STREAM"))
                        continue;
                *end = '\0';
                add_addresses(s, line);
        }
}

static int ask_resolver(Remote *s, uint64_t deadline_ms, STORAGED_ERR)
{
        const char *const argv[] = { "getent", "ahosts", s->name, NULL };
        struct storaged_proc proc = { .size = sizeof(proc),
                                      .argv = argv,
                                      .stdin_fd = -1,
                                      .stdout_fd = -1,
                                      .deadline_ms = (uint64_t) wait_left_ms(deadline_ms) };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (proc.deadline_ms == 0)
                proc.deadline_ms = 1; /* 0 would mean no timeout */
        r = s->host->proc_run(s->host->handle, &proc, &result, &why);
        if (r == 0 && result.out && result.status == 0)
                take_getent(s, result.out);
        free(result.out);
        if (r == -ETIMEDOUT || result.timed_out)
                return error_set_param(
                        err, -ETIMEDOUT, "server",
                        MSG(RESOLVING_NAME_SERVER_TIMED_OUT,
                            "resolving the name of %s server '%s' timed out: check the name service (DNS)"),
                        s->kind, s->name);
        if (r < 0)
                return error_set(err, r, "cannot resolve %s server '%s': %s", s->kind, s->name, why.text);
        return 0;
}

static const char *describe_family(int family)
{
        if (family == AF_INET)
                return " IPv4";
        return family == AF_INET6 ? " IPv6" : "";
}

int remote_resolve(Remote *s, uint64_t deadline_ms, STORAGED_ERR)
{
        if (s->n_addrs > 0 && wait_now_ms() - s->resolved_ms < REMOTE_RESOLVED_MS)
                return 0;
        s->n_addrs = 0;
        add_addresses(s, s->name);
        if (s->n_addrs == 0)
                TRY(ask_resolver(s, deadline_ms, err));
        if (s->n_addrs == 0)
                return error_set_param(err, -ENXIO, "server",
                                       MSG(SERVER_HAS_NO_ADDRESS, "%s server '%s' has no%s address: check the name"),
                                       s->kind, s->name, describe_family(s->family));
        s->resolved_ms = wait_now_ms();
        return 0;
}

void remote_forget(Remote *s)
{
        s->n_addrs = 0;
}

/* Starts a connection, and stores its socket in *ret. Returns 1 if connected, 0 if in progress, or -errno. */
static int begin_connect(const RemoteAddr *a, uint16_t port, int *ret)
{
        AUTO(closep) int fd = socket(a->sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
        struct sockaddr_storage sa = a->sa;
        int r;

        if (fd < 0)
                return -errno;
        if (sa.ss_family == AF_INET6)
                ((struct sockaddr_in6 *) &sa)->sin6_port = htons(port);
        else
                ((struct sockaddr_in *) &sa)->sin_port = htons(port);
        r = connect(fd, (struct sockaddr *) &sa, a->len);
        if (r < 0 && errno != EINPROGRESS)
                return -errno;
        *ret = TAKE_FD(fd);
        return r == 0;
}

/* Returns the index of the first established connection, -ETIMEDOUT, or the error of the last failed connection. */
static int wait_first(struct pollfd *fds, size_t n, uint64_t deadline_ms, int last)
{
        for (size_t n_open = n; n_open > 0;) {
                int k = poll(fds, (nfds_t) n, wait_left_ms(deadline_ms));

                if (k < 0 && errno != EINTR)
                        return -errno;
                if (k == 0 && wait_left_ms(deadline_ms) == 0)
                        return -ETIMEDOUT;
                n_open = 0;
                for (size_t i = 0; i < n; i++) {
                        int e = 0;
                        socklen_t len = sizeof(e);

                        if (fds[i].fd < 0)
                                continue;
                        n_open++;
                        if (k <= 0 || !fds[i].revents)
                                continue;
                        if (getsockopt(fds[i].fd, SOL_SOCKET, SO_ERROR, &e, &len) == 0 && e == 0)
                                return (int) i;
                        last = e ? -e : -EIO;
                        (void) close(fds[i].fd);
                        fds[i].fd = -1;
                        n_open--;
                }
        }
        return last;
}

static int connect_error(const Remote *s, int r, uint16_t port, const char *what, STORAGED_ERR)
{
        const char *addr = s->n_addrs > 0 ? s->addrs[0].text : "?";

        if (r == -ETIMEDOUT)
                return error_set_param(err, r, "server",
                                       MSG(SERVER_NOT_ANSWER_PORT,
                                           "%s server '%s' (%s) does not answer on port %u (%s) within %.1f s: check "
                                           "that it is running, and the network and firewalls in between"),
                                       s->kind, s->name, addr, port, what, WAIT_SILENCE_MS / 1000.0);
        if (r == -ECONNREFUSED)
                return error_set_param(err, r, "server",
                                       MSG(SERVER_REFUSES_CONNECTIONS_PORT,
                                           "%s server '%s' (%s) refuses connections on port %u (%s): "
                                           "check that its %s service is running"),
                                       s->kind, s->name, addr, port, what, s->kind);
        return error_set_param(err, r, "server", "cannot connect to %s server '%s' (%s), port %u (%s): %s", s->kind,
                               s->name, addr, port, what, strerror(-r));
}

/* Returns the connected socket. */
static int open_socket(Remote *s, uint16_t port, const char *what, uint64_t deadline_ms, const RemoteAddr **ret,
                       STORAGED_ERR)
{
        struct pollfd fds[REMOTE_ADDRS_MAX];
        int r, best = -EHOSTUNREACH;

        TRY(remote_resolve(s, deadline_ms, err));
        for (size_t i = 0; i < s->n_addrs; i++)
                fds[i] = (struct pollfd) { .fd = -1, .events = POLLOUT };
        for (size_t i = 0; i < s->n_addrs; i++) {
                r = begin_connect(&s->addrs[i], port, &fds[i].fd);
                if (r == 1) {
                        best = (int) i;
                        break;
                }
                if (r < 0)
                        best = r;
        }
        if (best < 0)
                best = wait_first(fds, s->n_addrs, deadline_ms, best);
        for (size_t i = 0; i < s->n_addrs; i++)
                if ((int) i != best)
                        closep(&fds[i].fd);
        if (best < 0) {
                r = connect_error(s, best, port, what, err);
                remote_forget(s);
                return r;
        }
        *ret = &s->addrs[best];
        return fds[best].fd;
}

int remote_connect(Remote *s, uint16_t port, const char *what, uint64_t deadline_ms, const RemoteAddr **ret,
                   STORAGED_ERR)
{
        AUTO(closep) int fd = open_socket(s, port, what, deadline_ms, ret, err);

        TRY(fd);
        return 0;
}

int remote_ping(Remote *s, const RemotePing *ping, uint64_t deadline_ms, STORAGED_ERR)
{
        const RemoteAddr *unused;
        AUTO(closep) int fd = open_socket(s, ping->port, ping->service, deadline_ms, &unused, err);
        struct pollfd p = { .fd = fd, .events = POLLIN };
        char answer[1024];
        int n;

        if (fd < 0)
                return fd;
        (void) send(fd, ping->request, ping->size, MSG_NOSIGNAL); /* poll() reports a closed connection */
        do
                n = poll(&p, 1, wait_left_ms(deadline_ms));
        while (n < 0 && errno == EINTR);
        if (n <= 0)
                return connect_error(s, -ETIMEDOUT, ping->port, ping->service, err);
        (void) recv(fd, answer, sizeof(answer), 0); /* with an unread answer, the server would log a reset */
        return 0;
}

bool remote_is_called(Remote *s, const char *name)
{
        if (strcasecmp(s->name, name) == 0)
                return true;
        (void) remote_resolve(s, wait_now_ms() + WAIT_SILENCE_MS, NULL); /* a failure leaves no addresses */
        for (size_t i = 0; i < s->n_addrs; i++)
                if (strcmp(s->addrs[i].text, name) == 0)
                        return true;
        return false;
}
