/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/share.h"

#include <sys/param.h>

#include "wire/image/layout.h"

#define QEMU_L2_CACHE (UINT64_C(32) << 20)

uint64_t share_for_guest(uint64_t wanted, uint64_t free_bytes, uint64_t least)
{
        return MIN(MIN(wanted, free_bytes), MAX(free_bytes / 4, least));
}

uint64_t share_for_lead(uint64_t wanted, uint64_t spare, unsigned n_busy, uint64_t least)
{
        const uint64_t share = spare / 4 / MAX(n_busy, 1);

        return share < least ? 0 : MIN(wanted, share);
}

uint64_t share_for_loan(uint64_t spare, uint64_t step, uint64_t extent)
{
        return MAX(spare / 2, MIN(spare, step)) / extent * extent;
}

uint64_t share_for_task(uint64_t size, uint64_t wanted, uint64_t spare)
{
        return MAX(size, MIN(wanted, size + spare / 4));
}

uint64_t share_for_tables(uint64_t cluster, uint64_t bytes, uint64_t step)
{
        uint64_t tables = layout_get_tables_size(cluster, bytes);

        return tables > QEMU_L2_CACHE && tables <= step / 2 ? tables : 0;
}
