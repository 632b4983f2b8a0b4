/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the copy engine use a stream like a disk. A plain stream contains every byte. A sparse stream consists of
 * records, each with an offset, a length, and that much data. A record of length 0 ends the stream. If the other end
 * closes the connection, a write returns -EPIPE, because the worker ignores SIGPIPE.
 */
#include "base/try.h"
#include "host/worker/disk.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/fs.h"

#define POLL_MSEC 100

typedef struct Record {
        uint64_t offset, length;
} Record;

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

static int receive_all(const Disk *d, void *buf, size_t n)
{
        ssize_t k = receive(d, buf, n);

        if (k < 0)
                return (int) k;
        return (size_t) k < n ? -EPIPE : 0;
}

/* Reads the next record's header if needed. Afterwards, the next data lies from d->position to d->record_end. */
static int next_record(Disk *d)
{
        Record record = { 0 };

        if (d->position < d->record_end)
                return 0;
        TRY(receive_all(d, &record, sizeof(record)));
        if (record.length == 0)
                record = (Record) { DISK_ENDLESS, 1 };
        if (record.offset < d->position || record.offset > DISK_ENDLESS || record.length > DISK_CHUNK)
                return -EPROTO;
        d->position = record.offset;
        d->record_end = record.offset + record.length;
        return 0;
}

static int sparse_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        int r = next_record(d);

        run->is_hole = offset < d->position;
        run->end = run->is_hole ? d->position : d->record_end;
        return r;
}

static int sparse_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        for (uint64_t at = offset, end = offset + n; at < end;) {
                char *to = (char *) buf + (at - offset);
                DiskRun run = { 0 };
                int r = sparse_find_run(d, at, &run);
                size_t k = (size_t) (MIN(run.end, end) - at);

                if (r >= 0 && run.is_hole) {
                        memset(to, 0, k);
                } else if (r >= 0) {
                        r = receive_all(d, to, k);
                        d->position += k;
                }
                if (r < 0)
                        return r;
                at += k;
        }
        return 0;
}

static int sparse_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        TRY(fs_write_all(d->stream_fd, &(Record) { offset, n }, sizeof(Record)));
        return fs_write_all(d->stream_fd, buf, n);
}

static int sparse_flush(Disk *d)
{
        return fs_write_all(d->stream_fd, &(Record) { 0 }, sizeof(Record));
}

void disk_open_stream(Disk *d, int fd, uint64_t size, bool is_sparse)
{
        static const DiskOps plain = { .read = plain_read, .write = plain_write };
        static const DiskOps sparse = {
                .read = sparse_read, .write = sparse_write, .flush = sparse_flush, .find_run = sparse_find_run
        };

        d->ops = is_sparse ? &sparse : &plain;
        d->name = "the stream";
        d->stream_fd = fd;
        d->size = size;
        d->is_sequential = true;
}
