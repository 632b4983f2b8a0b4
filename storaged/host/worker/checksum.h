/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The checksum of a disk is the XOR of the hashes of all its blocks that are not zero, each combined with its offset.
 * So it does not depend on the order of the work, on holes, or on zeroes that a storage appends. It detects faults, not
 * forgery.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The hash function for the blocks. Only checksums of the same kind can be compared. */
typedef enum ChecksumKind {
        CHECKSUM_XXH3,
        CHECKSUM_XXH64, /* slower, but a storage can compute it; see wire/hashing-disk.h */
} ChecksumKind;

static inline bool bytes_are_zero(const uint8_t *p, size_t n)
{
        return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* Returns what a range of whole blocks contributes to the disk's checksum. */
uint64_t checksum_range(ChecksumKind kind, const uint8_t *data, size_t n, uint64_t offset);
/* Returns the same as checksum_range() with CHECKSUM_XXH64, from the hashes that a storage has computed. */
uint64_t checksum_from_hashes(const uint64_t *hashes, size_t n_blocks, uint64_t offset);
