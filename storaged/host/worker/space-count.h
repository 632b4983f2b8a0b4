/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Counts the space that a copy's writes allocate in a thin target. A write allocates each cluster that it touches. */
#include <stddef.h>
#include <stdint.h>

#define SPACE_COUNT_RECENT 256

/* A zeroed struct is an empty count. */
typedef struct SpaceCount {
        uint64_t bytes;
        uint64_t recent_ends[SPACE_COUNT_RECENT]; /* where the clusters end that were counted last */
} SpaceCount;

/*
 * Adds the clusters of a write, except those that a recent write has touched. The count is never too low. It is exact
 * if the writes come in roughly ascending order, as those of a copy's threads do.
 */
static inline void space_count_add(SpaceCount *s, uint64_t cluster, uint64_t offset, size_t n)
{
        for (uint64_t i = offset / cluster; i * cluster < offset + n; i++) {
                uint64_t *end = &s->recent_ends[i % SPACE_COUNT_RECENT];

                if (*end != (i + 1) * cluster)
                        s->bytes += cluster;
                *end = (i + 1) * cluster;
        }
}
