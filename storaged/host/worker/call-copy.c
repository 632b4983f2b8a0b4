/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The call "copy" reads a disk, from a raw+size stream or by its path, and replies with its checksum. If it has a
 * target, it gives that the same content, and writes only what differs: so a snapshot or a linked clone takes no more
 * space than it did. A few threads keep both storages busy.
 *
 * The checksum is the XOR of the UMACs of all chunks that are not zero, each with its offset as the nonce. So it does
 * not depend on the order of the work, on holes, or on zeroes that a storage appends. It detects faults, not forgery.
 */
#include "host/worker/call.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <nettle/umac.h>
#include <pthread.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "base/fault.h"
#include "host/worker/disk.h"

#define CHUNK (2u << 20)
#define BLOCK (128u << 10) /* written or skipped as a whole: the largest cluster of our qcow2 images */
#define THREADS 6

typedef struct Copy {
        Call *call;
        Disk source, target;  /* without a path: the stream, and no target */
        bool is_zero, is_old; /* the target contains zeroes, or an earlier state; neither: anything */
        uint64_t end;

        pthread_mutex_t mutex; /* for the rest, the stream, the host's services and disk_is_hole() */
        uint64_t next, done, skipped, checksum;
        int result;
} Copy;

typedef struct Chunk {
        uint64_t offset, checksum;
        size_t n_source, n_target;
        bool is_zero, is_target_zero;
        bool has_io; /* it counts for the progress and the bandwidth limit */
        uint8_t *data, *old;
        struct umac64_ctx umac;
} Chunk;

static bool is_zero(const uint8_t *p, size_t n)
{
        return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

static size_t part_of(const Disk *d, uint64_t offset)
{
        return offset < d->size ? (size_t) MIN(CHUNK, d->size - offset) : 0;
}

static int receive(int fd, void *buf, size_t n, struct storaged_error *err)
{
        for (size_t at = 0; at < n;) {
                ssize_t k = recv(fd, (char *) buf + at, n - at, MSG_WAITALL);

                if (k > 0)
                        at += (size_t) k;
                else if (k == 0 || errno != EINTR)
                        return error_set(err, -EPIPE, "the stream ended too early");
        }
        return 0;
}

/* Called with the mutex. */
static int chunk_take(Copy *c, Chunk *k, struct storaged_error *err)
{
        k->offset = c->next;
        c->next += CHUNK;
        k->n_source = part_of(&c->source, k->offset);
        k->n_target = part_of(&c->target, k->offset);
        k->is_zero = k->n_source == 0 || (c->source.path && disk_is_hole(&c->source, k->n_source, k->offset));
        k->is_target_zero =
                k->n_target == 0 || c->is_zero || (c->is_old && disk_is_hole(&c->target, k->n_target, k->offset));
        k->checksum = 0;
        k->has_io = !k->is_target_zero;
        return c->source.path ? 0 : receive(c->call->fd, k->data, k->n_source, err);
}

static int chunk_read(Copy *c, Chunk *k, struct storaged_error *err)
{
        uint64_t nonce = htobe64(k->offset);
        size_t n = k->is_zero ? 0 : k->n_source;
        int r = c->source.path && n > 0 ? disk_read(&c->source, k->data, n, k->offset) : 0;

        if (r < 0)
                return error_set(err, r, "can't read %s at byte %" PRIu64 ": %s", c->source.path, k->offset,
                                 strerror(-r));
        memset(k->data + n, 0, CHUNK - n);
        k->is_zero = is_zero(k->data, n);
        k->has_io |= c->source.path || !k->is_zero;
        if (k->is_zero)
                return 0;
        umac64_set_nonce(&k->umac, sizeof(nonce), (const uint8_t *) &nonce);
        umac64_update(&k->umac, CHUNK, k->data);
        umac64_digest(&k->umac, sizeof(k->checksum), (uint8_t *) &k->checksum);
        return 0;
}

static bool block_differs(const Copy *c, const Chunk *k, size_t at)
{
        size_t n = MIN(BLOCK, k->n_target - at);

        /* A thin pool may leave old data in the unwritten part of its own blocks. */
        if (k->is_target_zero)
                return c->target.is_device || !is_zero(k->data + at, n);
        return !c->is_old || memcmp(k->data + at, k->old + at, n) != 0;
}

static int chunk_write(Copy *c, const Chunk *k, struct storaged_error *err)
{
        int r = 0;

        if (k->is_zero && k->is_target_zero)
                return 0;
        if (!is_zero(k->data + k->n_target, CHUNK - k->n_target))
                return error_set(err, -EFBIG, "the source has data beyond the end of %s", c->target.path);
        if (c->is_old && !k->is_target_zero)
                r = disk_read(&c->target, k->old, k->n_target, k->offset);
        for (size_t at = 0, end; r >= 0 && at < k->n_target; at = end + BLOCK) {
                for (end = at; end < k->n_target && block_differs(c, k, end);)
                        end = MIN(end + BLOCK, k->n_target);
                if (end > at)
                        r = (k->is_zero ? disk_zero : disk_write)(&c->target, k->data + at, end - at, k->offset + at);
        }
        return r < 0 ? error_set(err, r, "can't write %s at byte %" PRIu64 ": %s", c->target.path, k->offset,
                                 strerror(-r))
                     : 0;
}

/* Called with the mutex, so that a bandwidth limit holds all threads back. */
static int chunk_count(Copy *c, const Chunk *k, struct storaged_error *err)
{
        const struct storaged_host *host = c->call->target->host;
        int r = c->target.path ? fault_point("move.writing") : 0;

        c->checksum ^= k->checksum;
        *(k->has_io ? &c->done : &c->skipped) += MAX(k->n_source, k->n_target);
        if (r >= 0 && host->progress(host->handle, c->done, c->end - c->skipped) != 0)
                r = -ECANCELED;
        return r < 0 ? error_set(err, r, "the copy stopped at byte %" PRIu64 ": %s", k->offset, strerror(-r)) : 0;
}

static void *copy_thread(void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) uint8_t *data = aligned_alloc(DISK_ALIGNMENT, CHUNK), *old = aligned_alloc(DISK_ALIGNMENT, CHUNK);
        Chunk k = { .data = data, .old = old };
        Copy *c = userdata;
        int r = data && old ? 0 : error_set(&err, -ENOMEM, "out of memory");

        umac64_set_key(&k.umac, (const uint8_t *) "storaged move v1");
        (void) pthread_mutex_lock(&c->mutex);
        while (r >= 0 && c->result >= 0 && c->next < c->end) {
                r = chunk_take(c, &k, &err);
                (void) pthread_mutex_unlock(&c->mutex);
                if (r >= 0 && !(k.is_zero && k.is_target_zero))
                        r = chunk_read(c, &k, &err);
                if (r >= 0 && c->target.path)
                        r = chunk_write(c, &k, &err);
                (void) pthread_mutex_lock(&c->mutex);
                if (r >= 0)
                        r = chunk_count(c, &k, &err);
        }
        if (r < 0 && c->result >= 0) {
                c->result = r;
                *c->call->err = err;
        }
        (void) pthread_mutex_unlock(&c->mutex);
        return NULL;
}

static int copy_run(Copy *c)
{
        pthread_t threads[THREADS - 1];
        size_t n = 0;
        int r;

        c->end = MAX(c->source.size, c->target.size);
        while (n < THREADS - 1 && pthread_create(&threads[n], NULL, copy_thread, c) == 0)
                n++;
        (void) copy_thread(c);
        while (n > 0)
                (void) pthread_join(threads[--n], NULL);
        if (c->result < 0 || !c->target.path)
                return c->result;
        r = disk_flush(&c->target);
        return r < 0 ? error_set(c->call->err, r, "can't flush %s: %s", c->target.path, strerror(-r)) : 0;
}

static int open_side(Call *c, json_object *side, bool is_writable, Disk *ret)
{
        const char *path = NULL, *format = NULL;
        int r = args_string(side, "path", &path, c->err);

        if (r >= 0)
                r = args_string(side, "format", &format, c->err);
        return r < 0 ? r : disk_open(ret, path, format, is_writable, c->err);
}

int call_copy(Call *c)
{
        json_object *source = json_get(c->args, "source"), *target = json_get(c->args, "target");
        const char *contains = json_get_string(target, "contains");
        Copy copy = { .call = c,
                      .source = DISK_INIT,
                      .target = DISK_INIT,
                      .is_zero = str_eq(contains, "zeroes"),
                      .is_old = str_eq(contains, "earlier"),
                      .mutex = PTHREAD_MUTEX_INITIALIZER };
        uint64_t size = 0, live_size = json_get_uint(c->args, "live-size", 0);
        int r;

        copy.source.is_shared = copy.target.is_shared = live_size > 0;
        r = source ? open_side(c, source, false, &copy.source) : receive(c->fd, &size, sizeof(size), c->err);
        if (!source)
                copy.source.size = le64toh(size);
        if (live_size > 0)
                copy.source.size = MIN(copy.source.size, live_size);
        if (r >= 0 && target)
                r = open_side(c, target, true, &copy.target);
        if (r >= 0)
                r = copy_run(&copy);
        disk_close(&copy.source);
        disk_close(&copy.target);
        if (r >= 0)
                strbuf_addf(c->reply, "{\"checksum\":\"%016" PRIx64 "\"}", be64toh(copy.checksum));
        return r;
}

int call_clear(Call *c)
{
        AUTO(disk_close) Disk disk = DISK_INIT;
        AUTO(freep) uint8_t *zeroes = aligned_alloc(DISK_ALIGNMENT, CHUNK);
        int r = zeroes ? open_side(c, c->args, true, &disk) : error_set(c->err, -ENOMEM, "out of memory");

        if (r < 0)
                return r;
        memset(zeroes, 0, CHUNK);
        for (uint64_t at = json_get_uint(c->args, "offset", UINT64_MAX); r >= 0 && at < disk.size; at += CHUNK)
                r = disk_zero(&disk, zeroes, part_of(&disk, at), at);
        if (r >= 0)
                r = disk_flush(&disk);
        return r < 0 ? error_set(c->err, r, "can't clear the end of %s: %s", disk.path, strerror(-r)) : 0;
}

/* Archives of equal directories differ in their order, so tar compares the tar+size stream with the directory. */
int call_compare_tree(Call *c)
{
        const char *argv[] = { "tar", "-C", NULL, "--compare", "--numeric-owner", "-f", "-", NULL };
        struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = c->fd, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        uint64_t size;
        int r = args_absolute_path(c->args, "path", &argv[2], c->err);

        if (r >= 0)
                r = receive(c->fd, &size, sizeof(size), c->err);
        if (r >= 0)
                r = c->target->host->proc_run(c->target->host->handle, &proc, &result, c->err);
        if (r >= 0 && result.status != 0)
                r = error_set(c->err, -EIO, "the copy in %s differs from its source: %.200s", argv[2],
                              result.out_len > 0 ? result.out : result.last_error);
        free(result.out);
        return r;
}
