/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rules that decide when to fence. Each rule requires positive evidence: if a fact is unknown, no action is taken.
 */
#include "modules/fencing/rules.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <storaged/types.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/str.h"
#include "core/nodes/fenced.h"
#include "modules/ha-state/rules/guard.h"

#define RECENT_USEC (3 * USEC_PER_SEC)
#define STALL_MARGIN_S 2
#define WATCHDOG_S 60u
#define DELAY_S 20u
#define HA_WATCHDOG_S 15u
#define RECHECK_S 30u
#define RECHECK_MIN_S 2u
#define END_NOTICE_S (7 * 86400u)
/*
 * With HA, fencing starts this many seconds before the lost node's watchdog expires, since the HA manager has to wait
 * until then anyway.
 */
#define HA_FENCE_LEAD_S 2u

/*
 * Returns the shortest watchdog timeout that can't reset a healthy node. It must allow for the time in which the
 * surviving nodes stall while Corosync drops a failed node. With HA, it must also allow for storaged-guard, which acts
 * before the watchdog does.
 */
static unsigned get_least_timeout(bool has_ha, uint64_t stall_usec)
{
        return (unsigned) ((stall_usec + USEC_PER_SEC - 1) / USEC_PER_SEC) +
               (has_ha ? HA_PAUSE_LEAD_S + 1 : STALL_MARGIN_S);
}

void fencing_fill_defaults(bool has_ha, uint64_t stall_usec, unsigned *watchdog_s, unsigned *delay_s)
{
        unsigned least_s = get_least_timeout(has_ha, stall_usec);

        if (*watchdog_s == 0 && has_ha)
                *watchdog_s = least_s > HA_WATCHDOG_S ? least_s : HA_WATCHDOG_S;
        else if (*watchdog_s == 0)
                *watchdog_s = WATCHDOG_S;
        if (*delay_s == 0)
                *delay_s = has_ha ? *watchdog_s - HA_FENCE_LEAD_S : DELAY_S;
}

bool fencing_may_be_automatic(const AutomaticFacts *f, char *ret_why, size_t size)
{
        unsigned least_s = get_least_timeout(f->has_ha, f->stall_usec);

        if (f->split_option)
                (void) snprintf(ret_why, size,
                                MSG(CLUSTER_CFG_FENCING,
                                    "cluster.cfg: fencing can't be automatic, because with %s in corosync.conf both "
                                    "sides of a split can have quorum: use a third node or a quorum device instead"),
                                f->split_option);
        else if (f->watchdog_s > f->gone_after_s)
                (void) snprintf(
                        ret_why, size,
                        MSG(CLUSTER_CFG_INVALID_WATCHDOG_MOST,
                            "cluster.cfg: invalid watchdog-timeout '%u': use at most the %u seconds of storaged's "
                            "--gone-after, or a lost node's volumes could be taken over before its reset"),
                        f->watchdog_s, f->gone_after_s);
        else if (f->watchdog_s < least_s)
                (void) snprintf(ret_why, size,
                                MSG(CLUSTER_CFG_INVALID_WATCHDOG,
                                    "cluster.cfg: invalid watchdog-timeout '%u': use at least %u seconds, or all nodes "
                                    "could be reset while Corosync waits for one that has failed"),
                                f->watchdog_s, least_s);
        else
                return true;
        return false;
}

uint64_t fencing_get_probe_interval_usec(unsigned timeout_s)
{
        return timeout_s * USEC_PER_SEC / 6;
}

const char *fencing_judge_watchdog(const WatchdogFacts *f)
{
        if (f->is_fenced)
                return MSG(IS_FENCED, "is fenced");
        if (!f->is_majority)
                return MSG(NOT_PART_MAJORITY, "is not part of a majority");
        if (f->quorum_check_age_usec > RECENT_USEC)
                return MSG(GETS_NO_MESSAGES_THROUGH_COROSYNC, "gets no messages through Corosync");
        /*
         * Stop feeding the watchdog if the cluster file system does not answer: the node would not learn that it is
         * fenced.
         */
        if (f->files_age_usec > fencing_get_probe_interval_usec(f->timeout_s) + RECENT_USEC)
                return MSG(NO_WORKING_CLUSTER_FS, "has no working cluster file system");
        return NULL;
}

bool fencing_explains_reservation(json_object *fenced, const char *vg)
{
        json_object_object_foreach (fenced, node, entry) {
                if (!*node)
                        continue;
                json_object_object_foreach (json_get(entry, "storages"), id, row)
                        if (*id && json_get(row, "params") && str_eq(json_get_string(row, "place"), vg))
                                return true;
        }
        return false;
}

enum awaited_verdict fencing_judge_awaited(const AwaitedFacts *f)
{
        if (f->is_online)
                return AWAITED_WAIT;
        if (!f->is_member && f->has_left_cleanly)
                return AWAITED_TELL;
        if (!str_eq(f->state, "fenced") && !str_eq(f->state, "incomplete"))
                return AWAITED_WAIT;
        if (f->n_groups > 0)
                return AWAITED_BY_GROUPS;
        return str_eq(f->state, "fenced") ? AWAITED_IF_UNUSED : AWAITED_WAIT;
}

/*
 * Ranks a member for the duty of retrying a failed fence; higher is better. A member with an armed watchdog ranks
 * highest, because its storaged is known to run. Next is the member that made the fence, which most likely has the hook
 * scripts.
 */
static int rank_keeper(const KeeperFacts *m)
{
        if (!m->is_online || m->is_fenced || m->is_silent)
                return 0;
        if (m->has_watchdog)
                return m->is_author ? 4 : 3;
        return m->is_author ? 2 : 1;
}

size_t fencing_pick_keeper(const KeeperFacts *members, size_t n)
{
        size_t best = n;
        int best_rank = 0;

        for (size_t i = 0; i < n; i++) {
                int rank = rank_keeper(&members[i]);

                if (rank > best_rank) {
                        best = i;
                        best_rank = rank;
                }
        }
        return best;
}

/*
 * Returns whether a failed fence is retried automatically. With manual fencing, the fence of an online member is not,
 * because that member would lose its guests at a time that nobody has chosen.
 */
bool fencing_wants_retry(const RetryFacts *f)
{
        if (f->is_online && !f->is_automatic)
                return false;
        return str_eq(f->state, "fencing") || (str_eq(f->state, "incomplete") && f->has_failed_storage);
}

/*
 * Returns whether a storage is expected to refuse writes: it is mounted read-only, or it is not meant for guests'
 * disks. On a storage for disks, a read-only export may instead mean that this node is fenced.
 */
bool fencing_may_be_read_only(uint32_t contents, const char *options)
{
        for (const char *at = options; at && *at; at += strcspn(at, ","), at += strspn(at, ","))
                if (str_eq(at, "ro") || str_skip(at, "ro,"))
                        return true;
        return !(contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR));
}

size_t fencing_find_rescue_obstacle(const RescueFacts *members, size_t n)
{
        size_t found = n;

        for (size_t i = 0; i < n; i++) {
                if (!members[i].is_fenced && members[i].is_online)
                        return i;
                if (!members[i].is_fenced && !members[i].is_named && found == n)
                        found = i;
        }
        return found;
}

bool fencing_is_in_force(const char *state)
{
        return str_eq(state, "fencing") || str_eq(state, "incomplete") || str_eq(state, "fenced");
}

bool fencing_ends_soon(uint64_t end_s, uint64_t now_s)
{
        return end_s > 0 && end_s <= now_s + END_NOTICE_S;
}

uint64_t fencing_get_recheck_usec(uint64_t end_s, uint64_t now_s)
{
        if (end_s == 0 || end_s > now_s + RECHECK_S)
                return RECHECK_S * USEC_PER_SEC;
        return (end_s > now_s + RECHECK_MIN_S ? end_s - now_s : RECHECK_MIN_S) * USEC_PER_SEC;
}

bool fencing_is_refusal(int code)
{
        return code == -EOPNOTSUPP || code == -ENOTBLK || code == -ENOTTY || code == -EINVAL || code == -EOVERFLOW ||
               code == -EPERM || code == -EACCES || code == -EBUSY || code == -ENOKEY || code == -ENOSPC ||
               code == -EXDEV || code == -EPROTONOSUPPORT;
}
