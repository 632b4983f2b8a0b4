/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The end of every move, whether it succeeded, failed or was cut off by a crash: find out which copy is live, write
 * that down, and then make leases and marks agree with it. Each step can be repeated.
 */
#include "modules/move/parts.h"

#include "base/fault.h"
#include "base/log.h"
#include "core/nodes/nodes.h"
#include "core/volume/managed.h"
#include "modules/move/old-file.h"
#include "modules/move/outcome.h"

/* --- the switch */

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

/* The mark comes first: from then on no other node can take the lease over. */
static int close_source(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        int r = move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_SWITCHING, err);

        if (r < 0 || !source_needs_lease(&d->source))
                return r;
        r = source_read_holder(j, &d->source, err);
        if (r >= 0 && !str_eq(d->source.holder, job_get_core(j)->node))
                return error_set(err, -ESTALE, "volume '%s' was deactivated or taken over during the move: repeat it",
                                 d->from);
        return r;
}

int move_announce_switch(Job *j, Move *m, struct storaged_error *err)
{
        int r = 0;

        assert(m->state == MOVE_COPYING);
        move_reach(j, m, PHASE_SWITCH, 0);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = close_source(j, m, d, err);
        if (r < 0)
                return r;
        m->was_announced = true;
        m->state = MOVE_SWITCHING;
        r = move_save(j, m, err);
        return r < 0 ? r : move_check_fault(fault_point("move.intended"), err);
}

/* A guest manager that does not ask storaged may have started the guest meanwhile. */
static int check_untouched(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        AUTO(guest_use_deinit) GuestUse use = { 0 };
        int r = move_stat(j, d->from, &stat, err);

        if (r >= 0)
                r = move_find_use(j, d->from, &use, err);
        if (r < 0)
                return r;
        if (use.guest.is_running || !str_eq(use.guest.id, d->source.use.guest.id) || stat.ctime != d->source.stat.ctime)
                return error_set(err, -EBUSY, "volume '%s' was used while it was being copied: repeat the move",
                                 d->from);
        return 0;
}

static int switch_stopped(Job *j, Move *m, bool is_locked, struct storaged_error *err)
{
        MoveDisk *d = m->disks[0];
        const GuestUse *use = &d->source.use;
        GuestSwitch pair = move_disk_switch_to(d, SIDE_TO);
        int r = move_announce_switch(j, m, err);

        assert(d->is_marked);
        if (!source_is_image(&d->source))
                pair.format = "raw";
        pair.with_snapshots = d->plan.snapshots.fate != SNAPSHOTS_LOST;
        if (r >= 0)
                r = check_untouched(j, d, err);
        if (r < 0)
                return r;
        job_undo(j);
        /* The first guest comes last, because its configuration says after a crash whether the move took place. */
        for (size_t i = 0; r >= 0 && i < use->followers.n; i++)
                r = job_guest_switch(j, &use->followers.items[i].guest, &pair, 1, err);
        if (r >= 0)
                r = (is_locked ? job_guest_switch_locked : job_guest_switch)(j, &use->guest, &pair, 1, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.committed"), err);
        if (r >= 0)
                d->live = SIDE_TO;
        return r;
}

/*
 * Proxmox VE ignores marks, and a block volume does not show that it was written. But it starts a guest only under the
 * lock of its configuration, so we hold that from before the copy until after the switch, as its own move does.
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
        if (r >= 0) /* that task may have started the guest, or taken a snapshot */
                r = check_untouched(j, d, err);
        return r < 0 ? r : source_check_unchanged(j, &d->source, err);
}

int move_run_stopped(Job *j, Move *m, struct storaged_error *err)
{
        MoveDisk *d = m->disks[0];
        AUTO(closep) int lock = -EBADF;
        int r = lock_guest(j, d, &lock, err);

        assert(m->n_disks == 1);
        if (r >= 0)
                r = copy_volume(j, m, d, err);
        return r < 0 ? r : switch_stopped(j, m, lock >= 0, err);
}

/* --- which copy is live */

int move_read_config(Job *j, const GuestUse *use, const MoveDisk *d, enum guest_names *ret, struct storaged_error *err)
{
        int r = use->guest.vmid > 0 ? node_check_quorum(job_get_core(j), NULL, err) : 0;

        return r < 0 ? r : job_guest_which(j, &use->guest, d->from, d->to, ret, err);
}

static int settle_stopped(Job *j, Move *m, struct storaged_error *err)
{
        enum guest_names names = GUEST_NAMES_FROM;
        MoveDisk *d = m->disks[0];
        int r;

        if (d->live != SIDE_UNKNOWN)
                return 0;
        r = m->state == MOVE_SWITCHING ? move_read_config(j, &d->source.use, d, &names, err) : 0;
        if (r < 0)
                return r;
        d->live = outcome_of_copy(m, names, err);
        return d->live == SIDE_UNKNOWN ? err->code : 0;
}

/* --- leases and marks. A volume without our mark is done, or has been taken over by the administrator. */

/*
 * Leaves the live copy active if the source was. On a storage that is not managed, Proxmox VE would never end a lease,
 * so its guests get none there.
 */
static int restore_activation(Job *j, const Move *m, const MoveDisk *d, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(volid, strcspn(volid, ":"));
        enum lease_outcome lease = outcome_of_lease(m, d);
        int r;

        if (lease != LEASE_IF_MANAGED)
                return lease == LEASE_ENDS ? move_do(j, VOLUME_DEACTIVATE, volid, err) : 0;
        r = storage ? job_managed_get(j, storage, err) : error_oom(err);
        if (r != 0)
                return r < 0 ? r : move_do(j, VOLUME_ACTIVATE, volid, err);
        return move_call(j, VOLUME_DEACTIVATE, volid, TEXTS("only_lease", "1"), NULL, err);
}

static int release_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *to = d->to;
        int r = to ? move_states_is_ours(j, m, to, err) : 0;

        if (r <= 0)
                return r;
        if (d->was_active)
                r = move_do(j, VOLUME_ACTIVATE, to, err);
        else if (source_is_image(&d->source))
                r = restore_activation(j, m, d, to, err);
        else if (d->source.stat.is_protected)
                r = move_call(j, VOLUME_SET_ATTRIBUTES, to,
                              move_with(json_object_new_object(), "protected", json_object_new_boolean(true)), NULL,
                              err);
        return r < 0 ? r : move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_NONE, err);
}

/* A guest holds a lease for any file on a shared storage. One that stays behind harms nobody. */
static void leave_file(Job *j, const MoveDisk *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (d->source.use.guest.owner == GUEST_LIBVIRT && d->source.use.guest.name)
                old_file_note(j, &(DiskRef) { .volid = d->source.use.disk.volid, .path = d->from },
                              d->source.use.guest.name, d->to);
        if (d->source.use.disk.volid)
                (void) move_do(j, VOLUME_DEACTIVATE, d->source.use.disk.volid, &ignored);
}

static int finish(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *from = d->from;
        int r = release_target(j, m, d, err);

        if (r >= 0 && path_is_local(from))
                leave_file(j, d);
        if (r >= 0)
                r = move_states_is_ours(j, m, from, err);
        if (r <= 0)
                return r;
        if (source_needs_lease(&d->source))
                r = move_do(j, VOLUME_DEACTIVATE, from, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.released"), err);
        return r < 0 ? r : move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_MOVED, err);
}

/* The source comes first: it must be usable even while the target's storage is down. */
static int release_source(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const char *from = d->from;
        int r = move_states_is_ours(j, m, from, err);

        if (r <= 0)
                return r;
        if (source_needs_lease(&d->source))
                r = restore_activation(j, m, d, from, err);
        return r < 0 ? r : move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_NONE, err);
}

/* A write of the configuration that seemed to fail may have reached the cluster after all. */
static int drop_target(Job *j, Move *m, MoveDisk *d, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        GuestSwitch back = move_disk_switch_to(d, SIDE_FROM);
        int r = m->was_announced && d->to ? move_states_is_ours(j, m, d->to, err) : 0;
        size_t n_guests = r > 0 ? 1 + use->followers.n : 0;

        back.with_snapshots = true;
        for (size_t i = 0; r >= 0 && i < n_guests; i++) {
                const GuestUse *guest = i == 0 ? use : &use->followers.items[i - 1];
                enum guest_names names = GUEST_NAMES_FROM;

                r = move_read_config(j, guest, d, &names, err);
                if (r >= 0 && names == GUEST_NAMES_TO)
                        r = job_guest_switch(j, &guest->guest, &back, 1, err);
        }
        return r < 0 ? r : target_remove(j, m, d, err);
}

/* The target is about to lose its mark, and a crash may come between that and the deletion of the source. */
static void note_identity(Job *j, const Move *m, MoveDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (m->deletes && d->live == SIDE_TO && d->to && guest_has_config(&d->source.use.guest) &&
            move_states_is_ours(j, m, d->to, &why) > 0)
                d->to_identity = marks_identify(j, d->to);
}

int move_reconcile(Job *j, Move *m, struct storaged_error *err)
{
        int r = m->state == MOVE_SETTLED ? 0
                                         : (m->method == METHOD_MIRROR ? mirror_reconcile : settle_stopped)(j, m, err);

        if (r < 0)
                return r;
        MOVE_EACH_DISK (d, m) {
                assert(d->live != SIDE_UNKNOWN);
                note_identity(j, m, d);
        }
        m->state = MOVE_SETTLED;
        r = move_save(j, m, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.settled"), err);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = (d->live == SIDE_TO ? finish : release_source)(j, m, d, err);
        MOVE_EACH_DISK (d, m)
                if (r >= 0 && d->live == SIDE_FROM)
                        r = drop_target(j, m, d, err);
        return r < 0 ? r : move_remove_journal(j, m, err);
}

/* --- in the background */

/* The administrator has ended the move by unmarking all its volumes. */
static bool is_abandoned(Job *j, const Move *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        MOVE_EACH_DISK (d, m)
                if (!d->is_marked || move_states_is_ours(j, m, d->from, &why) != 0 ||
                    move_states_is_ours(j, m, d->to, &why) != 0)
                        return false;
        return node_check_quorum(job_get_core(j), NULL, &why) >= 0;
}

static bool is_still_the_copy(Job *j, const Move *m, const MoveDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        return move_states_is_ours(j, m, d->to, &why) > 0 ||
               (d->to_identity != 0 && d->to_identity == marks_identify(j, d->to));
}

/* A guest without a configuration may have been started on the source since. */
static bool may_delete_sources(Job *j, const Move *m)
{
        MOVE_EACH_DISK (d, m)
                if (!d->to || !guest_has_config(&d->source.use.guest) || !is_still_the_copy(j, m, d))
                        return false;
        return true;
}

static int recover(Job *j, void *data, struct storaged_error *err)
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
        MOVE_EACH_DISK (d, m) /* a path has no mark, so it may be another file by now */
                if (deletes && d->live == SIDE_TO && !path_is_local(d->from) &&
                    job_move_delete_old(j, d->from, &why) < 0)
                        log_warning("the old volume '%s' was not deleted: %s", d->from, why.text);
        return 0;
}

static void recover_free(void *data)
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
        .run = recover,
        .free_data = recover_free,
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
