/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes the checksum of a disk, from its data or from the hashes of its blocks. */
#include "host/worker/checksum.h"

#include <xxhash.h>
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h> /* chooses AVX2 or AVX-512 at run time */
#endif

#include "wire/hashing-disk.h"

#define ZERO_BLOCK_XXH64 UINT64_C(0x5983dda9f15715a4)

/* Combines a block's hash with its offset, so that a block in the wrong place changes the checksum. */
static uint64_t bind_to_offset(uint64_t hash, uint64_t offset)
{
        const uint64_t both[] = { hash, offset };

        return XXH64(both, sizeof(both), 0);
}

static uint64_t checksum_block(ChecksumKind kind, const uint8_t *block, uint64_t offset)
{
        if (bytes_are_zero(block, HASHED_BLOCK))
                return 0;
        if (kind == CHECKSUM_XXH64)
                return bind_to_offset(XXH64(block, HASHED_BLOCK, 0), offset);
        return XXH3_64bits_withSeed(block, HASHED_BLOCK, offset);
}

uint64_t checksum_range(ChecksumKind kind, const uint8_t *data, size_t n, uint64_t offset)
{
        uint64_t sum = 0;

        for (size_t at = 0; at < n; at += HASHED_BLOCK)
                sum ^= checksum_block(kind, data + at, offset + at);
        return sum;
}

uint64_t checksum_from_hashes(const uint64_t *hashes, size_t n_blocks, uint64_t offset)
{
        uint64_t sum = 0;

        for (size_t i = 0; i < n_blocks; i++)
                if (hashes[i] != ZERO_BLOCK_XXH64)
                        sum ^= bind_to_offset(hashes[i], offset + i * HASHED_BLOCK);
        return sum;
}
