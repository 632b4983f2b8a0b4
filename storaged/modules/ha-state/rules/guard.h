/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The rules of storaged-guard, which holds a node's watchdog and pauses the node's HA guests when it loses the cluster.
 * These functions do no I/O.
 *
 * Let W be the watchdog's timeout, counted from the last successful quorum check. Either the guests are paused at W - 3
 * s, or the node is reset by W + 1.5 s. From W + 2 s on, the other nodes rely on one of the two having happened.
 *
 * A restarted guard must continue with the same HaGuard. It must also keep the open watchdog descriptor, because
 * opening the device again would restart the timer.
 */
#include "modules/ha-state/rules/cluster.h"

#define HA_PAUSE_LEAD_S 3u /* the guests are paused this long before the watchdog's timeout */
#define HA_WATCHDOG_DEFAULT_S 15u

typedef struct HaGuard {
        unsigned timeout_s;         /* the watchdog's timeout as the driver has set it, or 0 if disarmed */
        uint64_t quorum_check_usec; /* the time of the last successful quorum check, or 0 */
        uint64_t steady_usec;       /* since when the quorum checks have succeeded without a gap */
        bool is_paused;             /* the guests stay paused until ha_guard_resume() */
        bool is_condemned;          /* storaged has found that this node is marked down or fenced */
} HaGuard;

/* The guard's state after a boot, in which no HA guest may start until storaged has joined the node to HA. */
#define HA_GUARD_INIT             \
        (HaGuard)                 \
        {                         \
                .is_paused = true \
        }

typedef struct HaGuardFacts {
        uint64_t now_usec;
        bool are_guests_paused; /* no HA guest is running or starting */
        /* Every storage on which the node holds a volume can fence the node, according to the node's HA record. */
        bool can_be_fenced;
} HaGuardFacts;

typedef struct HaGuardVerdict {
        bool must_pause, must_kill; /* both apply to all HA guests */
        bool may_feed;
} HaGuardVerdict;

/*
 * Records a successful quorum check: a message sent at `sent_usec` and the next message have come back, and then
 * Corosync has reported quorum.
 */
void ha_guard_note_quorum_check(HaGuard *g, uint64_t sent_usec);
/* Decides what the guard does now. Call this at the rate of the quorum checks, even while they fail. */
HaGuardVerdict ha_guard_judge(HaGuard *g, const HaGuardFacts *f);
/* Whether a guest may start or resume, if the records that allow it were read after `asked_usec`. */
bool ha_guard_consents(const HaGuard *g, uint64_t asked_usec, uint64_t now_usec);
/*
 * Ends the pause after storaged has joined (agent.h) at or after `asked_usec`. Returns true if the guests may be
 * thawed, and false if storaged must join again.
 */
bool ha_guard_resume(HaGuard *g, uint64_t asked_usec, uint64_t now_usec);
/*
 * Returns whether to thaw a guest that was frozen at `held_usec`. The guest was frozen so that the other nodes receive
 * a message (a "note") about its disks before it continues.
 *
 * The guest is thawed if the message has come back to this node and a quorum check has succeeded recently. That check
 * is needed because a node in a minority also receives its own messages. Quorum checks that succeed later are also
 * enough by themselves, so that a lost message can't keep a guest frozen in a healthy cluster.
 */
bool ha_guard_ends_hold(const HaGuard *g, uint64_t held_usec, bool has_note_returned, uint64_t now_usec);
/* The shortest timeout that ha_guard_check_timeout() accepts. */
unsigned ha_guard_get_least_timeout(uint64_t stall_usec);
/*
 * Returns -ERANGE if the timeout is so short that healthy nodes would pause during `stall_usec`, the time that Corosync
 * takes to drop a node.
 */
int ha_guard_check_timeout(unsigned timeout_s, uint64_t stall_usec, struct storaged_error *err);
