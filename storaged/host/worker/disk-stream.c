/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the copy engine use a stream like a disk. If the other end closes the connection, a write returns -EPIPE,
 * because the worker ignores SIGPIPE.
 */
#include "host/worker/disk.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/fs.h"

#define POLL_MSEC 100

/* Reads n bytes from the stream. Returns fewer only at the end of the stream. */
static ssize_t receive(const Disk *d, void *buf, size_t n)
{
        size_t done = 0;

        while (done < n) {
                ssize_t k;

                if (d->failure && *d->failure < 0)
                        return *d->failure;
                if (poll(&(struct pollfd) { .fd = d->stream_fd, .events = POLLIN }, 1, POLL_MSEC) == 0)
                        continue;
                k = read(d->stream_fd, (char *) buf + done, n - done);
                if (k == 0)
                        break;
                if (k < 0 && errno != EINTR)
                        return -errno;
                done += k > 0 ? (size_t) k : 0;
        }
        return (ssize_t) done;
}

static int plain_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = receive(d, buf, n);

        if (k < 0)
                return (int) k;
        if ((size_t) k < n)
                d->size = offset + (size_t) k;
        memset((char *) buf + k, 0, n - (size_t) k);
        return 0;
}

static int plain_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        (void) offset;
        return fs_write_all(d->stream_fd, buf, n);
}

void disk_open_stream(Disk *d, int fd, uint64_t size)
{
        static const DiskOps ops = { .read = plain_read, .write = plain_write };

        d->ops = &ops;
        d->name = "the stream";
        d->stream_fd = fd;
        d->size = size;
        d->is_sequential = true;
}
