/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the sparse stream between two workers. The reader must follow valid records, and fail at an invalid record. */
#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "host/worker/disk.h"

#define SIZE (64u << 10)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/*
 * The reference decoder. Fills the first SIZE bytes of the disk, and returns the result that the real reader must give.
 */
static int decode(const uint8_t *data, size_t size, uint8_t *disk)
{
        for (uint64_t end = 0, record[2]; end < SIZE;) {
                size_t n;

                if (size < sizeof(record))
                        return -EPIPE;
                memcpy(record, data, sizeof(record));
                if (record[1] == 0)
                        return 0;
                if (record[0] < end || record[0] > DISK_ENDLESS || record[1] > DISK_CHUNK)
                        return -EPROTO;
                if (record[0] >= SIZE)
                        return 0;
                n = MIN(record[1], SIZE - record[0]);
                if (size - sizeof(record) < n)
                        return -EPIPE;
                memcpy(disk + record[0], data + sizeof(record), n);
                data += sizeof(record) + n;
                size -= sizeof(record) + n;
                end = record[0] + n;
        }
        return 0;
}

/* Reads the disk piece by piece and skips holes, as the copy engine does. */
static int read_pieces(Disk *d, size_t piece, uint8_t *disk)
{
        int r = 0;

        for (uint64_t at = 0; r >= 0 && at < SIZE; at += piece) {
                size_t n = MIN(piece, SIZE - at);
                DiskRun run = { 0 };

                r = d->ops->find_run(d, at, &run);
                assert(r < 0 || run.end > at);
                if (r >= 0 && run.is_hole && run.end >= at + n)
                        memset(disk + at, 0, n);
                else if (r >= 0)
                        r = d->ops->read(d, disk + at, n, at);
        }
        return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static const size_t pieces[] = { 509, DISK_ALIGNMENT, SIZE };
        static uint8_t expected[SIZE], found[SIZE];
        int fd = memfd_create("stream", MFD_CLOEXEC), r;

        assert(fd >= 0 && write(fd, data, size) == (ssize_t) size);
        memset(expected, 0, SIZE);
        r = decode(data, size, expected);
        for (size_t i = 0; i < sizeof(pieces) / sizeof(pieces[0]); i++) {
                Disk d = DISK_INIT;

                assert(lseek(fd, 0, SEEK_SET) == 0);
                memset(found, 0xff, SIZE);
                disk_open_stream(&d, fd, SIZE, true);
                assert(read_pieces(&d, pieces[i], found) == r);
                assert(r < 0 || memcmp(found, expected, SIZE) == 0);
        }
        (void) close(fd);
        return 0;
}
