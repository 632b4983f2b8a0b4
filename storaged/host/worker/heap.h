/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides how much freed memory a worker's allocator keeps. */
#include <malloc.h>

/* Returns large blocks to the kernel at once. By default, the megabytes of a single long list would stay forever. */
static inline void heap_keep_little(void)
{
        (void) mallopt(M_MMAP_THRESHOLD, 256 << 10);
        (void) mallopt(M_TRIM_THRESHOLD, 512 << 10);
        (void) malloc_trim(0);
}

/*
 * Keeps large blocks for reuse. A library such as librbd allocates a buffer for each read, and fresh pages for it would
 * cost more than the read does.
 */
static inline void heap_keep_buffers(void)
{
        (void) mallopt(M_MMAP_THRESHOLD, 8 << 20);
        (void) mallopt(M_TRIM_THRESHOLD, 32 << 20);
}
