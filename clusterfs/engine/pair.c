/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a daemon may write alone in a cluster of two nodes with a quorum device. pair.h explains the rules.
 */
#include "clusterfs/engine/pair.h"

PairRole pair_next_role(PairRole role, size_t n_members, bool has_ring_changed)
{
        if (role == PAIR_SURVIVOR && n_members > 1)
                return PAIR_TOGETHER;
        if (role != PAIR_TOGETHER || n_members > 1)
                return role;
        /*
         * If Corosync's ring has changed, don't assume that the partner waits. After a network split the partner's
         * daemon still runs, and continues if the quorum device votes for its side.
         */
        return has_ring_changed ? PAIR_SPLIT : PAIR_SURVIVOR;
}

/* Corosync needs longer than this to drop a node, even with its shortest usual timeout of 1 s. */
#define STANDSTILL_USEC UINT64_C(2500000)
/* If the ring has not changed this long after a standstill, the partner has not dropped this node. */
#define DOUBT_USEC UINT64_C(120000000)

bool pair_clock_tick(PairClock *clock, uint64_t now_usec)
{
        if (clock->seen_usec > 0 && now_usec - clock->seen_usec > STANDSTILL_USEC)
                clock->doubt_end_usec = now_usec + DOUBT_USEC;
        clock->seen_usec = now_usec;
        return now_usec < clock->doubt_end_usec;
}

PairRole pair_role_when_behind(PairRole role)
{
        return role == PAIR_TOGETHER || role == PAIR_SPLIT ? PAIR_WAITING : role;
}

bool pair_may_write_alone(PairRole role, bool is_ring_quorate, bool is_quorate)
{
        if (role == PAIR_WAITING)
                return false;
        return role == PAIR_SURVIVOR ? is_ring_quorate : is_quorate;
}
