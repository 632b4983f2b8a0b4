/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The checksum of a disk is the XOR of the hashes of all its blocks that are not zero, each with its offset as the
 * seed. So it does not depend on the order of the work, on holes, or on zeroes that a storage appends. It detects
 * faults, not forgery.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <xxhash.h>
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h> /* chooses AVX2 or AVX-512 at run time */
#endif

#define CHECKSUM_BLOCK (64u << 10)

static inline bool bytes_are_zero(const uint8_t *p, size_t n)
{
        return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* Returns what a range of whole blocks contributes to the disk's checksum. */
static inline uint64_t checksum_range(const uint8_t *data, size_t n, uint64_t offset)
{
        uint64_t sum = 0;

        for (size_t at = 0; at < n; at += CHECKSUM_BLOCK)
                if (!bytes_are_zero(data + at, CHECKSUM_BLOCK))
                        sum ^= XXH3_64bits_withSeed(data + at, CHECKSUM_BLOCK, offset + at);
        return sum;
}
