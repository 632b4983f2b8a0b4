/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/top/guest-counts.h"

#include "base/clock.h"

#define SHORTEST_USEC USEC_PER_SEC /* a shorter interval would give erratic rates */
#define PATIENCE_USEC (8 * USEC_PER_SEC)

static IoCount parse_count(json_object *count)
{
        return (IoCount) { json_get_uint(count, "requests", 0), json_get_uint(count, "bytes", 0),
                           json_get_uint(count, "msec", 0) };
}

void guest_counts_advance(GuestCounts *counts, json_object *reading, uint64_t usec)
{
        const IoCounters now = { { [IO_READ] = parse_count(json_get(reading, "read")),
                                   [IO_WRITE] = parse_count(json_get(reading, "write")) } };

        if (counts->last_usec > 0) {
                if (usec - counts->last_usec < SHORTEST_USEC)
                        return;
                counts->usec = usec - counts->last_usec;
                if (!io_counters_subtract(&counts->last, &now, &counts->done)) /* the guest was restarted */
                        counts->done = (IoCounters) { 0 };
        }
        counts->last = now;
        counts->last_usec = usec;
}

enum guest_counts_state guest_counts_get_state(const GuestCounts *counts, uint64_t usec)
{
        if (counts->usec > 0 && usec - counts->last_usec < PATIENCE_USEC)
                return GUEST_COUNTS_CURRENT;
        return usec - counts->wanted_usec < PATIENCE_USEC ? GUEST_COUNTS_AWAITED : GUEST_COUNTS_MISSING;
}
