/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests a TCP port without completing the handshake. DLM would mistake a full connection for one from its peer, and a
 * migration relay would mistake it for the migration's. A filter on the socket drops the answer to our SYN, and the
 * kernel's count of dropped packets shows that an answer came.
 */
#include "cluster/knock.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/sock_diag.h>
#include <netdb.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/str.h"

#define WAIT_MS 1500 /* a lost SYN is repeated after a second */
#define PAUSE_MS 5   /* the polling interval, as a dropped packet causes no event */

/*
 * Makes the socket drop incoming packets. Recent kernels allow a socket filter for TCP only with CAP_NET_ADMIN, which
 * storaged's systemd unit lacks. The alternative is to accept only packets with the highest TTL. That also drops all
 * packets, unless the nodes are configured to send that TTL.
 */
static bool drop_answers(int fd, bool is_ipv6)
{
        struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
        const struct sock_fprog filter = { 1, &drop };
        int level = is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, highest = MAXTTL, own = MAXTTL;
        socklen_t size = sizeof(own);

        if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) == 0)
                return true;
        if (getsockopt(fd, level, is_ipv6 ? IPV6_UNICAST_HOPS : IP_TTL, &own, &size) < 0 || own == highest)
                return false;
        return setsockopt(fd, level, is_ipv6 ? IPV6_MINHOPCOUNT : IP_MINTTL, &highest, sizeof(highest)) == 0;
}

static int start_connection(const char *ip, unsigned port, int type)
{
        const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = type };
        AUTO(closep) int fd = -EBADF;
        struct addrinfo *to;
        char service[12];
        int r = 0;

        (void) snprintf(service, sizeof(service), "%u", port);
        if (getaddrinfo(ip, service, &hints, &to) != 0)
                return -EINVAL;
        fd = socket(to->ai_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0 || !drop_answers(fd, to->ai_family == AF_INET6))
                r = -EOPNOTSUPP;
        else if (connect(fd, to->ai_addr, to->ai_addrlen) < 0 && errno != EINPROGRESS)
                r = -EHOSTUNREACH;
        freeaddrinfo(to);
        if (r < 0)
                return r;
        return TAKE_FD(fd);
}

static void poll_knock(Knock *k)
{
        unsigned counts[SK_MEMINFO_VARS] = { 0 };
        socklen_t size = sizeof(counts);

        if (getsockopt(k->fd, SOL_SOCKET, SO_MEMINFO, counts, &size) < 0)
                k->result = KNOCK_UNKNOWN;
        else if (counts[SK_MEMINFO_DROPS] > 0)
                k->result = KNOCK_ANSWERED;
}

void knock_all(Knock *knocks, size_t n)
{
        bool is_waiting = true;

        for (Knock *k = knocks; k < knocks + n; k++) {
                k->fd = start_connection(k->ip, k->port, SOCK_STREAM);
                k->result = k->fd >= 0 || k->fd == -EHOSTUNREACH ? KNOCK_BLOCKED : KNOCK_UNKNOWN;
        }
        for (int ms = 0; is_waiting && ms < WAIT_MS; ms += PAUSE_MS) {
                (void) poll(NULL, 0, PAUSE_MS);
                is_waiting = false;
                for (Knock *k = knocks; k < knocks + n; k++)
                        if (k->fd >= 0 && k->result == KNOCK_BLOCKED) {
                                poll_knock(k);
                                is_waiting |= k->result == KNOCK_BLOCKED;
                        }
        }
        for (Knock *k = knocks; k < knocks + n; k++)
                closep(&k->fd);
}

bool knock_leaves_from(const char *to, const char *from)
{
        AUTO(closep) int fd = start_connection(to, 9, SOCK_DGRAM);
        struct sockaddr_storage own;
        socklen_t size = sizeof(own);
        char text[64];

        return fd >= 0 && getsockname(fd, (struct sockaddr *) &own, &size) == 0 &&
               getnameinfo((struct sockaddr *) &own, size, text, sizeof(text), NULL, 0, NI_NUMERICHOST) == 0 &&
               str_eq(text, from);
}
