/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node publishes "resets-after" while it feeds the watchdog only as part of a majority. It withdraws that promise
 * before it disarms the watchdog, and leaves the watchdog running if it can't.
 */
#include "modules/fencing/watchdog-proof.h"

#include "base/clock.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "modules/ha-state/store.h"

/* A node feeds its watchdog for a few seconds after its last message has come back through Corosync. */
#define MARGIN_S 10u

void watchdog_add_evidence(Job *j, const ProofQuestion *q, Evidence *e)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Membership *members = job_get_core(j)->members;
        AUTO_JSON *record = NULL;
        uint64_t timeout_s;
        const Member *m;

        if (ha_is_used(job_get_core(j)) || job_record_read(j, &fence_node_record_kind, q->node, &record, &ignored) < 0)
                return;
        timeout_s = json_get_bool(record, "watchdog", false) ? json_get_uint(record, "resets-after", 0) : 0;
        m = membership_find(members, q->node);
        if (timeout_s == 0 || membership_get_split_option(members))
                return;
        if (!m || m->gone_usec == 0)
                return;
        /* The time counts only as far as a round trip through the majority has confirmed it. */
        if (membership_get_quorum_check_usec(members) >= m->gone_usec + (timeout_s + MARGIN_S) * USEC_PER_SEC)
                e->was_reset = true;
}
