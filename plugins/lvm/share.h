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
 * Returns the most bytes that one loan gets of `spare`, in whole extents. That is half, so that other writers get some,
 * but the last step is not divided any further.
 */
uint64_t share_for_loan(uint64_t spare, uint64_t step, uint64_t extent);
/*
 * Returns the size that an LV gets before a task begins to fill it. It takes at most a quarter of `spare`, because it
 * may stay empty while the task's other disks need the space.
 */
uint64_t share_for_task(uint64_t size, uint64_t wanted, uint64_t spare);
/*
 * Returns how many bytes of qcow2 L2 tables to preallocate in a new layer of a disk of size `bytes` (decision 0076).
 * Normally all tables are preallocated. That is not done if they fit in QEMU's default cache, or if they would take
 * more than half of `step`, the amount by which thin LVs grow.
 */
uint64_t share_for_tables(uint64_t cluster, uint64_t bytes, uint64_t step);
