/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/block-map.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define WORD_BITS 64

uint8_t *block_map_new(uint64_t size, size_t block)
{
        return calloc(size / block / NBBY + 1, 1);
}

void block_map_set(uint8_t *map, uint64_t index)
{
        map[index / NBBY] |= (uint8_t) (1u << index % NBBY);
}

bool block_map_has(const uint8_t *map, uint64_t index)
{
        return map[index / NBBY] >> index % NBBY & 1;
}

/* Skips whole words, because the map of a large disk has millions of bits, and few runs. */
uint64_t block_map_find_run_end(const uint8_t *map, uint64_t index, uint64_t end)
{
        const bool is_set = block_map_has(map, index);
        const uint64_t same = is_set ? UINT64_MAX : 0;

        while (index < end && block_map_has(map, index) == is_set) {
                const bool begins_word = index % WORD_BITS == 0 && end - index >= WORD_BITS;

                index += begins_word && memcmp(map + index / NBBY, &same, sizeof(same)) == 0 ? WORD_BITS : 1;
        }
        return index;
}

uint64_t block_map_count(const uint8_t *map, uint64_t end)
{
        uint64_t n = 0;

        for (uint64_t index = 0, next; index < end; index = next) {
                next = block_map_find_run_end(map, index, end);
                if (block_map_has(map, index))
                        n += next - index;
        }
        return n;
}
