/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the rules of storaged-guard. The guard trusts a request from storaged only if the quorum checks have
 * succeeded without a gap since storaged read the HA records. The reason is that storaged may stall between reading and
 * acting. In that time, the node may drop out of the cluster, lose its guests to other nodes, and return.
 */
#include "modules/ha-state/rules/guard.h"

#include "base/message.h"

static bool has_quorum_check(const HaGuard *g, uint64_t now_usec)
{
        return g->quorum_check_usec > 0 && now_usec <= g->quorum_check_usec + HA_QUORUM_CHECK_AGE_MAX_USEC;
}

static bool is_steady_since(const HaGuard *g, uint64_t asked_usec, uint64_t now_usec)
{
        return !g->is_condemned && has_quorum_check(g, now_usec) && g->steady_usec <= asked_usec;
}

void ha_guard_note_quorum_check(HaGuard *g, uint64_t sent_usec)
{
        if (sent_usec <= g->quorum_check_usec)
                return;
        if (!has_quorum_check(g, sent_usec))
                g->steady_usec = sent_usec;
        g->quorum_check_usec = sent_usec;
}

HaGuardVerdict ha_guard_judge(HaGuard *g, const HaGuardFacts *f)
{
        if (g->is_condemned)
                return (HaGuardVerdict) { .must_kill = true };
        if (g->timeout_s == 0)
                return (HaGuardVerdict) { .may_feed = true };
        if (f->now_usec + HA_PAUSE_LEAD_S * USEC_PER_SEC >= g->quorum_check_usec + g->timeout_s * USEC_PER_SEC)
                g->is_paused = true;
        return (HaGuardVerdict) {
                .must_pause = g->is_paused && !f->are_guests_paused,
                .may_feed =
                        has_quorum_check(g, f->now_usec) || (g->is_paused && f->are_guests_paused && f->can_be_fenced),
        };
}

bool ha_guard_consents(const HaGuard *g, uint64_t asked_usec, uint64_t now_usec)
{
        return !g->is_paused && is_steady_since(g, asked_usec, now_usec);
}

bool ha_guard_resume(HaGuard *g, uint64_t asked_usec, uint64_t now_usec)
{
        if (!is_steady_since(g, asked_usec, now_usec))
                return false;
        g->is_paused = false;
        return true;
}

bool ha_guard_ends_hold(const HaGuard *g, uint64_t held_usec, bool has_note_returned, uint64_t now_usec)
{
        return g->timeout_s == 0 ||
               (has_quorum_check(g, now_usec) &&
                (has_note_returned || g->quorum_check_usec > held_usec + HA_QUORUM_CHECK_AGE_MAX_USEC));
}

static unsigned round_up_s(uint64_t usec)
{
        return (unsigned) ((usec + USEC_PER_SEC - 1) / USEC_PER_SEC);
}

unsigned ha_guard_get_least_timeout(uint64_t stall_usec)
{
        return round_up_s(stall_usec) + HA_PAUSE_LEAD_S + 1;
}

int ha_guard_check_timeout(unsigned timeout_s, uint64_t stall_usec, struct storaged_error *err)
{
        unsigned least_s = ha_guard_get_least_timeout(stall_usec);

        if (timeout_s >= least_s)
                return 0;
        return error_set(
                err, -ERANGE,
                MSG(WATCHDOG_TIMEOUT_BUT_COROSYNC,
                    "watchdog-timeout is %u s, but Corosync may take %u s to drop a node: set it to %u or more"),
                timeout_s, round_up_s(stall_usec), least_s);
}
