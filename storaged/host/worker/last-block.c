/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk tells its extents only forwards, and may have millions of them. So the search halves the range, and looks at
 * the upper half first. It leaves a range at once if that is a hole, or if all of it is skipped.
 */
#include "host/worker/last-block.h"

#include <sys/param.h>

#include "base/try.h"
#include "host/worker/block-map.h"
#include "host/worker/checksum.h"

#define DEPTH_MAX 64

/* A range of blocks. */
typedef struct Range {
        uint64_t first, end;
} Range;

/* Advances the range to its first block that may be the one we look for. */
static int trim_front(Disk *d, const uint8_t *skipped, size_t block, Range *range)
{
        const uint64_t end = MIN(range->end * block, d->size);
        uint64_t at = range->first * block;

        if (block_map_has(skipped, range->first))
                at = block_map_find_run_end(skipped, range->first, range->end) * block;
        while (at < end && d->ops->find_run) {
                DiskRun run = { .end = end };

                TRY(d->ops->find_run(d, at, &run));
                if (!run.is_hole)
                        break;
                at = run.end;
        }
        range->first = at < end ? at / block : range->end;
        return 0;
}

int last_block_find(Disk *d, const uint8_t *skipped, size_t block, uint8_t *buffer, uint64_t *ret)
{
        Range pending[DEPTH_MAX + 1] = { { 0, howmany(d->size, block) } };

        for (size_t n = 1; n > 0;) {
                Range range = pending[--n];

                TRY(trim_front(d, skipped, block, &range));
                if (range.end - range.first > 1) {
                        const uint64_t middle = range.first + (range.end - range.first) / 2;

                        pending[n++] = (Range) { range.first, middle };
                        pending[n++] = (Range) { middle, range.end };
                } else if (range.first < range.end && !block_map_has(skipped, range.first)) {
                        const size_t length = (size_t) MIN(block, d->size - range.first * block);

                        TRY(d->ops->read(d, buffer, length, range.first * block));
                        if (!bytes_are_zero(buffer, length)) {
                                *ret = range.first * block;
                                return 1;
                        }
                }
        }
        return 0;
}
