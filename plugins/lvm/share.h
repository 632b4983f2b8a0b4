/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How much of a group's free space one writer gets. Pure; all sizes are in bytes. */
#include <stdint.h>

#define SHARE_TABLE_COVERS (UINT64_C(1) << 30) /* of the disk, for one L2 table of a layer */
#define SHARE_TABLE_BYTES (UINT64_C(128) << 10)

/* How much of `wanted` a guest gets: a quarter of what is free, or `least`, so that the others get some, too. */
uint64_t share_for_guest(uint64_t wanted, uint64_t free_bytes, uint64_t least);
/* The new size of an LV whose image ends at `end`, for a program that can't wait for an extension. */
uint64_t share_for_temp_extension(uint64_t size, uint64_t end, uint64_t limit, uint64_t spare);
/*
 * The new size of an LV that should have `ahead` free bytes behind its image. The LV grows once half of them are used.
 */
uint64_t share_ahead(uint64_t size, uint64_t end, uint64_t ahead);
/*
 * The bytes of L2 tables that a new layer of a disk of `bytes` gets at once (decision 0076). It gets all tables, unless
 * they fit in QEMU's default cache or would take more than half a step.
 */
uint64_t share_for_tables(uint64_t bytes, uint64_t step);
