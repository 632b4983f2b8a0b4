/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/snapshot/merge-pace.h"

#include <sys/param.h>

#include "base/clock.h"

#define DOUBLINGS_MAX 6
#define CREDIT_MIN (4 << 20) /* enough for several of QEMU's requests, between which a slow job sleeps */

uint64_t merge_pace_next(MergePace *p, uint64_t rate, uint64_t bytes, uint64_t usec)
{
        const int64_t full = (int64_t) MAX(rate, CREDIT_MIN);
        const uint64_t allowed = rate / 1000 * (MIN(usec, 60 * USEC_PER_SEC) / USEC_PER_MSEC);

        p->credit = rate > 0 ? MIN(full, p->credit + (int64_t) allowed - (int64_t) bytes) : 0;
        if (p->credit <= 0)
                p->doublings = 0;
        else if (p->credit == full && bytes < allowed / 2)
                p->doublings = MIN(p->doublings + 1, DOUBLINGS_MAX);
        return rate << p->doublings;
}
