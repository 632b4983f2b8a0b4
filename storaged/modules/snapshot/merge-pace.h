/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Computes the speed limit for a QEMU block job that merges a layer below the top of an image chain. QEMU also counts
 * the ranges that the guest has trimmed against the limit, although they cause no I/O. To compensate, the job's speed
 * is raised while the layer's device is read more slowly than the user's limit allows.
 */
#include <stdint.h>

/* The state between two calls of merge_pace_next(). Initialize it with zeroes. */
typedef struct MergePace {
        int64_t credit; /* bytes that the limit allowed, but the block job has not read */
        unsigned doublings;
} MergePace;

/* Returns the block job's next speed, after `bytes` were read in `usec`. A `rate` of 0 means no limit. */
uint64_t merge_pace_next(MergePace *p, uint64_t rate, uint64_t bytes, uint64_t usec);
