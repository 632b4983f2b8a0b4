/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How much of a group's free space one writer gets. Pure; all sizes are in bytes. */
#include <stdint.h>

#define SHARE_TABLE_COVERS (UINT64_C(1) << 30) /* the bytes of the virtual disk that one L2 table maps */
#define SHARE_TABLE_BYTES (UINT64_C(128) << 10)

/*
 * Returns how many of the `wanted` bytes a guest gets. To leave space for other guests, the limit is a quarter of
 * `free_bytes`, or `least` if that is more.
 */
uint64_t share_for_guest(uint64_t wanted, uint64_t free_bytes, uint64_t least);
/* The new size of an LV whose image ends at `end`, for a program that can't wait for an extension. */
uint64_t share_for_temp_extension(uint64_t size, uint64_t end, uint64_t limit, uint64_t spare);
/*
 * The new size of an LV that should have `ahead` free bytes behind its image. The LV grows once half of them are used.
 */
uint64_t share_ahead(uint64_t size, uint64_t end, uint64_t ahead);
/*
 * Returns how many bytes of L2 tables to preallocate in a new layer of a disk of size `bytes` (decision 0076). All
 * tables are preallocated, unless they fit in QEMU's default cache or would take more than half of `step`, the amount
 * by which thin LVs grow.
 */
uint64_t share_for_tables(uint64_t bytes, uint64_t step);
