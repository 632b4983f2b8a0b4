/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sizes QEMU's caches of L2 tables. A layer gets a cache for all its tables, or keeps the default. Sizes in between are
 * avoided, because QEMU then splits the cache into small entries, and searches all of them on every miss.
 */
#include "wire/image/l2-cache.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>

#include "wire/image/layout.h"

uint64_t l2_cache_get_size(uint64_t image_bytes, uint64_t cluster)
{
        return layout_get_tables_size(MAX(cluster, LAYOUT_CLUSTER_MIN), image_bytes);
}

uint64_t l2_cache_get_extra(uint64_t image_bytes, uint64_t cluster)
{
        return MAX(l2_cache_get_size(image_bytes, cluster), L2_CACHE_DEFAULT) - L2_CACHE_DEFAULT;
}

uint64_t l2_cache_get_budget(uint64_t node_memory, uint64_t guest_memory, uint64_t limit)
{
        uint64_t headroom = limit - MIN(limit, guest_memory);
        uint64_t usable = MIN(node_memory, headroom);

        return MIN(usable / 4, L2_CACHE_GUEST_MAX);
}

void l2_cache_grant(L2CacheRequest *requests, size_t n, uint64_t budget)
{
        unsigned deepest = 0;

        for (size_t i = 0; i < n; i++)
                deepest = MAX(deepest, requests[i].depth);
        for (unsigned depth = 0; depth <= deepest; depth++)
                for (size_t i = 0; i < n; i++) {
                        uint64_t extra = l2_cache_get_extra(requests[i].image_bytes, requests[i].cluster);

                        if (requests[i].depth != depth)
                                continue;
                        requests[i].is_granted = extra <= budget;
                        if (requests[i].is_granted)
                                budget -= extra;
                }
}

void l2_cache_name_file(const char *path, char ret[static L2_CACHE_NAME_SIZE])
{
        (void) snprintf(ret, L2_CACHE_NAME_SIZE, "%c%016" PRIx64, L2_CACHE_FILE_PREFIX,
                        (uint64_t) XXH3_64bits(path, strlen(path)));
}
