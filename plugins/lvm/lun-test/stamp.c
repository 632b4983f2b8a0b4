/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each 512 bytes of a block have the whole stamp, so that the rest of a torn or partly discarded block is recognized.
 */
#include "lvm/lun-test/stamp.h"

#include <endian.h>
#include <errno.h>
#include <stddef.h>

#include "base/alloc.h"
#include "base/try.h"

#define STAMPS_PER_BLOCK (LUN_TEST_BLOCK_SIZE / sizeof(Stamp))
#define BLOCKS_AT_ONCE (DISK_TRANSFER_MAX / LUN_TEST_BLOCK_SIZE)

typedef struct Stamp {
        char title[32], test[24];
        uint64_t block, mark; /* big-endian */
        uint8_t padding[440];
} Stamp;

_Static_assert(sizeof(Stamp) == 512, "a stamp fills the smallest sector");

typedef struct Block {
        Stamp stamps[STAMPS_PER_BLOCK];
} Block;

static const Stamp zeroes;

static Stamp make_stamp(const char *test, uint32_t block, int64_t mark)
{
        Stamp s = { .title = "storaged: pvesm lun test", .block = htobe64(block), .mark = htobe64((uint64_t) mark) };

        memcpy(s.test, test, strnlen(test, STAMP_ID_SIZE - 1));
        return s;
}

static bool is_filled_with(const Block *block, const Stamp *stamp)
{
        for (size_t i = 0; i < STAMPS_PER_BLOCK; i++)
                if (memcmp(&block->stamps[i], stamp, sizeof(*stamp)) != 0)
                        return false;
        return true;
}

static int64_t get_mark(const Block *block, const char *test, uint32_t number)
{
        const int64_t mark = (int64_t) be64toh(block->stamps[0].mark);
        const Stamp expected = make_stamp(test, number, mark);

        if (is_filled_with(block, &zeroes))
                return LUN_TEST_MARK_ZEROES;
        return mark > 0 && is_filled_with(block, &expected) ? mark : LUN_TEST_MARK_FOREIGN;
}

/* Whether the block has something of this test, and nothing of anybody else. */
static bool is_ours(const Block *block, const char *test)
{
        const Stamp ours = make_stamp(test, 0, 0);

        for (const Stamp *s = block->stamps; s < block->stamps + STAMPS_PER_BLOCK; s++)
                if (memcmp(s, &ours, offsetof(Stamp, block)) != 0 && memcmp(s, &zeroes, sizeof(*s)) != 0)
                        return false;
        return !is_filled_with(block, &zeroes);
}

/* All commands with an address pass this function, so none can leave the test area. */
static int send(const Blocks *b, DiskCommand c, uint32_t first, uint32_t n)
{
        if (n == 0 || first >= LUN_TEST_AREA_BLOCKS || n > LUN_TEST_AREA_BLOCKS - first)
                return -ERANGE;
        TRY(b->path->state);
        if (LUN_TEST_BLOCK_SIZE % b->path->sector_size != 0)
                return -EINVAL;
        c.offset = LUN_TEST_AREA_OFFSET + (uint64_t) first * LUN_TEST_BLOCK_SIZE;
        c.len = n * LUN_TEST_BLOCK_SIZE;
        return disk_send(b->disk, b->path, &c);
}

/* The number of blocks for the next command, after `done` of them. */
static uint32_t count_next(const Blocks *b, uint32_t done)
{
        return b->n - done < BLOCKS_AT_ONCE ? b->n - done : BLOCKS_AT_ONCE;
}

int stamp_write(const Blocks *b, int64_t mark)
{
        AUTO(freep) Block *blocks = xcalloc(count_next(b, 0), sizeof(Block));

        for (uint32_t done = 0; done < b->n; done += BLOCKS_AT_ONCE) {
                const uint32_t first = b->first + done, n = count_next(b, done);

                for (uint32_t i = 0; i < n; i++)
                        for (size_t k = 0; k < STAMPS_PER_BLOCK; k++)
                                blocks[i].stamps[k] = make_stamp(b->test, first + i, mark);
                TRY(send(b, (DiskCommand) { DISK_WRITE, .data = blocks }, first, n));
        }
        return 0;
}

int stamp_read(const Blocks *b, int64_t *ret)
{
        AUTO(freep) Block *blocks = xcalloc(count_next(b, 0), sizeof(Block));

        for (uint32_t done = 0; done < b->n; done += BLOCKS_AT_ONCE) {
                const uint32_t first = b->first + done, n = count_next(b, done);

                TRY(send(b, (DiskCommand) { DISK_READ, .data = blocks }, first, n));
                for (uint32_t i = 0; i < n; i++)
                        ret[done + i] = get_mark(&blocks[i], b->test, first + i);
        }
        return 0;
}

int stamp_destroy(const Blocks *b, enum disk_command_type type)
{
        return send(b, (DiskCommand) { type }, b->first, b->n);
}

int stamp_erase(const Blocks *b)
{
        AUTO(freep) Block *blocks = xcalloc(BLOCKS_AT_ONCE, sizeof(Block));
        AUTO(freep) Block *empty = xcalloc(BLOCKS_AT_ONCE, sizeof(Block));

        for (uint32_t done = 0; done < b->n; done += BLOCKS_AT_ONCE) {
                const uint32_t first = b->first + done, n = count_next(b, done);

                TRY(send(b, (DiskCommand) { DISK_READ, .data = blocks }, first, n));
                for (uint32_t start = 0; start < n;) {
                        uint32_t end = start;

                        while (end < n && is_ours(&blocks[end], b->test))
                                end++;
                        if (end > start)
                                TRY(send(b, (DiskCommand) { DISK_WRITE, .data = empty }, first + start, end - start));
                        start = end + 1;
                }
        }
        return 0;
}

int stamp_flush(const Blocks *b)
{
        const int r = disk_send(b->disk, b->path, &(DiskCommand) { DISK_FLUSH });

        return r == -EOPNOTSUPP ? 0 : r;
}
