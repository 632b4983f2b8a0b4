/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends every move, whether it succeeded, failed or was interrupted by a crash: finds out which copy is live, writes the
 * result to the journal, and then updates the leases and move states. Each step can be repeated.
 */
#include "modules/move/parts.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/nodes/nodes.h"
#include "core/storage/managed.h"
#include "host/guest-process.h"
#include "modules/guest-claim/split-cluster.h"
#include "modules/move/old-file.h"
#include "modules/move/outcome.h"
#include "wire/json-literal.h"

/* --- announcing the switch, and switching a stopped guest to the target */

GuestSwitch move_disk_switch_to(const MoveDisk *d, enum move_side side)
{
        bool is_forward = side == SIDE_TO;

        assert(side != SIDE_UNKNOWN);
        return (GuestSwitch) { .from = is_forward ? d->from : d->to,
                               .to = is_forward ? d->to : d->from,
                               .to_path = is_forward ? d->to_path : d->from_path,
                               .format = is_forward ? d->plan.format : d->source.stat.format,
                               .with_snapshots = move_disk_keeps_snapshots(d) };
}

/*
 * Gives the source the move state "switching", and checks that this node still has its lease. The state is set first,
 * because from then on no other node can take the lease over.
 */
static int announce_on_source(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_SWITCHING, err));
        if (!source_needs_lease(&d->source))
                return 0;
        TRY(source_read_holder(j, &d->source, err));
        if (!str_eq(d->source.holder, job_get_core(j)->node))
                return error_set(err, -ESTALE,
                                 MSG(DEACTIVATED_TAKEN_OVER_DURING_MOVE,
                                     "volume '%s' was deactivated or taken over during the move: repeat it"),
                                 d->from);
        return 0;
}

static int announce_in_journal(Job *j, Move *m, struct storaged_error *err)
{
        m->was_announced = true;
        m->state = MOVE_SWITCHING;
        TRY(move_save(j, m, err));
        return move_check_fault(fault_point("move.intended"), err);
}

int move_announce_switch(Job *j, Move *m, struct storaged_error *err)
{
        assert(m->state == MOVE_COPYING);
        move_begin_pass(j, m, PHASE_SWITCH, 0);
        MOVE_EACH_DISK (d, m)
                TRY(announce_on_source(j, m, d, err));
        return announce_in_journal(j, m, err);
}

int move_announce_disk(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        TRY(announce_on_source(j, m, d, err));
        return announce_in_journal(j, m, err);
}

/*
 * Checks that nobody has used the source since the plan was made. A guest manager that does not ask storaged may have
 * started the guest.
 */
static int check_untouched(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(guest_use_deinit) GuestUse use = { 0 };

        TRY(move_stat(j, d->from, &stat, err));
        TRY(move_find_use(j, d->from, &use, err));
        if (use.guest.is_running || !str_eq(use.guest.id, d->source.use.guest.id) || stat.ctime != d->source.stat.ctime)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_USED_WHILE_COPIED,
                                     "volume '%s' was used while it was being copied: repeat the move"),
                                 d->from);
        return 0;
}

static int switch_stopped(Job *j, Move *m, bool is_locked, struct storaged_error *err)
{
        MoveDisk *d = m->disks[0];
        const GuestUse *use = &d->source.use;
        GuestSwitch pair = move_disk_switch_to(d, SIDE_TO);

        assert(d->has_target_state);
        if (!source_is_image(&d->source))
                pair.format = "raw";
        pair.with_snapshots = d->plan.snapshots.fate != SNAPSHOTS_LOST;
        TRY(split_cluster_check_switch(job_get_core(j), err)); /* the cluster may have split during the copy */
        TRY(move_announce_switch(j, m, err));
        if (!m->spec->images)
                TRY(check_untouched(j, d, err));

        job_undo(j);
        /*
         * First switch the other guests that share the volume. The main guest comes last, because after a crash its
         * configuration says whether the move took place.
         */
        VEC_EACH (follower, &use->followers)
                TRY(job_guest_switch(j, &follower->guest, &pair, 1, err));
        if (is_locked)
                TRY(job_guest_switch_locked(j, &use->guest, &pair, 1, err));
        else
                TRY(job_guest_switch(j, &use->guest, &pair, 1, err));
        TRY(move_check_fault(fault_point("move.committed"), err));
        d->live = SIDE_TO;
        return 0;
}

/*
 * Locks the configuration of a stopped Proxmox VE guest, so that the guest can't start during the move. Proxmox VE
 * ignores move states, and writes to a block volume could not be detected afterwards. But Proxmox VE starts a guest
 * only under this lock. So the move keeps the lock from before the copy until after the switch, as Proxmox VE's own
 * move does.
 */
static int lock_guest(Job *j, MoveDisk *d, int *ret_fd, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        int r;

        if (use->guest.owner != GUEST_PVE || !source_needs_lease(&d->source))
                return 0;
        for (bool is_first = true; (r = job_guest_lock(j, &use->guest, ret_fd, err)) == -EBUSY; is_first = false)
                if (is_first)
                        job_log(j, "waiting for another task of guest %s", use->guest.id);
        TRY(r);
        /*
         * Check the source again, because the lock's previous holder may have started the guest, or taken a snapshot.
         */
        TRY(check_untouched(j, d, err));
        return source_check_unchanged(j, &d->source, err);
}

int move_run_stopped(Job *j, Move *m, struct storaged_error *err)
{
        MoveDisk *d = m->disks[0];
        AUTO(closep) int lock = -EBADF;

        assert(m->n_disks == 1);
        TRY(lock_guest(j, d, &lock, err));
        TRY(copy_volume(j, m, d, err));
        if (m->spec->images)
                TRY(copy_check_image(j, m, d, err));
        return switch_stopped(j, m, lock >= 0, err);
}

/* --- finding out whether the source or the target is the live copy */

int move_read_config(Job *j, const GuestUse *use, const MoveDisk *d, enum guest_names *ret, struct storaged_error *err)
{
        if (use->guest.vmid > 0)
                TRY(node_check_quorum(job_get_core(j), NULL, err));
        return job_guest_which(j, &use->guest, d->from, d->to, ret, err);
}

static int reconcile_stopped(Job *j, Move *m, struct storaged_error *err)
{
        enum guest_names names = GUEST_NAMES_FROM;
        MoveDisk *d = m->disks[0];

        if (d->live != SIDE_UNKNOWN)
                return 0;
        if (m->state == MOVE_SWITCHING)
                TRY(move_read_config(j, &d->source.use, d, &names, err));
        d->live = outcome_of_copy(m, names, err);
        return d->live == SIDE_UNKNOWN ? err->code : 0;
}

/*
 * --- updating leases and move states. A volume without this move's state was already updated, or the administrator has
 * taken it over.
 */

/*
 * Leaves the copy that remains in use active if the source was active before the move. A guest of Proxmox VE gets no
 * lease on a storage that is not managed, because Proxmox VE does not call storaged there, and would never release the
 * lease.
 */
static int restore_activation(Job *j, const Move *m, const MoveDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        enum lease_outcome lease = outcome_of_lease(m, d);

        if (lease == LEASE_STAYS)
                return 0;
        if (lease == LEASE_ENDS)
                return move_do(j, VOLUME_DEACTIVATE, volid, err);
        if (TRY(job_managed_get(j, storage, err)))
                return move_do(j, VOLUME_ACTIVATE, volid, err);
        return move_call(j, VOLUME_DEACTIVATE, volid, JSON_OBJECT(J_STRING("only_lease", "1")), NULL, err);
}

static int release_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        if (!d->to || !TRY(move_states_is_ours(j, m, d->to, err)))
                return 0;
        if (d->was_active)
                TRY(move_do(j, VOLUME_ACTIVATE, d->to, err));
        else if (source_is_image(&d->source))
                TRY(restore_activation(j, m, d, d->to, err));
        else if (d->source.stat.is_protected)
                TRY(move_call(j, VOLUME_SET_ATTRIBUTES, d->to, JSON_OBJECT(J_BOOLEAN("protected", true)), NULL, err));
        return move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_NONE, err);
}

/*
 * Records that the guest has left its old file, and ends the lease that a guest has for any file on a shared storage. A
 * failure is ignored, because a leftover lease on the old file does no harm.
 */
static void leave_file(Job *j, const MoveDisk *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (d->source.use.guest.owner == GUEST_LIBVIRT && d->source.use.guest.name)
                old_file_note(j, &(DiskRef) { .volid = d->source.use.disk.volid, .path = d->from },
                              d->source.use.guest.name, d->to);
        if (d->source.use.disk.volid)
                (void) move_do(j, VOLUME_DEACTIVATE, d->source.use.disk.volid, &ignored);
}

static int finish_disk(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        assert(m->state == MOVE_RECONCILED && d->live == SIDE_TO);
        TRY(release_target(j, m, d, err));
        if (path_is_local(d->from))
                leave_file(j, d);
        if (!TRY(move_states_is_ours(j, m, d->from, err)))
                return 0;
        if (source_needs_lease(&d->source))
                TRY(move_do(j, VOLUME_DEACTIVATE, d->from, err));
        TRY(move_check_fault(fault_point("move.released"), err));
        return move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_MOVED, err);
}

/*
 * Makes the source usable again after a failed move. This precedes the removal of the target, so that it works even
 * while the target's storage is down.
 */
static int release_source(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        assert(m->state == MOVE_RECONCILED && d->live == SIDE_FROM);
        if (!TRY(move_states_is_ours(j, m, d->from, err)))
                return 0;
        if (source_needs_lease(&d->source))
                TRY(restore_activation(j, m, d, d->from, err));
        return move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_NONE, err);
}

/*
 * Switches a guest back to the source if its configuration names the target. A write of the configuration that seemed
 * to fail may have reached the cluster after all.
 */
static int switch_back(Job *j, const MoveDisk *d, const GuestUse *use, struct storaged_error *err)
{
        GuestSwitch back = move_disk_switch_to(d, SIDE_FROM);
        enum guest_names names = GUEST_NAMES_FROM;

        TRY(move_read_config(j, use, d, &names, err));
        if (names != GUEST_NAMES_TO)
                return 0;
        back.with_snapshots = true;
        return job_guest_switch(j, &use->guest, &back, 1, err);
}

static int drop_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        if (m->was_announced && d->to && TRY(move_states_is_ours(j, m, d->to, err))) {
                TRY(switch_back(j, d, &d->source.use, err));
                VEC_EACH (follower, &d->source.use.followers)
                        TRY(switch_back(j, d, follower, err));
        }
        return target_remove(j, m, d, err);
}

/*
 * Notes the target's ctime, by which recovery recognizes the copy. The target is about to lose its move state, and
 * storaged may crash before it has deleted the source.
 */
static void note_identity(Job *j, const Move *m, MoveDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const bool deletes_source = m->deletes && d->live == SIDE_TO && d->to;

        if (deletes_source && guest_has_config(&d->source.use.guest) && move_states_is_ours(j, m, d->to, &why) > 0)
                d->to_identity = move_read_identity(j, d->to);
}

/* Returns the copy that the other nodes have chosen while this node was lost (lost.c), or SIDE_UNKNOWN. */
static enum move_side read_settled_side(Job *j, const Move *m, const MoveDisk *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_move_state_deinit) VolumeMoveState source = { 0 }, target = { 0 };
        const bool are_both_marked = d->has_target_state && d->to && !path_is_local(d->from);

        if (!m->was_announced || !are_both_marked)
                return SIDE_UNKNOWN;
        if (m->method == METHOD_MIRROR && !guest_process_has_ended(d->source.use.json, 0))
                return SIDE_UNKNOWN;
        if (move_states_read(j, d->from, &source, &ignored) < 0 || move_states_read(j, d->to, &target, &ignored) < 0)
                return SIDE_UNKNOWN;
        return outcome_of_settling(m->id, &source, &target);
}

/*
 * Finds the live copy of each disk. What the other nodes have chosen counts most, because the guest may have run on
 * that copy since. This node's own definition of the guest knows nothing of that.
 */
static int find_live_sides(Job *j, Move *m, struct storaged_error *err)
{
        int r = m->method == METHOD_MIRROR ? mirror_reconcile(j, m, err) : reconcile_stopped(j, m, err);
        bool are_all_settled = true;

        MOVE_EACH_DISK (d, m) {
                enum move_side settled = read_settled_side(j, m, d);

                if (settled == SIDE_UNKNOWN)
                        are_all_settled = false;
                else
                        d->live = settled;
        }
        return are_all_settled ? 0 : r;
}

int move_reconcile(Job *j, Move *m, struct storaged_error *err)
{
        if (m->state != MOVE_RECONCILED)
                TRY(find_live_sides(j, m, err));
        MOVE_EACH_DISK (d, m) {
                assert(d->live != SIDE_UNKNOWN);
                note_identity(j, m, d);
        }
        m->state = MOVE_RECONCILED;
        TRY(move_save(j, m, err));
        TRY(move_check_fault(fault_point("move.settled"), err));

        MOVE_EACH_DISK (d, m)
                TRY(d->live == SIDE_TO ? finish_disk(j, m, d, err) : release_source(j, m, d, err));
        MOVE_EACH_DISK (d, m)
                if (d->live == SIDE_FROM)
                        TRY(drop_target(j, m, d, err));
        MOVE_EACH_DISK (d, m)
                if (d->live == SIDE_TO && d->to)
                        target_untag(j, d->to);
        return move_remove_journal(j, m, err);
}

/* --- recovering interrupted moves in the background */

/* Returns true if the administrator has ended the move with `pvesm unmark` on all its volumes. */
static bool is_abandoned(Job *j, const Move *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        MOVE_EACH_DISK (d, m)
                if (!d->has_target_state || move_states_is_ours(j, m, d->from, &why) != 0 ||
                    move_states_is_ours(j, m, d->to, &why) != 0)
                        return false;
        return node_check_quorum(job_get_core(j), NULL, &why) >= 0;
}

static bool is_still_the_copy(Job *j, const Move *m, const MoveDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        return move_states_is_ours(j, m, d->to, &why) > 0 ||
               (d->to_identity != 0 && d->to_identity == move_read_identity(j, d->to));
}

/*
 * Returns true if recovery may delete the source volumes. That requires each guest to have a configuration, because a
 * guest without one may have been started on its source volume since the move.
 */
static bool may_delete_sources(Job *j, const Move *m)
{
        MOVE_EACH_DISK (d, m)
                if (!d->to || !guest_has_config(&d->source.use.guest) || !is_still_the_copy(j, m, d))
                        return false;
        return true;
}

static int recover_move(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Move *m = data;
        bool deletes = m->deletes && may_delete_sources(j, m);
        int r = move_reconcile(j, m, err);

        if (r < 0)
                return is_abandoned(j, m) ? move_remove_journal(j, m, err) : r;
        MOVE_EACH_DISK (d, m)
                log_info("the interrupted move of '%s' is settled: '%s' is live", d->from,
                         move_disk_get_volid(d, d->live));
        if (!deletes)
                return 0;
        /*
         * Never delete a source that was given by its path. It has no move state to identify it, so the path may lead
         * to another file by now.
         */
        MOVE_EACH_DISK (d, m)
                if (d->live == SIDE_TO && !path_is_local(d->from) && job_move_delete_old(j, d->from, &why) < 0)
                        log_warning("the old volume '%s' was not deleted: %s", d->from, why.text);
        return 0;
}

static void free_move(void *data)
{
        (void) move_free(data);
}

static void on_start(Core *c, const BackgroundEvent *e)
{
        (void) e;
        moves_load(c, move_reconcile_later);
}

const BackgroundTask move_reconcile_background_task = {
        .name = "settle",
        .is_first = true,
        .wake_on = WAKE_ON_START,
        .on_event = on_start,
        .run = recover_move,
        .free_data = free_move,
        .retry_first_usec = 100 * USEC_PER_MSEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
        .failure = "the move of '%s' is unfinished, and will be retried",
};

void move_reconcile_later(Core *c, Move *m)
{
        m->spec = NULL;
        m->meter = NULL;
        m->limit = limit_free(m->limit);
        if (background_task_add(c, &move_reconcile_background_task, m->disks[0]->from, m) == -ENOMEM)
                log_error("out of memory: an unfinished move waits for the next start, see `pvesm move list`");
}
