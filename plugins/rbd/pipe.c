/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes streams in chunks; after each chunk it reports progress and checks for cancellation. The watch
 * pauses while we wait for the other end, as that isn't Ceph.
 */
#include "rbd/pipe.h"

#include <errno.h>
#include <stdlib.h>

#include "base/message.h"

int pipe_init(Pipe *p, RbdStore *s, int fd, STORAGED_ERR)
{
        ceph_cluster_set_streaming(&s->cluster);
        *p = (Pipe) { .store = s, .fd = fd, .buf = malloc(PIPE_CHUNK) };
        return p->buf ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

void pipe_deinit(Pipe *p)
{
        free(p->buf);
        p->buf = NULL;
}

static int tell(Pipe *p, STORAGED_ERR)
{
        const struct storaged_host *host = p->store->cluster.host;
        int r = host->progress(host->handle, p->done, p->total); /* waits if there is a bandwidth limit */

        ceph_watch_resume(&p->store->cluster.watch);
        if (r == 0)
                return 0;
        return error_set(
                err, -ECANCELED,
                "storage '%s': " MSG(STREAM_CANCELLED_AFTER_BYTES, "the stream was cancelled after %llu bytes"),
                p->store->cluster.storage, (unsigned long long) p->done);
}

int pipe_write(Pipe *p, const void *data, size_t n, STORAGED_ERR)
{
        const char *from = data;

        ceph_watch_pause(&p->store->cluster.watch);
        while (n > 0) {
                ssize_t k = write(p->fd, from, n);

                if (k < 0 && errno == EINTR)
                        continue;
                if (k < 0)
                        return error_set(
                                err, -errno,
                                "storage '%s': " MSG(RECEIVER_STOPPED_AFTER_BYTES,
                                                     "the receiver stopped after %llu bytes of the stream: %s"),
                                p->store->cluster.storage, (unsigned long long) p->done, strerror(errno));
                from += k;
                n -= (size_t) k;
                p->done += (uint64_t) k;
        }
        return tell(p, err);
}

int pipe_read(Pipe *p, void *to, size_t n, STORAGED_ERR)
{
        char *at = to;

        ceph_watch_pause(&p->store->cluster.watch);
        while (n > 0) {
                ssize_t k = read(p->fd, at, n);

                if (k < 0 && errno == EINTR)
                        continue;
                if (k < 0)
                        return error_set(err, -errno,
                                         "storage '%s': " MSG(CANNOT_READ_STREAM, "can't read the stream: %s"),
                                         p->store->cluster.storage, strerror(errno));
                if (k == 0)
                        return error_set(err, -EIO,
                                         "storage '%s': " MSG(STREAM_ENDED_EARLY_AFTER_BYTES,
                                                              "the stream ended early, after %llu bytes"),
                                         p->store->cluster.storage, (unsigned long long) p->done);
                at += k;
                n -= (size_t) k;
                p->done += (uint64_t) k;
        }
        return tell(p, err);
}

bool pipe_is_zero(const char *data, size_t n)
{
        return n == 0 || (data[0] == 0 && memcmp(data, data + 1, n - 1) == 0);
}
