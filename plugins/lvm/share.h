/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Computes how much of a volume group's free space one thin disk gets when it is extended. The functions do no I/O, and
 * all sizes are in bytes.
 */
#include <stdint.h>

#define THIN_STEP_DEFAULT_MIB 1024

/*
 * Returns how many of the `wanted` bytes a guest gets. To leave space for other guests, the limit is a quarter of
 * `free_bytes`, or `least` if that is more.
 */
uint64_t share_for_guest(uint64_t wanted, uint64_t free_bytes, uint64_t least);
/*
 * Returns how many of the `wanted` bytes a fast guest gets as a lead, beyond its usual extension. The leads of all
 * `n_busy` guests together take at most a quarter of `spare`, the space that is free beyond the reserve. A lead below
 * `least` is not worth a segment, so the result is then 0.
 */
uint64_t share_for_lead(uint64_t wanted, uint64_t spare, unsigned n_busy, uint64_t least);
/*
 * Returns the size to which to extend an LV in advance, for a program that can't wait for an extension while it writes.
 * The LV's image currently ends at `end`.
 */
uint64_t share_for_temp_extension(uint64_t size, uint64_t end, uint64_t limit, uint64_t spare);
/*
 * The new size of an LV that should have `ahead` free bytes behind its image. The LV grows once half of them are used.
 */
uint64_t share_ahead(uint64_t size, uint64_t end, uint64_t ahead);
/*
 * Returns how many bytes of qcow2 L2 tables to preallocate in a new layer of a disk of size `bytes` (decision 0076).
 * Normally all tables are preallocated. That is not done if they fit in QEMU's default cache, or if they would take
 * more than half of `step`, the amount by which thin LVs grow.
 */
uint64_t share_for_tables(uint64_t cluster, uint64_t bytes, uint64_t step);
