/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What incremental backups need from the copy engine, on random disks in memory, against the plain way to get it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "host/worker/block-map.h"
#include "host/worker/copy.h"
#include "host/worker/last-block.h"

#define BLOCK ((size_t) HASHED_BLOCK)
#define BLOCKS_MAX 150
#define ROUNDS 40

typedef struct Memory {
        Disk disk;
        uint8_t *data; /* padded with zeroes to a whole block */
        _Atomic size_t n_read, n_written;
} Memory;

static unsigned seed = 1;

static size_t draw(size_t n)
{
        return (size_t) rand_r(&seed) % n;
}

static int memory_read(Disk *d, void *buf, size_t n, uint64_t offset)
{
        ((Memory *) d)->n_read += n;
        memcpy(buf, ((Memory *) d)->data + offset, n);
        return 0;
}

static int memory_write(Disk *d, const void *buf, size_t n, uint64_t offset)
{
        ((Memory *) d)->n_written += n;
        memcpy(((Memory *) d)->data + offset, buf, n);
        return 0;
}

/* Every fifth block is data even if it is zero, as in a file that was written to. */
static int memory_find_run(Disk *d, uint64_t offset, DiskRun *run)
{
        const size_t index = offset / BLOCK;

        run->is_hole = index % 5 != 0 && bytes_are_zero(((Memory *) d)->data + index * BLOCK, BLOCK);
        run->end = MIN((index + 1) * BLOCK, d->size);
        return 0;
}

static void memory_deinit(Memory *m)
{
        free(m->data);
}

static void memory_init(Memory *m, size_t size)
{
        static const DiskOps ops = { .read = memory_read, .write = memory_write, .find_run = memory_find_run };

        *m = (Memory) { DISK_INIT, xcalloc(howmany(size, BLOCK), BLOCK) };
        m->disk.ops = &ops;
        m->disk.size = size;
}

/* Fills some ranges with one byte each, which may be zero, and notes them in `dirty`. */
static void scribble(Memory *m, uint8_t *dirty)
{
        for (size_t n = draw(6); n > 0; n--) {
                const size_t at = draw(m->disk.size), most = draw(2) ? BLOCK : 40 * BLOCK;
                const size_t length = 1 + draw(most), end = MIN(at + length, m->disk.size);

                memset(m->data + at, (int) draw(3), end - at);
                for (size_t index = at / BLOCK; index * BLOCK < end; index++)
                        block_map_set(dirty, index);
        }
}

static uint64_t sum(const Memory *m)
{
        return checksum_range(CHECKSUM_XXH3, m->data, roundup(m->disk.size, BLOCK), 0);
}

static int go_on(void *handle, uint64_t done, uint64_t total)
{
        (void) handle, (void) done, (void) total;
        return 0;
}

static void check_one_copy(bool is_tracked)
{
        const size_t size = (1 + draw(BLOCKS_MAX * BLOCK / 512)) * 512, n_blocks = howmany(size, BLOCK);
        AUTO(freep) uint8_t *dirty = block_map_new(size, BLOCK), *hidden = block_map_new(size, BLOCK);
        AUTO(memory_deinit) Memory source = { 0 }, target = { 0 };
        CopyChanges changes = { .expected = dirty };
        size_t n_different = 0, n_unexpected = 0;

        memory_init(&source, size);
        memory_init(&target, size);
        scribble(&target, hidden);
        memcpy(source.data, target.data, size);
        scribble(&source, dirty);
        if (!is_tracked)
                scribble(&source, hidden);
        for (size_t i = 0; i < n_blocks; i++)
                if (memcmp(source.data + i * BLOCK, target.data + i * BLOCK, BLOCK) != 0) {
                        n_different++;
                        n_unexpected += !block_map_has(dirty, i);
                }
        const uint64_t before = sum(&target);
        Copy copy = { &source.disk,
                      &target.disk,
                      COPY_TO_EARLIER,
                      BLOCK,
                      .control.report = go_on,
                      .changed = is_tracked ? dirty : NULL,
                      .mapped = n_blocks * BLOCK,
                      .block = BLOCK,
                      .changes = &changes };

        assert_int_equal(copy_run(&copy, NULL), 0);
        assert_memory_equal(source.data, target.data, size);
        assert_int_equal(changes.n_blocks, n_different);
        assert_int_equal(changes.n_unexpected, n_unexpected);
        assert_int_equal(before ^ changes.old_checksum ^ changes.new_checksum, sum(&source));
        assert_true(target.n_written <= n_different * BLOCK);
        assert_true(!is_tracked || source.n_read <= block_map_count(dirty, n_blocks) * BLOCK);
}

static void a_copy_writes_and_sums_exactly_the_differences(void **state)
{
        (void) state;
        for (unsigned round = 0; round < ROUNDS; round++)
                check_one_copy(round % 2);
}

static void the_last_clean_block_with_data_is_found(void **state)
{
        AUTO(freep) uint8_t *buffer = xcalloc(1, BLOCK);

        (void) state;
        for (unsigned round = 0; round < 2 * ROUNDS; round++) {
                const size_t size = (1 + draw(BLOCKS_MAX * BLOCK / 512)) * 512;
                AUTO(freep) uint8_t *dirty = block_map_new(size, BLOCK), *clean = block_map_new(size, BLOCK);
                AUTO(memory_deinit) Memory m = { 0 };
                uint64_t expected = UINT64_MAX, found = UINT64_MAX;

                memory_init(&m, size);
                scribble(&m, clean);
                scribble(&m, dirty);
                for (size_t at = 0; at < size; at += BLOCK)
                        if (!block_map_has(dirty, at / BLOCK) && !bytes_are_zero(m.data + at, BLOCK))
                                expected = at;
                assert_int_equal(last_block_find(&m.disk, dirty, BLOCK, buffer, &found), expected != UINT64_MAX);
                assert_int_equal(found, expected);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_copy_writes_and_sums_exactly_the_differences),
                cmocka_unit_test(the_last_clean_block_with_data_is_found),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
