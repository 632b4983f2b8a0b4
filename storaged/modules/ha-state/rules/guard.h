/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The rules of the guard, which holds a node's watchdog and pauses its HA guests when it loses the cluster. Pure.
 *
 * With a timeout of W, the guests are paused W - 3 s after the last pulse, or the node is reset 1.5 s after W at the
 * latest. The other nodes rely on that from W + 2 s on. A guard that is restarted must continue with the same HaGuard,
 * and with the open watchdog: opening it would feed it.
 */
#include "modules/ha-state/rules/cluster.h"

#define HA_PAUSE_LEAD_S 3u /* before the watchdog's timeout */
#define HA_WATCHDOG_DEFAULT_S 15u

typedef struct HaGuard {
        unsigned timeout_s;         /* as the driver has set it; 0: disarmed */
        uint64_t quorum_check_usec; /* 0: there was none yet */
        uint64_t steady_usec;       /* since when the pulses have come without a gap */
        bool is_paused;             /* only ha_guard_resume() ends that */
        bool is_condemned;          /* storaged has found the node marked down, or fenced */
} HaGuard;

/* After a boot, nothing starts until storaged has joined. */
#define HA_GUARD_INIT             \
        (HaGuard)                 \
        {                         \
                .is_paused = true \
        }

typedef struct HaGuardFacts {
        uint64_t now_usec;
        bool are_guests_paused; /* all HA guests, or there are none. A start in progress counts as a running guest */
        bool can_be_fenced;     /* on every storage where the node holds a volume, by the list in its record */
} HaGuardFacts;

typedef struct HaGuardVerdict {
        bool must_pause, must_kill; /* all HA guests */
        bool may_feed;
} HaGuardVerdict;

/* A message that was sent at `sent_usec` has come back, and so has the next; then Corosync has reported quorum. */
void ha_guard_note_quorum_check(HaGuard *g, uint64_t sent_usec);
/* What to do now. Call it with each pulse, and at that rate without one. */
HaGuardVerdict ha_guard_judge(HaGuard *g, const HaGuardFacts *f);
/* Whether a guest may start or resume, if the records that allow it were read after `asked_usec`. */
bool ha_guard_consents(const HaGuard *g, uint64_t asked_usec, uint64_t now_usec);
/* Ends the pause, if storaged has joined (agent.h) after `asked_usec`. True: thaw the guests. False: join again. */
bool ha_guard_resume(HaGuard *g, uint64_t asked_usec, uint64_t now_usec);
/*
 * Whether a guest may go on that was frozen at `held_usec` until the other nodes have a note. A minority hears its own
 * notes, too. Later pulses also count, so that a lost note can't stop a guest in a healthy cluster.
 */
bool ha_guard_ends_hold(const HaGuard *g, uint64_t held_usec, bool has_note_returned, uint64_t now_usec);
/* The shortest timeout that ha_guard_check_timeout() accepts. */
unsigned ha_guard_get_least_timeout(uint64_t stall_usec);
/* -ERANGE if the timeout is so short that the survivors would pause while Corosync drops a node, in `stall_usec`. */
int ha_guard_check_timeout(unsigned timeout_s, uint64_t stall_usec, struct storaged_error *err);
