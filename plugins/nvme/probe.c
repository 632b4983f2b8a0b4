/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "nvme/probe.h"

#include <fcntl.h>
#include <limits.h>
#include <netdb.h>

#include "base/try.h"
#include "common/sysfs.h"

#define DISCOVERY_NQN "nqn.2014-08.org.nvmexpress.discovery"
#define DISCOVERY_PORT 8009u
#define TIMEOUT_S 4

static int read_name(const struct storaged_host *host, const char *file, char ret[static TARGET_NAME_MAX], STORAGED_ERR)
{
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s%s", host->root, file);
        (void) sysfs_text(AT_FDCWD, path, ret, TARGET_NAME_MAX);
        return target_name_is_valid(ret)
                       ? 0
                       : error_set(err, -ENOPKG, MSG(NODE_HAS_NO_VALID, "node '%s' has no valid %s: install nvme-cli"),
                                   host->node, file);
}

int probe_get_host_nqn(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR)
{
        return read_name(host, HOST_NQN_FILE, ret, err);
}

int probe_get_host_id(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR)
{
        return read_name(host, HOST_ID_FILE, ret, err);
}

static int read_uuid(const struct storaged_host *host, uint8_t ret[static HOST_ID_SIZE], STORAGED_ERR)
{
        char text[TARGET_NAME_MAX];
        const char *at = text;
        int r = probe_get_host_id(host, text, err), n = 0;

        for (size_t i = 0; r >= 0 && i < HOST_ID_SIZE; i++, at += n) {
                at += *at == '-';
                if (sscanf(at, "%2hhx%n", &ret[i], &n) != 1 || n != 2)
                        return error_set(err, -EINVAL,
                                         MSG(NODE_MUST_CONTAIN_UUID, HOST_ID_FILE " on node '%s' must contain a UUID"),
                                         host->node);
        }
        return r;
}

static void queue_deinit(Queue *q)
{
        closep(&q->fd);
}

static bool set_timeouts(int fd)
{
        const struct timeval timeout = { TIMEOUT_S };

        return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
               setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0;
}

static int open_socket(Queue *q, const Portal *p)
{
        const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
        struct addrinfo *a;
        int r = 0;

        if (getaddrinfo(p->host, strrchr(p->text, ':') + 1, &hints, &a) != 0)
                return -EADDRNOTAVAIL;
        q->fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (q->fd < 0 || !set_timeouts(q->fd) || connect(q->fd, a->ai_addr, a->ai_addrlen) < 0)
                r = errno == EINPROGRESS ? -ETIMEDOUT : -errno;
        freeaddrinfo(a);
        return r;
}

static int explain(const Queue *q, int r, const char *nqn, STORAGED_ERR)
{
        if (r == -ETIMEDOUT)
                return error_set(err, -EHOSTUNREACH, MSG(TARGET_NOT_ANSWER, "the target does not answer"));
        if (r != -EREMOTEIO)
                return error_set(err, -EPROTO,
                                 MSG(NO_VALID_ANSWER_NVME_OVER_TCP, "no valid answer of NVMe over TCP (%s)"),
                                 strerror(-r));
        if (q->status == STATUS_INVALID_HOST)
                return error_set(err, -EKEYREJECTED,
                                 MSG(LOGIN_REFUSED_NODE_NOT_ALLOWED,
                                     "login refused: this node is not allowed; on the array, allow the host %s"),
                                 nqn);
        if (q->status == STATUS_INVALID_PARAMETER)
                return error_set(err, -EKEYREJECTED,
                                 MSG(LOGIN_REFUSED_NO_SUCH_SUBSYSTEM,
                                     "login refused: no such subsystem here; check the name, and allow the host %s"),
                                 nqn);
        return error_set(err, -EPROTO,
                         MSG(TARGET_ANSWERED_HOST_STATUS, "the target answered the host %s with status %#x"), nqn,
                         q->status);
}

/*
 * Connects briefly to a subsystem. For the discovery subsystem, `offers` gets the log's entries; otherwise it is NULL.
 */
static int visit(const Target *t, const Portal *p, const char *subsystem, Offers *offers, STORAGED_ERR)
{
        AUTO(queue_deinit) Queue q = { -EBADF };
        char nqn[TARGET_NAME_MAX];
        uint8_t id[HOST_ID_SIZE];
        int r;

        TRY(probe_get_host_nqn(t->host, nqn, err));
        TRY(read_uuid(t->host, id, err));
        r = open_socket(&q, p);
        if (r < 0)
                return error_set(err, -EHOSTUNREACH, "can't connect (%s)", strerror(-r));
        r = tcp_connect(&q, subsystem, nqn, id);
        if (r >= 0 && offers)
                r = tcp_discover(&q, offers);
        return r < 0 ? explain(&q, r, nqn, err) : !offers && (q.result & CONNECT_WANTS_AUTHENTICATION);
}

/*
 * Runs discovery at the portal's own port, and falls back to the standard discovery port. Some arrays offer discovery
 * on every port, others only on the standard one.
 */
int probe_discover(const Target *t, const Portal *p, Offers *ret, STORAGED_ERR)
{
        int r = visit(t, p, DISCOVERY_NQN, ret, err);
        const bool is_scan = !t->name;
        const bool may_be_wrong_port = r == -EKEYREJECTED || (r == -EHOSTUNREACH && is_scan);
        Portal other;

        if (!may_be_wrong_port || p->port == DISCOVERY_PORT || portal_parse(p->host, DISCOVERY_PORT, &other) < 0)
                return r;
        return visit(t, &other, DISCOVERY_NQN, ret, NULL) < 0 ? r : 0;
}

int probe_login(const Target *t, const Offer *o, STORAGED_ERR)
{
        return visit(t, &o->portal, o->target, NULL, err);
}
