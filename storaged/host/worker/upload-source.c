/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/upload-source.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#define UPLOAD_WAIT_MSEC 500 /* the longest wait before the reader can check whether its task was stopped */

int upload_source_read(void *source, void *buf, uint32_t size)
{
        UploadSource *s = source;
        ssize_t n;

        if (poll(&(struct pollfd) { .fd = s->fd, .events = POLLIN }, 1, UPLOAD_WAIT_MSEC) <= 0)
                return -EAGAIN;
        if (s->left == 0 && recv(s->fd, &s->left, sizeof(s->left), MSG_WAITALL) != sizeof(s->left))
                return -ECONNABORTED;
        if (s->left == 0)
                return 0;
        n = recv(s->fd, buf, size < s->left ? size : s->left, 0);
        if (n <= 0)
                return n < 0 && errno == EINTR ? -EAGAIN : -ECONNABORTED;
        s->left -= (uint32_t) n;
        return (int) n;
}
