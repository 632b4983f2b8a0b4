/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/clusters.h"

#include <string.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "wire/image/image.h"

/* Shorter pieces go through qemu-nbd, because QEMU transfers them in parallel. */
#define PIECE_MIN (256u << 10)
#define SEARCH_STEP (64u << 10) /* the size of most clusters */
#define CACHED_BLOCKS 16

/* A block of the image's header or tables. */
typedef struct CachedBlock {
        uint64_t offset;
        uint64_t last_use; /* 0 if the block is empty */
} CachedBlock;

struct Clusters {
        Disk file;
        _Atomic bool was_written;

        pthread_mutex_t mutex; /* protects the members below */
        CachedBlock blocks[CACHED_BLOCKS];
        uint8_t *data; /* the content of `blocks` */
        uint64_t n_uses;
};

/* QEMU may use the file with O_DIRECT, so nothing may go through the page cache unless the file lives there. */
static bool bypasses_cache(const Disk *file)
{
        return file->is_direct || file->is_in_memory;
}

Clusters *clusters_new(const char *name, int fd)
{
        Clusters *c = xcalloc(1, sizeof(*c));

        *c = (Clusters) { .file = DISK_INIT,
                          .mutex = PTHREAD_MUTEX_INITIALIZER,
                          .data = aligned_alloc(DISK_ALIGNMENT, (size_t) CACHED_BLOCKS * DISK_ALIGNMENT) };
        if (c->data && disk_open_fd(&c->file, name, fd, 0, NULL) >= 0 && bypasses_cache(&c->file))
                return c;
        clusters_free(c);
        return NULL;
}

void clusters_free(Clusters *c)
{
        if (!c)
                return;
        disk_close(&c->file);
        free(c->data);
        free(c);
}

int clusters_get_fd(const Clusters *c)
{
        return c->file.fd;
}

/* Returns the block of the file that begins at `offset`, or NULL if it can't be read. The caller holds the mutex. */
static const uint8_t *get_block(Clusters *c, uint64_t offset)
{
        size_t oldest = 0;
        uint8_t *data;

        for (size_t i = 0; i < CACHED_BLOCKS; i++) {
                if (c->blocks[i].last_use > 0 && c->blocks[i].offset == offset) {
                        c->blocks[i].last_use = ++c->n_uses;
                        return c->data + i * DISK_ALIGNMENT;
                }
                if (c->blocks[i].last_use < c->blocks[oldest].last_use)
                        oldest = i;
        }
        data = c->data + oldest * DISK_ALIGNMENT;
        c->blocks[oldest].last_use = 0;
        if (offset + DISK_ALIGNMENT > c->file.size || c->file.ops->read(&c->file, data, DISK_ALIGNMENT, offset) < 0)
                return NULL;
        c->blocks[oldest] = (CachedBlock) { offset, ++c->n_uses };
        return data;
}

/*
 * Reads the header and the tables. A cached entry of a cluster with data can't be outdated: QEMU moves or frees such a
 * cluster only to zero or discard it, and disk_use_clusters() rules that out.
 */
static ssize_t read_metadata(void *clusters, void *buf, size_t n, uint64_t offset)
{
        size_t done = 0;

        while (done < n) {
                const size_t skipped = (offset + done) % DISK_ALIGNMENT, part = MIN(n - done, DISK_ALIGNMENT - skipped);
                const uint8_t *block = get_block(clusters, offset + done - skipped);

                if (!block)
                        break;
                memcpy((uint8_t *) buf + done, block + skipped, part);
                done += part;
        }
        return (ssize_t) done;
}

/* Finds the beginning of the range in the file. The result is empty if the range is left to QEMU. */
static ImagePlace locate(Clusters *c, const void *buf, size_t n, uint64_t offset, bool is_write)
{
        const bool is_aligned = ((uintptr_t) buf | offset) % DISK_ALIGNMENT == 0;
        ImagePlace place = { 0 };
        int r;

        if (n < PIECE_MIN || !is_aligned || !bypasses_cache(&c->file))
                return place;
        (void) pthread_mutex_lock(&c->mutex);
        r = image_qcow2_locate(read_metadata, c, offset, n, is_write, &place);
        (void) pthread_mutex_unlock(&c->mutex);
        place.n -= place.n % DISK_ALIGNMENT;
        if (r < 0 || place.n < PIECE_MIN)
                return (ImagePlace) { 0 };
        if (place.file_offset % DISK_ALIGNMENT != 0 || place.file_offset + place.n > c->file.size)
                return (ImagePlace) { 0 };
        return place;
}

size_t clusters_read(Clusters *c, void *buf, size_t n, uint64_t offset)
{
        const ImagePlace place = locate(c, buf, n, offset, false);

        if (place.n == 0 || c->file.ops->read(&c->file, buf, (size_t) place.n, place.file_offset) < 0)
                return 0;
        return (size_t) place.n;
}

size_t clusters_write(Clusters *c, const void *buf, size_t n, uint64_t offset)
{
        const ImagePlace place = locate(c, buf, n, offset, true);

        if (place.n == 0)
                return 0;
        c->was_written = true;
        if (c->file.ops->write(&c->file, buf, (size_t) place.n, place.file_offset) < 0)
                return 0;
        return (size_t) place.n;
}

size_t clusters_find_next(Clusters *c, const void *buf, size_t n, uint64_t offset, bool is_write)
{
        for (size_t at = SEARCH_STEP - offset % SEARCH_STEP; at < n; at += SEARCH_STEP)
                if (locate(c, (const uint8_t *) buf + at, n - at, offset + at, is_write).n > 0)
                        return at;
        return n;
}

int clusters_flush(Clusters *c)
{
        return c->was_written ? c->file.ops->flush(&c->file) : 0;
}
