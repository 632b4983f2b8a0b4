/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets an importing worker read a disk that only the exporting worker can open, such as an RBD image.
 *
 * The importer's buffers are in memory that both workers share, and the exporter reads straight into them. Each buffer
 * has a socket for its requests, and a thread in the exporter that serves them. One more socket carries the questions
 * about holes. The importer creates the memory and the sockets, and passes them over the connection of the transfer.
 */
#include "host/worker/disk-shared.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/try.h"
#include "wire/protocol/frame.h"

#define MEMORY_BYTES ((size_t) DISK_BUFFERS * DISK_CHUNK)
#define HOLE_CHANNEL DISK_BUFFERS
#define POLL_MSEC 100

/* A range to read, or in which to find the first hole or data. The answer is a DiskRun; after a read it is empty. */
typedef struct Request {
        uint64_t offset, end;
} Request;

static int map_memory(int fd, uint8_t **ret)
{
        void *memory = mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

        if (memory == MAP_FAILED)
                return -errno;
        *ret = memory;
        return 0;
}

/* --- the importing side */

/* Waits until the socket has one of the events or hangs up. Returns the copy's error if that comes first. */
static int wait_for(const Disk *d, int fd, short events)
{
        while (poll(&(struct pollfd) { .fd = fd, .events = events }, 1, POLL_MSEC) <= 0)
                if (d->failure && *d->failure < 0)
                        return *d->failure;
        return 0;
}

static int ask(const Disk *d, size_t channel, const Request *request, DiskRun *ret)
{
        const int fd = d->channels[channel];

        if (send(fd, request, sizeof(*request), MSG_NOSIGNAL) == sizeof(*request)) {
                TRY(wait_for(d, fd, POLLIN));
                if (recv(fd, ret, sizeof(*ret), 0) == sizeof(*ret))
                        return 0;
        }
        /* The exporter has stopped. Let it end first, so that the task fails with its error, which tells the reason. */
        TRY(wait_for(d, d->stream_fd, POLLRDHUP));
        return -EPIPE;
}

static int shared_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        DiskRun unused;

        for (size_t i = 0; i < DISK_BUFFERS; i++)
                if (buf == d->buffers + i * DISK_CHUNK)
                        return ask(d, i, &(Request) { offset, offset + n }, &unused);
        return -EINVAL;
}

static int shared_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        return ask(d, HOLE_CHANNEL, &(Request) { offset, run->end }, run);
}

static void shared_close(Disk *d)
{
        for (size_t i = 0; i < d->n_channels; i++)
                closep(&d->channels[i]);
        if (d->buffers)
                (void) munmap(d->buffers, MEMORY_BYTES);
}

static int add_channel(Disk *d)
{
        int fds[2];

        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
                return -errno;
        AUTO(closep) int theirs = fds[1];
        d->channels[d->n_channels++] = fds[0];
        return frame_send(d->stream_fd, FRAME_CALL, 0, NULL, 0, theirs);
}

int disk_open_shared(Disk *d, const char *name, int connection, uint64_t size)
{
        static const DiskOps ops = { .read = shared_read, .find_run = shared_find_run, .close = shared_close };
        AUTO(closep) int memory = memfd_create("buffers", MFD_CLOEXEC);

        d->ops = &ops;
        d->name = name;
        d->stream_fd = connection;
        d->size = size;
        if (memory < 0 || ftruncate(memory, MEMORY_BYTES) < 0)
                return -errno;
        TRY(map_memory(memory, &d->buffers));
        TRY(frame_send(connection, FRAME_CALL, 0, NULL, 0, memory));
        while (d->n_channels < DISK_CHANNELS)
                TRY(add_channel(d));
        return 0;
}

/* --- the exporting side */

static int serve_request(const DiskChannel *c, const Request *request, DiskRun *ret)
{
        Disk *d = c->server->source;

        if (request->offset >= request->end || request->end > d->size)
                return -EPROTO;
        if (!c->buffer) {
                ret->end = request->end;
                return d->ops->find_run ? d->ops->find_run(d, request->offset, ret) : 0;
        }
        if (request->end - request->offset > DISK_CHUNK)
                return -EPROTO;
        return d->ops->read(d, c->buffer, (size_t) (request->end - request->offset), request->offset);
}

static void *serve_channel(void *userdata)
{
        const DiskChannel *c = userdata;
        Request request;

        while (TEMP_FAILURE_RETRY(recv(c->fd, &request, sizeof(request), 0)) == sizeof(request)) {
                DiskRun answer = { 0 };
                int r = serve_request(c, &request, &answer), no_failure = 0;

                if (r < 0 && atomic_compare_exchange_strong(&c->server->result, &no_failure, r))
                        c->server->failed_at = request.offset;
                if (r < 0 || send(c->fd, &answer, sizeof(answer), MSG_NOSIGNAL) < 0)
                        break;
        }
        return NULL;
}

static int receive_fd(int connection, int *ret)
{
        FrameHeader header;
        int fd = -EBADF;

        TRY(frame_recv_packet(connection, &header, sizeof(header), &fd));
        if (fd < 0)
                return -EPIPE;
        *ret = fd;
        return 0;
}

static int start_channel(DiskServer *s, int connection)
{
        DiskChannel *c = &s->channels[s->n_channels];
        AUTO(closep) int fd = -EBADF;

        TRY(receive_fd(connection, &fd));
        *c = (DiskChannel) { .server = s, .fd = fd };
        if (s->n_channels != HOLE_CHANNEL)
                c->buffer = s->buffers + s->n_channels * DISK_CHUNK;
        TRY(-pthread_create(&c->thread, NULL, serve_channel, c));
        (void) TAKE_FD(fd);
        s->n_channels++;
        return 0;
}

int disk_server_start(DiskServer *s, Disk *source, int connection)
{
        AUTO(closep) int memory = -EBADF;

        s->source = source;
        TRY(receive_fd(connection, &memory));
        TRY(map_memory(memory, &s->buffers));
        while (s->n_channels < DISK_CHANNELS)
                TRY(start_channel(s, connection));
        return 0;
}

void disk_server_stop(DiskServer *s)
{
        for (size_t i = 0; i < s->n_channels; i++)
                (void) shutdown(s->channels[i].fd, SHUT_RDWR);
        for (size_t i = 0; i < s->n_channels; i++) {
                (void) pthread_join(s->channels[i].thread, NULL);
                closep(&s->channels[i].fd);
        }
        s->n_channels = 0;
        if (s->buffers)
                (void) munmap(TAKE(s->buffers), MEMORY_BYTES);
}
