/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * If the guest's writes took much longer than they did before the move, the mirror slows down; otherwise it speeds up.
 * Beside a busy guest it begins slowly, and doubles its speed until the guest notices, as TCP does. It always stays
 * well above the rate at which the guest dirties the disk, so that it ends.
 */
#include "core/move/pace.h"

#include <sys/param.h>

#include "base/clock.h"

#define WINDOW_USEC (500 * USEC_PER_MSEC)
#define HARMLESS_NS 1000000u /* on fast storage, any copy would double the latency */

static uint64_t per_second(uint64_t now, uint64_t before, uint64_t usec)
{
        return now > before ? (now - before) / (usec / USEC_PER_MSEC) * 1000 : 0;
}

static void adapt(Pace *p, const MirrorProgress *now, uint64_t usec)
{
        uint64_t writes = now->n_writes - p->last.n_writes, copied = per_second(now->done, p->last.done, usec);
        uint64_t least = MAX(PACE_MIN, 2 * per_second(now->total, p->last.total, usec));

        if (writes > 0 && (now->write_ns - p->last.write_ns) / writes > p->tolerated_ns) {
                p->speed = MAX(least, copied / 2);
                p->is_probing = false;
        } else if (p->speed > 4 * copied || (p->is_probing && writes == 0)) {
                p->speed = 0;
        } else {
                p->speed += p->is_probing ? p->speed : p->speed / 5;
        }
}

void pace_update(Pace *p, const MirrorProgress *now, uint64_t usec)
{
        if (now->n_writes == 0 || now->total == 0)
                return;
        if (p->tolerated_ns == 0) {
                p->tolerated_ns = MAX(HARMLESS_NS, now->write_ns / now->n_writes * 3 / 2);
                p->is_probing = !now->is_idle;
                p->speed = p->is_probing ? PACE_MIN : 0;
        } else if (usec - p->last_usec >= WINDOW_USEC) {
                adapt(p, now, usec - p->last_usec);
        } else {
                return;
        }
        p->last = *now;
        p->last_usec = usec;
}
