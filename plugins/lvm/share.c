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

/*
 * Returns the size to which an LV is extended temporarily. The LV gets its full `limit` only if that leaves an eighth
 * of the group's `spare` bytes, because the job's other disks and the guests need space, too.
 *
 * Otherwise the LV's share is half of the available space, which includes its own unused space. The LV is extended only
 * when its unused space has fallen below half of that share.
 */
uint64_t share_for_temp_extension(uint64_t size, uint64_t end, uint64_t limit, uint64_t spare)
{
        uint64_t room = size - MIN(size, end), share = (room + spare) / 2;

        if (limit - size <= spare - spare / 8)
                return limit;
        return room < share / 2 ? size - room + share : size;
}

uint64_t share_ahead(uint64_t size, uint64_t end, uint64_t ahead)
{
        return size < end + ahead / 2 ? end + ahead : size;
}

uint64_t share_for_tables(uint64_t cluster, uint64_t bytes, uint64_t step)
{
        uint64_t tables = layout_get_tables_size(cluster, bytes);

        return tables > QEMU_L2_CACHE && tables <= step / 2 ? tables : 0;
}
