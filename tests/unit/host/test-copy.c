/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the copy engine on fake disks in memory, which count the requests that they get. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>
#include <xxhash.h>

#include <cmocka.h>

#include "host/worker/copy.h"
#include "host/worker/disk-shared.h"

#define KIB UINT64_C(1024)
#define MIB (1024 * KIB)
#define NEVER UINT64_MAX
#define PATIENCE_SECONDS 60

typedef struct Memory {
        Disk disk; /* must be the first member */
        uint8_t *data;
        uint64_t data_end; /* the disk is a hole from this offset on */
        /* A request that covers the offset `fails_at` fails. A write that covers `damage_at` corrupts that byte. */
        uint64_t fails_at, damage_at;
        uint64_t waits_at; /* a write that covers this offset waits until the disk is read */
        _Atomic uint64_t n_read, n_written, n_flushes;
        _Atomic bool was_read_unflushed;
} Memory;

static bool has(uint64_t byte, size_t n, uint64_t offset)
{
        return byte >= offset && byte - offset < n;
}

static int memory_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        Memory *m = (Memory *) d;

        if (m->n_written > 0 && m->n_flushes == 0)
                m->was_read_unflushed = true;
        m->n_read += n;
        memcpy(buf, m->data + offset, n);
        return has(m->fails_at, n, offset) ? -EIO : 0;
}

static int memory_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        Memory *m = (Memory *) d;

        for (int i = 0; has(m->waits_at, n, offset) && m->n_read == 0 && i < PATIENCE_SECONDS * 1000; i++)
                (void) usleep(1000);
        memcpy(m->data + offset, buf, n);
        if (has(m->damage_at, n, offset))
                m->data[m->damage_at] ^= 1;
        m->n_written += n;
        return has(m->fails_at, n, offset) ? -ENOSPC : 0;
}

static int memory_flush(Disk *d)
{
        ((Memory *) d)->n_flushes++;
        return 0;
}

static int memory_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        uint64_t end = ((Memory *) d)->data_end;

        *run = (DiskRun) { offset < end ? end : d->size, offset >= end };
        return 0;
}

static void memory_init(Memory *m, uint64_t size, uint64_t data_end)
{
        static const DiskOps ops = {
                .read = memory_read, .write = memory_write, .flush = memory_flush, .find_run = memory_find_run
        };

        *m = (Memory) { DISK_INIT, .data_end = data_end, .fails_at = NEVER, .damage_at = NEVER, .waits_at = NEVER };
        m->disk.ops = &ops;
        m->disk.name = "memory";
        m->disk.size = size;
        m->data = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        assert_true(m->data != MAP_FAILED);
}

static void memory_deinit(Memory *m)
{
        assert_int_equal(munmap(m->data, m->disk.size), 0);
}

static struct {
        uint64_t done, total, cancel_at;
        bool is_unsteady;
} progress;
static struct storaged_error err;

static int report(void *handle, uint64_t done, uint64_t total)
{
        (void) handle;
        progress.is_unsteady |= done < progress.done || (progress.total && total != progress.total);
        progress.done = done;
        progress.total = total;
        return progress.cancel_at && done >= progress.cancel_at;
}

static int run(Copy *c)
{
        progress.done = progress.total = 0;
        c->control.report = report;
        c->grain = c->grain ?: COPY_BLOCK;
        c->wants_checksum = true;
        return copy_run(c, &err);
}

static uint64_t checksum(Disk *d, CopySum from)
{
        Copy c = { .source = d, .sum = from };

        assert_int_equal(run(&c), 0);
        return c.sum.checksum;
}

static void scribble(uint8_t *data, uint64_t size)
{
        for (int i = 0; i < 6; i++) {
                uint64_t at = (uint64_t) random() % size, n = (uint64_t) random() % (i % 2 ? 9 * KIB : 3 * MIB);

                memset(data + at, 1 + i, MIN(n + 1, size - at));
        }
}

static void any_size_to_any_target(void **state)
{
        static const uint64_t sizes[] = { 1, 511, 4097, COPY_BLOCK, COPY_BLOCK + 1, DISK_CHUNK - 1, 9 * MIB + 513 };
        static const size_t grains[] = { 4096, COPY_BLOCK, DISK_CHUNK };

        (void) state;
        for (unsigned i = 0; i < 7 * 3 * 3; i++) {
                uint64_t size = sizes[i % 7], extra = i % 2 ? 0 : (uint64_t) random() % (3 * MIB);
                Memory from, to;
                Copy c = { &from.disk, &to.disk, (CopyContent) (i / 7 % 3), grains[i / 21] };

                memory_init(&from, size, size - (uint64_t) random() % size / 2);
                memory_init(&to, size + extra, size + extra);
                scribble(from.data, from.data_end);
                if (c.content != COPY_TO_ZEROES)
                        scribble(to.data, size + extra);
                assert_int_equal(run(&c), 0);
                assert_int_equal(progress.done, size + extra);
                assert_false(progress.is_unsteady);
                assert_int_equal(to.n_flushes, 1);
                assert_true(memcmp(from.data, to.data, size) == 0);
                assert_true(extra == 0 || (!to.data[size] && !memcmp(to.data + size, to.data + size + 1, extra - 1)));
                assert_int_equal(checksum(&to.disk, (CopySum) { 0 }), c.sum.checksum);
                to.data[(uint64_t) random() % (size + extra)] ^= 0x10;
                assert_int_not_equal(checksum(&to.disk, (CopySum) { 0 }), c.sum.checksum);
                memory_deinit(&from);
                memory_deinit(&to);
        }
}

static void holes_zeroes_and_equal_blocks_cost_nothing(void **state)
{
        Memory from, to;
        Copy c = { &from.disk, &to.disk, COPY_TO_ZEROES };

        (void) state;
        memory_init(&from, 4096 * MIB, 3 * MIB);
        memory_init(&to, 4096 * MIB, 3 * MIB);
        from.data[MIB] = 1;
        assert_int_equal(run(&c), 0);
        assert_int_equal(from.n_read, 3 * MIB);
        assert_int_equal(to.n_written, COPY_BLOCK);
        from.data[2 * MIB] = 2;
        c = (Copy) { &from.disk, &to.disk, COPY_TO_EARLIER };
        assert_int_equal(run(&c), 0);
        assert_int_equal(to.n_written, 2 * COPY_BLOCK);
        memory_deinit(&from);
        memory_deinit(&to);
}

/* The last write waits for a read, so reading back has to begin before writing ends. */
static void damage_is_found_before_and_after_the_end_of_writing(void **state)
{
        static const uint64_t places[] = { NEVER, 5, 90 * MIB - 1 };
        Memory from, to;

        (void) state;
        memory_init(&from, 90 * MIB, 90 * MIB);
        memset(from.data, 7, 90 * MIB);
        for (size_t i = 0; i < 3; i++) {
                Copy c = { &from.disk, &to.disk, COPY_TO_ZEROES, .wants_read_back = true };

                memory_init(&to, 90 * MIB, 90 * MIB);
                to.disk.is_sequential = true; /* so that the first chunk is among those that are flushed */
                to.damage_at = places[i];
                to.waits_at = 90 * MIB - 1;
                assert_int_equal(run(&c), 0);
                assert_in_range(c.read_back.offset, DISK_CHUNK, 90 * MIB);
                assert_false(to.was_read_unflushed);
                assert_int_equal(checksum(&to.disk, c.read_back) == c.sum.checksum, places[i] == NEVER);
                assert_int_equal(to.n_read, 90 * MIB);
                memory_deinit(&to);
        }
        memory_deinit(&from);
}

static int hash_limit; /* the most blocks that memory_hash() hashes at once, or its error */

static int memory_hash(void *self, size_t n_blocks, uint64_t offset, uint64_t *ret_hashes)
{
        const Memory *m = self;
        int n = MIN((int) n_blocks, hash_limit);

        for (int i = 0; i < n; i++)
                ret_hashes[i] = XXH64(m->data + offset + (size_t) i * HASHED_BLOCK, HASHED_BLOCK, 0);
        return n;
}

static void only_blocks_without_a_hash_from_the_storage_are_read(void **state)
{
        static const int limits[] = { 0, 3, HASHED_BLOCKS_MAX };
        static const uint64_t size = 2 * DISK_CHUNK + 513,
                              places[] = { 0, 3 * HASHED_BLOCK, DISK_CHUNK, 2 * DISK_CHUNK + 512 };
        const CopySum start = { .kind = CHECKSUM_XXH64 };
        Memory m;
        const HashingDisk hashing = { { .self = &m }, memory_hash };
        uint64_t expected, expected_xxh3;

        (void) state;
        memory_init(&m, size, size);
        memset(m.data, 7, MIB);
        expected = checksum(&m.disk, start);
        expected_xxh3 = checksum(&m.disk, (CopySum) { 0 });
        m.disk.plugin = &hashing.disk;
        m.disk.hashing = &hashing;
        for (size_t i = 0; i < 3; i++) {
                hash_limit = limits[i];
                m.n_read = 0;
                assert_int_equal(checksum(&m.disk, start), expected);
                assert_int_equal(m.n_read, size - 2 * (uint64_t) hash_limit * HASHED_BLOCK);
                for (size_t k = 0; k < 4; k++) {
                        m.data[places[k]] ^= 1;
                        assert_int_not_equal(checksum(&m.disk, start), expected);
                        m.data[places[k]] ^= 1;
                }
        }
        assert_int_equal(checksum(&m.disk, (CopySum) { 0 }), expected_xxh3);

        /* Move the first block to another place. */
        memset(m.data, 0, HASHED_BLOCK);
        memset(m.data + MIB, 7, HASHED_BLOCK);
        assert_int_not_equal(checksum(&m.disk, start), expected);

        hash_limit = -ETIMEDOUT;
        assert_int_equal(run(&(Copy) { .source = &m.disk, .sum = start }), -ETIMEDOUT);
        memory_deinit(&m);
}

static void failures_end_all_threads(void **state)
{
        Memory from, to;
        Copy c = { &from.disk, &to.disk, COPY_TO_ANYTHING };

        (void) state;
        memory_init(&from, 40 * MIB, 40 * MIB);
        memory_init(&to, 40 * MIB, 0);
        to.disk.is_sequential = true;
        from.fails_at = 5 * MIB;
        assert_int_equal(run(&c), -EIO);
        assert_string_equal(err.text, "can't read memory at byte 4194304: Input/output error");
        assert_in_range(to.n_written, 0, 4 * MIB); /* nothing is written after the failed read */
        from.fails_at = NEVER;
        to.fails_at = 3 * MIB;
        c.sum = (CopySum) { 0 };
        assert_int_equal(run(&c), -ENOSPC);
        to.fails_at = NEVER;
        progress.cancel_at = 1;
        c.sum = (CopySum) { 0 };
        assert_int_equal(run(&c), -ECANCELED);
        progress.cancel_at = 0;
        from.data[39 * MIB] = 1;
        to.disk.size -= 2 * MIB;
        c.sum = (CopySum) { 0 };
        assert_int_equal(run(&c), -EFBIG);
        to.disk.size += 2 * MIB;
        assert_int_equal(to.n_flushes, 0);
        memory_deinit(&from);
        memory_deinit(&to);
}

/* Both ends of a disk that one worker serves to another. */
typedef struct Served {
        Disk disk;
        DiskServer server;
        int connection[2];
} Served;

static void served_init(Served *s, Memory *source)
{
        *s = (Served) { .disk = DISK_INIT };
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, s->connection), 0);
        assert_int_equal(disk_open_shared(&s->disk, "served", s->connection[0], source->disk.size), 0);
        assert_int_equal(disk_server_start(&s->server, &source->disk, s->connection[1]), 0);
}

static void served_deinit(Served *s)
{
        disk_close(&s->disk);
        disk_server_stop(&s->server);
        assert_int_equal(close(s->connection[0]), 0);
        assert_int_equal(close(s->connection[1]), 0);
}

static void a_served_disk_is_copied_without_its_holes(void **state)
{
        Memory from, to;
        Served served;
        Copy c = { &served.disk, &to.disk, COPY_TO_ZEROES };

        (void) state;
        memory_init(&from, 1024 * MIB + 512, 24 * MIB);
        memory_init(&to, from.disk.size, 0);
        for (uint64_t at = 0; at < from.data_end; at += 4 * KIB)
                memcpy(from.data + at, &(uint64_t) { at + 1 }, sizeof(at));
        served_init(&served, &from);
        assert_int_equal(run(&c), 0);
        served_deinit(&served);
        assert_int_equal(served.server.result, 0);
        assert_int_equal(from.n_read, from.data_end);
        assert_int_equal(memcmp(from.data, to.data, from.data_end), 0);
        assert_int_equal(c.sum.checksum, checksum(&from.disk, (CopySum) { 0 }));
        memory_deinit(&from);
        memory_deinit(&to);
}

/* Does what the exporter does: it stops serving after a failed read, and hangs up. */
static void *stop_after_failure(void *userdata)
{
        Served *s = userdata;

        for (int i = 0; s->server.result == 0 && i < PATIENCE_SECONDS * 1000; i++)
                (void) usleep(1000);
        disk_server_stop(&s->server);
        (void) shutdown(s->connection[1], SHUT_RDWR);
        return NULL;
}

static void a_failed_read_of_a_served_disk_fails_both_sides(void **state)
{
        Memory from, to;
        Served served;
        Copy c = { &served.disk, &to.disk, COPY_TO_ZEROES };
        pthread_t exporter;

        (void) state;
        memory_init(&from, 8 * MIB, 8 * MIB);
        memory_init(&to, 8 * MIB, 0);
        from.fails_at = 5 * MIB;
        served_init(&served, &from);
        assert_int_equal(pthread_create(&exporter, NULL, stop_after_failure, &served), 0);
        assert_int_equal(run(&c), -EPIPE);
        assert_int_equal(pthread_join(exporter, NULL), 0);
        served_deinit(&served);
        assert_int_equal(served.server.result, -EIO);
        assert_int_equal(served.server.failed_at, 4 * MIB);
        assert_int_equal(to.n_flushes, 0);
        memory_deinit(&from);
        memory_deinit(&to);
}

static void a_served_disk_refuses_a_read_beyond_its_end(void **state)
{
        Memory from;
        Served served;
        pthread_t exporter;

        (void) state;
        memory_init(&from, MIB, MIB);
        served_init(&served, &from);
        assert_int_equal(pthread_create(&exporter, NULL, stop_after_failure, &served), 0);
        assert_int_equal(served.disk.ops->read(&served.disk, served.disk.buffers, 512, MIB), -EPIPE);
        assert_int_equal(pthread_join(exporter, NULL), 0);
        served_deinit(&served);
        assert_int_equal(served.server.result, -EPROTO);
        assert_int_equal(from.n_read, 0);
        memory_deinit(&from);
}

static uint64_t room, room_limit;

static int make_room(void *self, uint64_t bytes, struct storaged_error *why)
{
        if (((Memory *) self)->n_written > room)
                return error_set(why, -EIO, "too late");
        if (bytes > room_limit)
                return error_set(why, -ENOSPC, "the group is full");
        room = bytes;
        return 0;
}

static void a_thin_target_gets_its_room_before_each_write(void **state)
{
        (void) state;
        for (room_limit = 4 * MIB; room_limit >= 3 * MIB; room_limit -= MIB) {
                Memory from, to;
                const struct storaged_disk plugin = { .self = &to, .make_room = make_room };
                Copy c = { &from.disk, &to.disk, COPY_TO_ZEROES, 4096 };

                memory_init(&from, 32 * MIB, 32 * MIB);
                memory_init(&to, 32 * MIB, 0);
                to.disk.plugin = &plugin;
                to.disk.needs_room = true;
                for (uint64_t at = room = 0; at < 32 * MIB; at += MIB)
                        from.data[at] = from.data[at + 64 * KIB] = 1;
                assert_int_equal(run(&c), room_limit == 4 * MIB ? 0 : -ENOSPC);
                assert_int_equal(room, room_limit);
                assert_int_equal(to.n_written, room);
                memory_deinit(&from);
                memory_deinit(&to);
        }
        assert_string_equal(err.text, "the group is full");
}

static void a_thin_target_gets_room_for_each_cluster_once(void **state)
{
        Memory from, to;
        const struct storaged_disk plugin = { .self = &to, .make_room = make_room };
        Copy c = { &from.disk, &to.disk, COPY_TO_ZEROES, 4096 };

        (void) state;
        memory_init(&from, 32 * MIB, 32 * MIB);
        memory_init(&to, 32 * MIB, 0);
        to.disk.plugin = &plugin;
        to.disk.needs_room = true;
        to.disk.cluster_bytes = MIB;
        room = 0;
        room_limit = 32 * MIB;
        for (uint64_t at = 0; at < 32 * MIB;
             at += 4 * MIB) /* two writes in a cluster, of which one reaches into the next */
                from.data[at] = from.data[at + MIB - 1] = from.data[at + MIB] = 1;
        assert_int_equal(run(&c), 0);
        assert_int_equal(room, 16 * MIB);
        memory_deinit(&from);
        memory_deinit(&to);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(any_size_to_any_target),
                cmocka_unit_test(holes_zeroes_and_equal_blocks_cost_nothing),
                cmocka_unit_test(damage_is_found_before_and_after_the_end_of_writing),
                cmocka_unit_test(only_blocks_without_a_hash_from_the_storage_are_read),
                cmocka_unit_test(failures_end_all_threads),
                cmocka_unit_test(a_served_disk_is_copied_without_its_holes),
                cmocka_unit_test(a_failed_read_of_a_served_disk_fails_both_sides),
                cmocka_unit_test(a_served_disk_refuses_a_read_beyond_its_end),
                cmocka_unit_test(a_thin_target_gets_its_room_before_each_write),
                cmocka_unit_test(a_thin_target_gets_room_for_each_cluster_once),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
