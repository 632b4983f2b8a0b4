/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects clients that stop sending in the middle of a request. libmicrohttpd misses that: it reads edge-triggered, and
 * an end that arrives together with the last bytes is not a new edge, so the client would wait for the timeout.
 */
#include "api/http/peer.h"

#include <errno.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

struct Peer {
        int fd; /* borrowed */
        const char *user;
        sd_event_source *source;
        bool has_ended;
        void (*on_change)(void *userdata);
        void *userdata;
};

static int on_event(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        Peer *p = userdata;

        (void) fd;
        p->has_ended = events != EPOLLIN;
        if (p->has_ended)
                p->source = sd_event_source_disable_unref(source);
        else
                (void) sd_event_source_set_io_events(source, EPOLLRDHUP);
        p->on_change(p->userdata);
        return 0;
}

static const char *find_user(int fd)
{
        struct ucred peer;
        socklen_t len = sizeof(peer);

        if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
                return NULL;
        return peer.uid == 0 || peer.uid == geteuid() ? "root@pam" : NULL;
}

int peer_new(Peer **ret, sd_event *event, int fd, void (*on_change)(void *userdata), void *userdata)
{
        AUTO(peer_freep) Peer *p = calloc(1, sizeof(*p));
        int r;

        if (!p)
                return -ENOMEM;
        *p = (Peer) { .fd = fd, .user = find_user(fd), .on_change = on_change, .userdata = userdata };
        r = sd_event_add_io(event, &p->source, fd, EPOLLRDHUP, on_event, p);
        if (r < 0)
                return r;
        *ret = TAKE(p);
        return 0;
}

Peer *peer_free(Peer *p)
{
        if (!p)
                return NULL;
        (void) sd_event_source_disable_unref(p->source);
        free(p);
        return NULL;
}

const char *peer_get_user(const Peer *p)
{
        return p->user;
}

bool peer_await_input(Peer *p)
{
        return p->source && sd_event_source_set_io_events(p->source, EPOLLIN | EPOLLRDHUP) >= 0;
}

bool peer_has_ended(const Peer *p)
{
        return p->has_ended;
}

bool peer_is_exhausted(const Peer *p)
{
        int unread = 0;

        return p->has_ended && ioctl(p->fd, FIONREAD, &unread) == 0 && unread == 0;
}

void peer_drop(Peer *p)
{
        (void) shutdown(p->fd, SHUT_RDWR); /* it may be closed already */
}

void peer_dismiss(Peer *p, const char *text, size_t len)
{
        if (len > 0)
                (void) send(p->fd, text, len, MSG_NOSIGNAL | MSG_DONTWAIT); /* it may be closed already */
        (void) shutdown(p->fd, SHUT_WR);
}
