/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies a disk with several threads.
 *
 * A "pass" goes over a disk once. Each of its threads repeatedly takes the next piece, and reads, hashes and writes it.
 * That keeps several requests in flight on both storages. A hole of any size is one piece.
 *
 * A second pass follows the first, and reads the target back to verify it. It flushes the target from time to time, and
 * reads only what was written before the last flush. It stops when the first pass ends, and the caller verifies the
 * rest. If the storage can hash its data, a pass without a target asks for the hashes, and reads only the blocks for
 * which it gets none.
 *
 * The buffers take 16 MiB, plus 8 MiB for reading back. If the target has earlier content to compare with, each thread
 * needs two buffers, so there are half as many threads.
 */
#include "host/worker/copy.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/param.h>

#include <storaged/cleanup.h>

#include "base/fault.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/block-map.h"
#include "host/worker/space-count.h"

#define THREADS DISK_BUFFERS
#define THREADS_READING_BACK 4
#define FLUSH_EVERY (64u << 20)
#define OFFLOAD_MAX (32u << 20) /* the size of a server-side copy; large, as only one runs at a time */
#define SHORT_RUN (512u << 10)  /* reading this much costs less than asking whether it is a hole */
#define IDLE UINT64_MAX

typedef struct Engine Engine;
typedef struct Pass Pass;

typedef enum PieceKind {
        PIECE_DATA,
        PIECE_ZEROES,  /* a hole in the source that must be zeroed in the target */
        PIECE_SKIPPED, /* a hole in both the source and the target */
        PIECE_OFFLOADED,
} PieceKind;

typedef struct Piece {
        PieceKind kind;
        uint64_t offset, n, checksum, offloaded, hashed;
        bool is_read, is_target_zero;
} Piece;

typedef struct Thread {
        Pass *pass;
        pthread_t id;
        pthread_cond_t is_first; /* signalled when no earlier piece is in flight */
        uint64_t offset;         /* the offset of the thread's piece, or IDLE */
        uint8_t *data, *old;
} Thread;

struct Pass {
        Engine *engine;
        Disk *source, *target;
        bool wants_checksum;
        Thread threads[THREADS];
        size_t n_threads;

        /* protects the next members and the reading of a stream; taken before the engine's mutex */
        pthread_mutex_t take_mutex;
        DiskRun source_run, target_run;
        uint64_t change_end;

        /* Changing these members needs both take_mutex and the engine's mutex. */
        uint64_t next, end;

        /* Changing these members needs the engine's mutex. */
        uint64_t done, checksum;
};

struct Engine {
        Copy *copy;
        Pass write, check;
        size_t unit; /* pieces begin at multiples of this size */
        _Atomic int result;
        _Atomic Offload offload;
        _Atomic bool has_offloaded;

        pthread_mutex_t mutex;     /* protects the members below, and the results and the control in `copy` */
        pthread_cond_t check_goes; /* signalled when enough was written for a flush, or the first pass has ended */
        uint64_t unflushed;
        bool is_written;
        Pace pace;
        SpaceCount requested_space; /* the space that was requested from the target */
        struct storaged_error space_error;

        Pace check_pace; /* limits the rate of reading back; protected by check.take_mutex */
};

/* --- tracking the progress and failures that all threads share */

/* Returns the thread whose piece in flight has the lowest offset, or NULL. The caller holds the engine's mutex. */
static Thread *find_first(Pass *p)
{
        Thread *first = NULL;

        for (Thread *t = p->threads; t < p->threads + THREADS; t++)
                if (t->offset < (first ? first->offset : IDLE))
                        first = t;
        return first;
}

/*
 * Records the error unless there was an earlier one, and wakes all waiting threads. The caller must not hold the
 * engine's mutex.
 */
static int fail(Engine *e, int r, const Disk *d, bool is_write, uint64_t offset)
{
        if (r >= 0)
                return r;
        (void) pthread_mutex_lock(&e->mutex);
        if (e->result >= 0) {
                e->result = r;
                e->copy->failed = d;
                e->copy->is_write_failure = is_write;
                e->copy->failed_at = offset;
        }
        for (size_t i = 0; i < THREADS; i++)
                (void) pthread_cond_signal(&e->write.threads[i].is_first);
        (void) pthread_cond_signal(&e->check_goes);
        (void) pthread_mutex_unlock(&e->mutex);
        return r;
}

static uint64_t get_rate(const Engine *e)
{
        return e->copy->control.rate ? *e->copy->control.rate : 0;
}

/* Reports the progress, and returns -ECANCELED if the copy was cancelled. The caller holds the engine's mutex. */
static int report(const Engine *e)
{
        const Copy *c = e->copy;
        uint64_t done = e->write.done, total = e->write.end == DISK_ENDLESS ? MAX(c->total, done) : e->write.end;

        return c->control.report(c->control.handle, MIN(done, total), total) == 0 ? 0 : -ECANCELED;
}

/* --- cutting the disk into pieces; called with take_mutex */

static size_t part_of(const Disk *d, uint64_t n, uint64_t offset)
{
        return d && offset < d->size ? (size_t) MIN(n, d->size - offset) : 0;
}

/* Finds how far the disk is known to read as zeroes from `offset` on. `offset` must not decrease from call to call. */
static int find_hole_end(const Pass *p, Disk *d, DiskRun *run, uint64_t offset, uint64_t *ret)
{
        int r = 0;

        if (offset < d->size && offset >= run->end) {
                *run = (DiskRun) { .end = offset < p->change_end ? MIN(p->change_end, d->size) : d->size };
                r = d->ops->find_run ? d->ops->find_run(d, offset, run) : 0;
        }
        if (offset >= d->size || (run->is_hole && run->end >= d->size))
                *ret = UINT64_MAX;
        else
                *ret = run->is_hole ? run->end : offset;
        return fail(p->engine, r, d, false, offset);
}

static int find_target_zeroes(Pass *p, uint64_t offset, uint64_t *ret)
{
        CopyContent content = p->engine->copy->content;

        if (p->target && content == COPY_TO_EARLIER)
                return find_hole_end(p, p->target, &p->target_run, offset, ret);
        *ret = !p->target || content == COPY_TO_ZEROES || offset >= p->target->size ? UINT64_MAX : offset;
        return 0;
}

/*
 * Finds where the source's data at `offset` ends, which is at the first unit that is entirely a hole. A stream has no
 * holes before its end.
 */
static int find_data_end(Pass *p, uint64_t offset, uint64_t limit, uint64_t *ret)
{
        size_t unit = p->engine->unit;
        uint64_t at = offset + unit, hole_end = 0;
        int r = 0;

        if (p->source->is_sequential)
                at = MAX(at, roundup(MIN(p->source_run.end, limit), unit));
        for (; !p->source->is_sequential && at < limit; at += unit) {
                r = find_hole_end(p, p->source, &p->source_run, at, &hole_end);
                if (r < 0 || hole_end >= at + unit)
                        break;
        }
        *ret = MIN(at, limit);
        return r;
}

static bool is_changed(const Copy *c, uint64_t offset)
{
        return !c->changed || offset >= c->mapped || block_map_has(c->changed, offset / c->block);
}

/* Returns where the run of changed or unchanged blocks at `offset` ends. The caller holds take_mutex. */
static uint64_t find_change_end(Pass *p, uint64_t offset)
{
        const Copy *c = p->engine->copy;

        if (!c->changed || offset >= c->mapped)
                return UINT64_MAX;
        if (offset >= p->change_end)
                p->change_end =
                        block_map_find_run_end(c->changed, offset / c->block, howmany(c->mapped, c->block)) * c->block;
        return p->change_end;
}

/* Returns whether a run of changed blocks is read without looking for holes. Nothing is written for equal zeroes. */
static bool is_short_run(const Pass *p, uint64_t n)
{
        const Copy *c = p->engine->copy;
        const bool may_read_holes = !p->target || c->changes;

        return c->changed && may_read_holes && !p->source->is_sequential && n <= SHORT_RUN;
}

static int cut_piece(Pass *p, Piece *k)
{
        const Engine *e = p->engine;
        bool is_offloaded = p->target && e->offload != OFFLOAD_NONE;
        uint64_t most = is_offloaded && e->has_offloaded && get_rate(e) == 0 ? OFFLOAD_MAX : DISK_CHUNK;
        uint64_t at = p->next, end, hole_end, zeroes_end = 0, chunk_end = at - at % DISK_CHUNK + DISK_CHUNK;
        uint64_t limit = MIN(find_change_end(p, at), p->end);
        int r = 0;

        if (!is_changed(e->copy, at)) {
                *k = (Piece) { PIECE_SKIPPED, at, limit - at };
                return 0;
        }
        if (is_short_run(p, limit - at)) {
                *k = (Piece) { PIECE_DATA, at, MIN(limit, chunk_end) - at };
                return 0;
        }
        TRY(find_hole_end(p, p->source, &p->source_run, at, &hole_end));
        /*
         * Don't ask where the target has zeroes if this range gets changed data anyway. The query would read the tables
         * of all of the target's layers.
         */
        if (hole_end > at || at >= p->change_end)
                TRY(find_target_zeroes(p, at, &zeroes_end));
        hole_end -= hole_end % e->unit;
        zeroes_end -= zeroes_end % e->unit;
        *k = (Piece) { .offset = at };
        if (hole_end > at) {
                k->kind = zeroes_end > at ? PIECE_SKIPPED : PIECE_ZEROES;
                end = MIN(hole_end, zeroes_end > at ? zeroes_end : chunk_end);
        } else {
                k->kind = is_offloaded ? PIECE_OFFLOADED : PIECE_DATA;
                r = find_data_end(p, at, MIN(chunk_end - DISK_CHUNK + most, limit), &end);
        }
        end = MIN(end, limit);
        k->n = end - at;
        k->is_target_zero = zeroes_end >= end;
        return r;
}

/* Reads from the source into the thread's buffer, and pads the data with zeroes to a whole block. */
static int read_source(Thread *t, size_t n, uint64_t offset)
{
        Pass *p = t->pass;
        Disk *d = p->source;
        size_t part = part_of(d, n, offset), padded = roundup(n, p->engine->copy->block);
        int r;

        /*
         * When verifying, drop the cached pages first. The data must come from the storage, but some file systems use
         * the cache despite O_DIRECT.
         */
        if (!p->target && (d->is_file || d->is_device))
                disk_drop_cache(d, padded, offset);
        r = part > 0 ? d->ops->read(d, t->data, part, offset) : 0;
        if (r >= 0 && d->ops->evict)
                r = d->ops->evict(d, part, offset, false);
        memset(t->data + part, 0, padded - part);
        return fail(p->engine, r, d, false, offset);
}

static bool is_writing(const Engine *e)
{
        return !e->is_written && e->result >= 0;
}

/* Waits until there is data to read back, and flushes that data. Returns false if the pass ends instead. */
static bool wait_for_flushed(Engine *e)
{
        Pass *p = &e->check;
        const Thread *first;
        uint64_t written;
        bool goes_on;

        (void) pthread_mutex_lock(&e->mutex);
        while (p->next >= p->end && e->unflushed < FLUSH_EVERY && is_writing(e))
                (void) pthread_cond_wait(&e->check_goes, &e->mutex);
        goes_on = is_writing(e);
        first = find_first(&e->write);
        written = first ? first->offset : e->write.next;
        if (p->next >= p->end)
                e->unflushed = 0;
        (void) pthread_mutex_unlock(&e->mutex);
        if (!goes_on || p->next < p->end)
                return goes_on;
        p->end = MIN(written, p->source->size) / e->unit * e->unit;
        /* Forget the cached extent, because it was found while the newly written range was still a hole. */
        p->source_run.end = 0;
        return fail(e, p->source->ops->flush(p->source), p->source, true, written) >= 0;
}

/* Waits until a piece may be read back. Reading back has its own rate limit, which equals that of the copy. */
static bool may_read_back(Engine *e)
{
        do
                if (!wait_for_flushed(e))
                        return false;
        while (e->check.next >= e->check.end || pace_wait(&e->check_pace, get_rate(e)));
        return true;
}

/* Assigns the next piece to the thread. Returns 1, or 0 if no piece is left. */
static int take_piece(Thread *t, Piece *k)
{
        Pass *p = t->pass;
        Engine *e = p->engine;
        uint64_t size = p->source->size;

        if (e->result < 0 || (p == &e->check ? !may_read_back(e) : p->next >= p->end))
                return 0;
        TRY(cut_piece(p, k));
        k->is_read = p->source->is_sequential && k->kind == PIECE_DATA;
        if (k->is_read)
                TRY(read_source(t, k->n, k->offset));
        if (p == &e->check && k->kind == PIECE_DATA)
                e->check_pace.ahead += (double) k->n;
        (void) pthread_mutex_lock(&e->mutex);
        if (p->source->size < size) {
                p->end = p->source->size;
                k->n = p->end - k->offset;
        }
        t->offset = k->offset;
        p->next += k->n;
        (void) pthread_mutex_unlock(&e->mutex);
        return 1;
}

/* --- hashing, comparing and writing one piece of the disk */

/*
 * Returns whether the target is compared before a write. If the changes are known, comparing costs more than it saves,
 * unless the caller wants the differences.
 */
static bool is_compared(const Copy *c)
{
        return c->content == COPY_TO_EARLIER && (!c->changed || c->changes);
}

static bool grain_differs(const Thread *t, const Piece *k, size_t n, size_t at)
{
        const Copy *c = t->pass->engine->copy;

        if (k->is_target_zero)
                return !bytes_are_zero(t->data + at, n);
        return !is_compared(c) || memcmp(t->data + at, t->old + at, n) != 0;
}

/*
 * Asks the target's plugin for n more bytes of space. The mutex is held meanwhile, because the plugin talks to the
 * daemon on the socket that also carries the progress.
 */
static int request_space(Engine *e, const Disk *d, size_t n, uint64_t offset)
{
        int r;

        if (!d->needs_room)
                return 0;
        (void) pthread_mutex_lock(&e->mutex);
        space_count_add(&e->requested_space, MAX(d->cluster_bytes, COPY_BLOCK), offset, n);
        if (e->result != 0)
                r = e->result;
        else if (e->space_error.code != 0)
                r = e->space_error.code;
        else
                r = d->plugin->make_room(d->plugin->self, e->requested_space.bytes, &e->space_error);
        (void) pthread_mutex_unlock(&e->mutex);
        return r;
}

static int write_range(Engine *e, Disk *d, const uint8_t *data, size_t n, uint64_t offset)
{
        if (d->ops->zero && bytes_are_zero(data, n) && d->ops->zero(d, n, offset) >= 0)
                return 0;
        return request_space(e, d, n, offset) ?: d->ops->write(d, data, n, offset);
}

/* Writes the runs of zeroes and of data separately, so that the zeroes take no space. */
static int write_sparsely(Engine *e, Disk *d, const uint8_t *data, size_t n, uint64_t offset)
{
        size_t grain = e->copy->grain;
        int r = 0;

        for (size_t at = 0, end; r >= 0 && at < n; at = end) {
                bool is_zero = bytes_are_zero(data + at, MIN(grain, n - at));

                for (end = at; end < n && bytes_are_zero(data + end, MIN(grain, n - end)) == is_zero;)
                        end = MIN(end + grain, n);
                r = write_range(e, d, data + at, end - at, offset + at);
        }
        return r;
}

static int wait_for_turn(Thread *t)
{
        Engine *e = t->pass->engine;

        (void) pthread_mutex_lock(&e->mutex);
        while (find_first(t->pass) != t && e->result >= 0)
                (void) pthread_cond_wait(&t->is_first, &e->mutex);
        (void) pthread_mutex_unlock(&e->mutex);
        return e->result;
}

/* Adds the differing blocks from `at` to `end` in the thread's buffers to the changes. They begin at `offset`. */
static void sum_changes(Thread *t, const Piece *k, size_t at, size_t end, uint64_t offset)
{
        const Copy *c = t->pass->engine->copy;
        const size_t n = roundup(end - at, HASHED_BLOCK);

        memset(t->data + end, 0, at + n - end);
        memset(t->old + end, 0, at + n - end);
        c->changes->new_checksum ^= checksum_range(c->sum.kind, t->data + at, n, offset);
        if (!k->is_target_zero)
                c->changes->old_checksum ^= checksum_range(c->sum.kind, t->old + at, n, offset);
        c->changes->n_blocks += n / HASHED_BLOCK;
        for (size_t i = 0; i < n; i += HASHED_BLOCK) {
                const bool was_zero = k->is_target_zero || bytes_are_zero(t->old + at + i, HASHED_BLOCK);

                c->changes->n_gained += was_zero - bytes_are_zero(t->data + at + i, HASHED_BLOCK);
                if (c->changes->expected && !block_map_has(c->changes->expected, (offset + i) / HASHED_BLOCK))
                        c->changes->n_unexpected++;
        }
}

static int write_difference(Thread *t, const Piece *k, size_t at, size_t end, uint64_t offset)
{
        Engine *e = t->pass->engine;

        e->copy->written += end - at;
        if (e->copy->changes)
                sum_changes(t, k, at, end, offset);
        if (e->copy->changed || e->copy->changes)
                return write_sparsely(e, t->pass->target, t->data + at, end - at, offset);
        return write_range(e, t->pass->target, t->data + at, end - at, offset);
}

/* Writes the n bytes in the buffer, which belong to `offset`. */
static int write_target(Thread *t, const Piece *k, size_t n, uint64_t offset)
{
        Engine *e = t->pass->engine;
        Disk *d = t->pass->target;
        size_t part = part_of(d, n, offset), grain = e->copy->grain;
        int r = 0;

        if (!bytes_are_zero(t->data + part, n - part))
                return fail(e, -EFBIG, NULL, true, offset);
        if (is_compared(e->copy) && !k->is_target_zero)
                r = d->ops->read(d, t->old, part, offset);
        /* The last piece is written last, so that a growing file does not look complete too early. */
        if (r >= 0 && (d->is_sequential || offset + n >= d->size))
                r = wait_for_turn(t);
        for (size_t at = 0, end; r >= 0 && at < part; at = end + grain) {
                for (end = at; end < part && grain_differs(t, k, MIN(grain, part - end), end);)
                        end = MIN(end + grain, part);
                if (end > at)
                        r = write_difference(t, k, at, end, offset + at);
        }
        return fail(e, r, d, true, offset);
}

/* Adds the n bytes in the thread's buffer, which belong to `offset`, to the piece's checksum. */
static void sum_buffer(const Thread *t, Piece *k, size_t n, uint64_t offset)
{
        k->checksum ^= checksum_range(t->pass->engine->copy->sum.kind, t->data, roundup(n, HASHED_BLOCK), offset);
}

/* Begins the piece's checksum with the blocks that the storage can hash itself, and counts them in k->hashed. */
static int sum_on_storage(const Pass *p, Piece *k)
{
        const Disk *d = p->source;
        size_t n_blocks = MIN(part_of(d, k->n, k->offset) / HASHED_BLOCK, HASHED_BLOCKS_MAX);
        uint64_t hashes[HASHED_BLOCKS_MAX];
        int n_hashed;

        if (!d->hashing || p->engine->copy->sum.kind != CHECKSUM_XXH64 || n_blocks == 0)
                return 0;
        n_hashed = d->hashing->hash(d->plugin->self, n_blocks, k->offset, hashes);
        if (n_hashed < 0)
                return fail(p->engine, n_hashed, d, false, k->offset);
        k->checksum = checksum_from_hashes(hashes, (size_t) n_hashed, k->offset);
        k->hashed = (uint64_t) n_hashed * HASHED_BLOCK;
        return 0;
}

static int copy_piece(Thread *t, Piece *k)
{
        Pass *p = t->pass;

        k->checksum = 0;
        if (!p->target)
                TRY(sum_on_storage(p, k));
        for (uint64_t at = k->offset + k->hashed, end = k->offset + k->n; at < end; at += DISK_CHUNK) {
                size_t n = (size_t) MIN(DISK_CHUNK, end - at);

                if (k->kind == PIECE_ZEROES)
                        memset(t->data, 0, n);
                else if (!k->is_read)
                        TRY(read_source(t, n, at));
                if (p->wants_checksum && k->kind != PIECE_ZEROES)
                        sum_buffer(t, k, n, at);
                if (p->target)
                        TRY(write_target(t, k, n, at));
        }
        return 0;
}

/* Reads a piece for its checksum, and notes which blocks are zero and need not be copied. */
static int hash_piece(Thread *t, Piece *k, bool is_zero[static OFFLOAD_MAX / COPY_BLOCK])
{
        for (size_t at = 0; at < k->n; at += DISK_CHUNK) {
                size_t n = (size_t) MIN(DISK_CHUNK, k->n - at);

                TRY(read_source(t, n, k->offset + at));
                sum_buffer(t, k, n, k->offset + at);
                for (size_t i = 0; i < n; i += COPY_BLOCK)
                        is_zero[(at + i) / COPY_BLOCK] = bytes_are_zero(t->data + i, COPY_BLOCK);
        }
        return 0;
}

/*
 * Lets the storage copy a piece. If the storage refuses, the piece is copied in the ordinary way, which also finds the
 * reason of a real failure.
 */
static int offload_piece(Thread *t, Piece *k)
{
        Pass *p = t->pass;
        Engine *e = p->engine;
        bool is_zero[OFFLOAD_MAX / COPY_BLOCK] = { 0 };
        size_t n = part_of(p->source, k->n, k->offset);
        int r = p->wants_checksum ? hash_piece(t, k, is_zero) : 0;

        for (size_t at = 0, end; r >= 0 && at < n; at = end + COPY_BLOCK) {
                Offload way = e->offload, tried = way;
                bool is_copied;

                for (end = at; end < n && !is_zero[end / COPY_BLOCK];)
                        end = MIN(end + COPY_BLOCK, n);
                if (end == at)
                        continue;
                is_copied = disk_offload(p->source, p->target, end - at, k->offset + at, &way);
                if (way != tried)
                        e->offload = way;
                if (!is_copied)
                        return copy_piece(t, k);
                k->offloaded += end - at;
                e->has_offloaded = true;
        }
        return r;
}

/* Reports the progress until the rate limit allows more. The caller holds the mutex, which holds all threads back. */
static int report_and_throttle(Engine *e)
{
        if (e->result < 0)
                return e->result;
        if (e->copy->fault)
                TRY(fault_point(e->copy->fault));
        do
                TRY(report(e));
        while (pace_wait(&e->pace, get_rate(e)));
        return 0;
}

/* Adds a finished piece to the totals, and wakes the threads that wait for it. */
static int count_piece(Thread *t, const Piece *k)
{
        Pass *p = t->pass;
        Engine *e = p->engine;
        Copy *c = e->copy;
        bool is_free = k->kind == PIECE_SKIPPED ||
                       (c->skips_zeroes && k->is_read && k->is_target_zero && bytes_are_zero(t->data, k->n));
        Thread *first;
        int r = 0;

        (void) pthread_mutex_lock(&e->mutex);
        p->checksum ^= k->checksum;
        p->done += k->n;
        c->hashed += k->hashed;
        if (p == &e->write) {
                c->offloaded += k->offloaded;
                e->unflushed += is_free ? 0 : k->n;
                e->pace.ahead += is_free ? 0 : (double) k->n;
                r = report_and_throttle(e);
        }
        t->offset = r < 0 ? t->offset : IDLE; /* a failed piece stays in flight, so that no later piece gets its turn */
        if ((first = find_first(p)))
                (void) pthread_cond_signal(&first->is_first);
        if (e->unflushed >= FLUSH_EVERY)
                (void) pthread_cond_signal(&e->check_goes);
        (void) pthread_mutex_unlock(&e->mutex);
        return fail(e, r, NULL, false, k->offset);
}

static bool needs_eviction(const Disk *target, const Piece *k)
{
        return k->kind != PIECE_SKIPPED && k->n > 0 && target && target->ops->evict;
}

static void *thread_run(void *userdata)
{
        Thread *t = userdata;
        Pass *p = t->pass;
        Disk *target = p->target;

        for (int r = 0; r >= 0;) {
                Piece k = { 0 };

                (void) pthread_mutex_lock(&p->take_mutex);
                r = take_piece(t, &k);
                (void) pthread_mutex_unlock(&p->take_mutex);
                if (r <= 0)
                        break;
                if (k.kind != PIECE_SKIPPED)
                        r = (k.kind == PIECE_OFFLOADED ? offload_piece : copy_piece)(t, &k);
                if (r >= 0)
                        r = count_piece(t, &k);
                if (r >= 0 && needs_eviction(target, &k))
                        r = fail(p->engine, target->ops->evict(target, k.n, k.offset, true), target, true, k.offset);
        }
        return NULL;
}

/* --- starting and ending the threads that copy the disk and read it back */

static void pass_init(Pass *p, Engine *e, Disk *source, Disk *target)
{
        *p = (Pass) { .engine = e, .source = source, .target = target, .take_mutex = PTHREAD_MUTEX_INITIALIZER };
        for (size_t i = 0; i < THREADS; i++)
                p->threads[i] = (Thread) { .pass = p, .is_first = PTHREAD_COND_INITIALIZER, .offset = IDLE };
}

/*
 * Allocates a buffer in a huge page. An I/O request for it then has one memory segment instead of 512, so the kernel
 * does not split the request.
 */
static uint8_t *buffer_new(void)
{
        uint8_t *buffer = aligned_alloc(DISK_CHUNK, DISK_CHUNK);

        if (buffer)
                (void) madvise(buffer, DISK_CHUNK, MADV_HUGEPAGE);
        return buffer;
}

/* Starts up to n threads. */
static void pass_start(Pass *p, size_t n)
{
        bool needs_old = p->target && is_compared(p->engine->copy);

        for (; p->n_threads < n; p->n_threads++) {
                Thread *t = &p->threads[p->n_threads];

                t->data = p->source->buffers ? p->source->buffers + p->n_threads * DISK_CHUNK : buffer_new();
                t->old = needs_old ? buffer_new() : NULL;
                if (!t->data || (needs_old && !t->old))
                        break;
                if (pthread_create(&t->id, NULL, thread_run, t) != 0)
                        break;
        }
}

static void pass_join(Pass *p)
{
        for (size_t i = 0; i < THREADS; i++) {
                if (i < p->n_threads)
                        (void) pthread_join(p->threads[i].id, NULL);
                if (!p->source || !p->source->buffers)
                        free(p->threads[i].data);
                free(p->threads[i].old);
        }
}

static int explain(const Copy *c, int r, struct storaged_error *err)
{
        const Disk *d = c->failed;

        if (d)
                return disk_explain(d, r, c->is_write_failure, c->failed_at, err);
        if (c->is_write_failure)
                return error_set(err, r, MSG(SOURCE_DATA_BEYOND_END, "the source has data beyond the end of %s"),
                                 c->target->name);
        return error_set(err, r, MSG(COPY_STOPPED_BYTE, "the copy stopped at byte %" PRIu64 ": %s"), c->failed_at,
                         strerror(-r));
}

static bool reads_back_while_writing(const Copy *c)
{
        const Disk *target = c->target;

        if (!c->wants_read_back || c->changed || !target)
                return false;
        /*
         * Don't read an image back while it is written: QEMU would use its cached tables, and not those on the storage.
         */
        if (target->has_metadata)
                return false;
        return target->ops->flush && target->size > FLUSH_EVERY && target->size < DISK_ENDLESS;
}

static void engine_run(Engine *e)
{
        Copy *c = e->copy;

        pass_start(&e->write, is_compared(c) ? THREADS / 2 : THREADS);
        if (e->write.n_threads == 0)
                (void) fail(e, -ENOMEM, NULL, false, 0);
        if (reads_back_while_writing(c))
                pass_start(&e->check, THREADS_READING_BACK);
        pass_join(&e->write);
        (void) pthread_mutex_lock(&e->mutex);
        e->is_written = true;
        (void) pthread_cond_signal(&e->check_goes);
        (void) pthread_mutex_unlock(&e->mutex);
        pass_join(&e->check);
        if (e->result >= 0 && c->target && c->target->ops->flush)
                (void) fail(e, c->target->ops->flush(c->target), c->target, true, e->write.end);
}

/*
 * Lets qcow2 images bypass qemu-nbd. A pass without a target computes a checksum, and reads through QEMU, so that a
 * verification does not rely on the code whose work it checks. Only a new target qualifies, as it needs no zeroing.
 */
static void use_clusters(const Copy *c)
{
        if (!c->target)
                return;
        disk_use_clusters(c->source);
        if (c->content == COPY_TO_ZEROES)
                disk_use_clusters(c->target);
}

int copy_run(Copy *c, struct storaged_error *err)
{
        if (c->block == 0)
                c->block = COPY_BLOCK;
        assert(!c->changes || (c->content == COPY_TO_EARLIER && c->grain == HASHED_BLOCK && c->block == HASHED_BLOCK));
        Engine e = { .copy = c,
                     .unit = MAX(c->grain, c->block),
                     .space_error = STORAGED_ERROR_INIT,
                     .mutex = PTHREAD_MUTEX_INITIALIZER,
                     .check_goes = PTHREAD_COND_INITIALIZER };

        /*
         * If space must be requested before each write, write in whole units. With smaller writes, space for one
         * cluster could be requested twice.
         */
        if (c->target && c->target->needs_room)
                c->grain = e.unit;
        pass_init(&e.write, &e, c->source, c->target);
        pass_init(&e.check, &e, c->target, NULL);
        e.write.wants_checksum = c->wants_checksum;
        e.write.checksum = c->sum.checksum;
        e.write.next = e.write.done = c->sum.offset;
        e.write.end = MAX(c->source->size, c->target ? c->target->size : 0);
        e.check.wants_checksum = true;
        if (c->target && c->content == COPY_TO_ZEROES && c->source->size <= c->target->size)
                e.offload = disk_choose_offload(c->source, c->target);
        use_clusters(c);
        c->source->failure = &e.result;
        if (fail(&e, report(&e), NULL, false, 0) >= 0)
                engine_run(&e);
        c->source->failure = NULL;
        c->sum = (CopySum) { e.write.end, e.write.checksum, c->sum.kind };
        c->read_back = (CopySum) { e.check.next, e.check.checksum, c->sum.kind };
        if (e.space_error.code < 0)
                return error_set(err, e.space_error.code, "%s", e.space_error.text);
        return e.result < 0 ? explain(c, e.result, err) : 0;
}
