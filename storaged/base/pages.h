/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Returning memory to the kernel while its addresses stay in use. */
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* Returns the whole pages within `buf` to the kernel. The pages then read as zeros. */
static inline void pages_release(char *buf, size_t size)
{
        size_t page = (size_t) getpagesize(), before = -(uintptr_t) buf % page;

        if (size >= before + page)
                (void) madvise(buf + before, (size - before) / page * page, MADV_DONTNEED);
}
