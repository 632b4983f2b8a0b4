/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * In a cluster of two nodes with a quorum device, lets one node write while the other node's daemon is down. pair.h has
 * the rules. Each daemon promises that after leaving the group it will wait for its partner. An empty file in the state
 * directory records that promise.
 */
#include "clusterfs/engine/engine-parts.h"

#include <limits.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"

static const char *promise_path(const Engine *e, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX, "%s/wait-for-partner", e->state_dir);
        return ret;
}

static bool is_alone_with_device(const Engine *e)
{
        const ClusterInfo *info = corosync_info(e->corosync);

        return e->peers.n == 1 && info->has_quorum_device && info->nodes.n == 2;
}

/*
 * Resets this daemon's role while it is outside the group. The role depends on the file that records its promise to
 * wait for the partner. If that file can't be checked, the promise is assumed to exist.
 */
void engine_pair_reset(Engine *e)
{
        char path[PATH_MAX];

        e->pair_role = fs_exists(promise_path(e, path)) == 0 ? PAIR_NONE : PAIR_WAITING;
}

/* Uses a clock that goes on while the machine is suspended. */
static bool has_stood_still(Engine *e)
{
        return pair_clock_tick(&e->pair_clock, clock_usec(CLOCK_BOOTTIME));
}

int engine_pair_on_tick(sd_event_source *source, uint64_t usec, void *engine)
{
        (void) usec;
        (void) has_stood_still(engine);
        (void) sd_event_source_set_time_relative(source, PAIR_TICK_USEC);
        return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

void engine_pair_on_members(Engine *e)
{
        if (e->peers.n == 0) {
                engine_pair_reset(e);
                return;
        }
        e->pair_role = pair_next_role(e->pair_role, e->peers.n, !corosync_quorum_is_current(e->corosync));
        if (e->pair_role == PAIR_SPLIT && has_stood_still(e))
                e->pair_role = pair_role_when_behind(e->pair_role);
        /* In a larger cluster, the daemon that has left may continue with a third one. */
        if (e->pair_role == PAIR_SURVIVOR && cluster_count_voters(corosync_info(e->corosync)) > 2)
                e->pair_role = PAIR_NONE;
}

/* Makes the loser of a split wait for its partner, because the device's vote may change sides later. */
void engine_pair_on_quorum(Engine *e)
{
        if (is_alone_with_device(e) && corosync_quorum_is_current(e->corosync) &&
            !corosync_info(e->corosync)->is_ring_quorate)
                e->pair_role = pair_role_when_behind(e->pair_role);
}

/* Logs why this node stays read-only although Corosync has quorum. */
void engine_pair_report_wait(const Engine *e)
{
        char path[PATH_MAX];

        log_warning("the other node may have a newer tree: read-only until its clusterfs is back. If that node "
                    "is lost, switch it off, remove %s and restart clusterfs",
                    promise_path(e, path));
}

/*
 * Records on disk that this daemon will wait for its partner if it leaves the group. This happens before exactly two
 * daemons begin to replicate (begin a term). Returns whether the partner may rely on that promise.
 *
 * The promise is also made in a larger cluster, and without a quorum device, because nodes may be removed and a device
 * added while both daemons run.
 */
bool engine_pair_promise(Engine *e)
{
        char path[PATH_MAX];
        int r;

        if (e->peers.n != 2)
                return false;
        if (fs_exists(promise_path(e, path)) > 0)
                r = fs_fsync_dir_of(path);
        else
                r = fs_write_atomic(path, "", 0, 0600);
        if (r < 0)
                log_warning("can't write %s: %s; the other node will be read-only if this daemon stops", path,
                            fs_strerror(r));
        return r >= 0;
}

/*
 * Updates this daemon's PairRole once the group has re-formed and this daemon has the current file tree. If the new
 * group lacks the partner, this node's promise to wait for the partner is cancelled.
 */
void engine_pair_on_active(Engine *e)
{
        char path[PATH_MAX];

        if (e->pair_role != PAIR_SURVIVOR)
                e->pair_role = PAIR_NONE;
        if (e->peers.n != 2) {
                /* if the file remains, the only harm is that the daemon waits for its partner at the next start */
                (void) fs_unlink(promise_path(e, path));
                return;
        }
        VEC_EACH (peer, &e->peers)
                if (peer->member.nodeid != engine_nodeid(e) && peer->is_admitted && peer->state.promises_to_wait)
                        e->pair_role = PAIR_TOGETHER;
}

/*
 * Returns whether this daemon has quorum. `is_quorate` is the result of the ordinary rule, which is overridden only if
 * this is the sole running daemon of two nodes with a quorum device.
 */
bool engine_pair_is_quorate(const Engine *e, bool is_quorate)
{
        if (!is_alone_with_device(e))
                return is_quorate;
        return pair_may_write_alone(e->pair_role, corosync_info(e->corosync)->is_ring_quorate, is_quorate);
}
