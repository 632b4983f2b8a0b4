/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides when one of two daemons beside a quorum device may write alone. Pure functions.
 *
 * The device stores no tree, so it can't tell which node is up to date. Instead, each daemon promises the other: "if I
 * leave the group, I begin no term until we have met again". The daemon that stays then needs no second daemon.
 */
#include <stdbool.h>
#include <stddef.h>

typedef enum PairRole {
        PAIR_NONE,     /* neither daemon is bound by a promise to wait for the other */
        PAIR_TOGETHER, /* this node has the current tree, and the partner has promised to wait */
        PAIR_SURVIVOR, /* the partner's daemon has left the group, and has promised to wait for this one */
        PAIR_WAITING,  /* this daemon left the group after promising to wait, so its tree may be outdated */
} PairRole;

/* Returns the role in a new configuration that includes this daemon. */
PairRole pair_next_role(PairRole role, size_t n_members, bool has_ring_changed);
/* Returns whether the only daemon in the group may write. `is_quorate` is the result of the ordinary rule. */
bool pair_may_write_alone(PairRole role, bool is_ring_quorate, bool is_quorate);
