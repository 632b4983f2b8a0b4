/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * When QEMU merges a lower layer, its limit also counts what the guest has trimmed, although that causes no I/O. So the
 * job's speed is raised while the layer's device is read more slowly than the limit allows. Pure.
 */
#include <stdint.h>

/* Zeroed at first. */
typedef struct MergePace {
        int64_t credit; /* bytes that the job could have read */
        unsigned doublings;
} MergePace;

/* The job's speed, after `bytes` were read in `usec`. A `rate` of 0 is no limit. */
uint64_t merge_pace_next(MergePace *p, uint64_t rate, uint64_t bytes, uint64_t usec);
