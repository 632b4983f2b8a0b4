/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Describes a disk whose storage can hash the data itself, so that verifying a copy need not transfer the data again.
 * Only the worker and the plugins of this source tree share this extension. It is not part of the plugin ABI.
 */
#include <storaged/plugin.h>

/* Set in storaged_disk.flags if the struct is the first member of a HashingDisk. */
#define DISK_FLAG_HASHING (UINT32_C(1) << 31)

#define HASHED_BLOCK (64u << 10)
#define HASHED_BLOCKS_MAX 32

typedef struct HashingDisk {
        struct storaged_disk disk;
        /*
         * Asks the storage for the XXH64, with seed 0, of each of up to HASHED_BLOCKS_MAX blocks. `offset` is a
         * multiple of HASHED_BLOCK. The storage must compute the hashes now, from the data that a read would return.
         *
         * Returns how many blocks from `offset` on were hashed, or a negative errno. That may be fewer than `n_blocks`,
         * or none, and the caller then reads the other blocks. Several threads call this function at once.
         */
        int (*hash)(void *self, size_t n_blocks, uint64_t offset, uint64_t *ret_hashes);
} HashingDisk;
