/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * On average, the guest's writes may take 1.75 times as long as they did before the move. One window has too few of
 * them to judge by, so what they stay below that is a credit for the next ones. The mirror slows down if they are slow
 * and the credit is used up, speeds up if they are fast and there is no debt, and otherwise keeps its speed.
 *
 * Beside a busy guest it begins slowly, and doubles its speed until the guest notices, as TCP does. It always stays
 * well above the rate at which the guest dirties the disks, so that it ends.
 */
#include "core/move/pace.h"

#include <sys/param.h>

#include "base/clock.h"

#define WINDOW_USEC (500 * USEC_PER_MSEC)
#define CREDIT_WINDOWS 4     /* a good or a bad spell is forgotten after that */
#define HARMLESS_NS 1000000u /* on fast storage, any copy would double the latency */

static uint64_t growth(uint64_t now, uint64_t before)
{
        return now > before ? now - before : 0;
}

static uint64_t per_second(uint64_t now, uint64_t before, uint64_t usec)
{
        return growth(now, before) / (usec / USEC_PER_MSEC) * 1000;
}

/* Books the guest's writes since the last window. Returns their mean time; 0 if there were none. */
static uint64_t book_writes(Pace *p, const MirrorProgress *now)
{
        /* The counters of a disk that is unplugged go with it. */
        uint64_t writes = growth(now->n_writes, p->last.n_writes), ns = growth(now->write_ns, p->last.write_ns);
        int64_t allowed = (int64_t) (writes * p->tolerated_ns), most = CREDIT_WINDOWS * allowed;

        p->credit_ns = MAX(-most, MIN(most, p->credit_ns + allowed - (int64_t) ns));
        return writes > 0 ? ns / writes : 0;
}

static void adapt(Pace *p, const MirrorProgress *now, uint64_t usec)
{
        /* Each disk gets an equal share of the speed, but a single one may have all that is left to copy. */
        uint64_t copied = per_second(now->done, p->last.done, usec), needed = copied * p->n_disks;
        uint64_t least = MAX(PACE_MIN, 2 * per_second(now->total, p->last.total, usec) * p->n_disks);
        uint64_t write_ns = book_writes(p, now);
        bool is_slow = write_ns > p->tolerated_ns;

        if (is_slow && p->credit_ns < 0) {
                uint64_t speed = p->speed > 0 ? MIN(p->speed, needed) : copied;

                p->speed = MAX(PACE_MIN, write_ns > 2 * p->tolerated_ns ? speed / 2 : speed - speed / 4);
        } else if (!is_slow && p->credit_ns >= 0) {
                if (p->speed > 4 * needed || (p->is_probing && write_ns == 0))
                        p->speed = 0;
                p->speed += p->is_probing ? p->speed : p->speed / 5;
        }
        if (p->speed > 0)
                p->speed = MAX(p->speed, least);
        p->is_probing &= !is_slow;
}

void pace_update(Pace *p, const MirrorProgress *now, uint64_t usec)
{
        assert(p->n_disks > 0);
        if (now->n_writes == 0 || now->total == 0)
                return;
        if (p->tolerated_ns == 0) {
                p->tolerated_ns = MAX(HARMLESS_NS, now->write_ns / now->n_writes * 7 / 4);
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
