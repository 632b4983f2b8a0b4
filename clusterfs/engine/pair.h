/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides when a daemon may write alone in a cluster of two nodes with a quorum device. The functions do no I/O.
 *
 * The quorum device stores no file tree, so it can't tell which node is up to date. Instead, each daemon promises the
 * other: "if I leave the group, I will not resume work (begin a term) until we have met again". The daemon that stays
 * then knows that its tree is current, and needs no second daemon.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef enum PairRole {
        PAIR_NONE,     /* neither daemon is bound by a promise to wait for the other */
        PAIR_TOGETHER, /* this node has the current tree, and the partner has promised to wait */
        PAIR_SURVIVOR, /* the partner's daemon has left the group, and has promised to wait for this one */
        PAIR_SPLIT,    /* the partner's node has left Corosync's ring, and the quorum device is to decide */
        PAIR_WAITING,  /* this daemon has left the group or lost a split, so its tree may be outdated */
} PairRole;

/*
 * Returns this daemon's next role after the group's membership has changed. The new membership must include this
 * daemon.
 */
PairRole pair_next_role(PairRole role, size_t n_members, bool has_ring_changed);
/*
 * Notices when the daemon stands still, as on a node that hangs. Corosync may drop such a node without telling it, and
 * the quorum device votes for it again if its partner has failed meanwhile.
 */
typedef struct PairClock {
        uint64_t seen_usec;      /* when the daemon has last run; 0 at first */
        uint64_t doubt_end_usec; /* until when a split may be the result of a standstill */
} PairClock;

#define PAIR_TICK_USEC UINT64_C(500000)
/* Call this every PAIR_TICK_USEC. Returns whether the daemon has recently stood still. */
bool pair_clock_tick(PairClock *clock, uint64_t now_usec);
/* Returns this daemon's next role after it has found that the partner may have a newer tree. */
PairRole pair_role_when_behind(PairRole role);
/*
 * Returns whether the only daemon in the group may write. `is_quorate` says whether it would have quorum without the
 * special rules for two nodes.
 */
bool pair_may_write_alone(PairRole role, bool is_ring_quorate, bool is_quorate);
