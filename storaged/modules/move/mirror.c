/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves the disks of a running guest, through the driver of its owner. */
#include "modules/move/parts.h"

#include <inttypes.h>

#include "base/fault.h"
#include "modules/move/driver.h"
#include "wire/traits.h"

#define BUFFER_BYTES (16u << 20) /* as in QEMU */
#define POLL_USEC (100 * USEC_PER_MSEC)
#define STALL_USEC (60 * USEC_PER_SEC)

const MirrorDriver *mirror_find_driver(enum guest_owner owner)
{
        static const MirrorDriver *const drivers[GUEST_OWNER_MAX] = {
                [GUEST_QEMU] = &mirror_qmp,
                [GUEST_LIBVIRT] = &mirror_libvirt,
                [GUEST_PVE] = &mirror_pve,
        };

        return drivers[owner];
}

/* A guest's request queues behind what the mirror has in flight. Whoever lifts the limit explicitly wants full speed.
 */
uint64_t mirror_get_buffer(const Move *m, bool is_guest_idle)
{
        return is_guest_idle || limit_get_requested(m->limit) == 0 ? BUFFER_BYTES : MIRROR_GENTLE_BUFFER_BYTES;
}

static uint64_t get_speed(const Move *m)
{
        return limit_get_rate(m->limit) / m->n_disks;
}

/*
 * QEMU can't be told that a target is empty. It zeroes it, which fills a file that can't have holes punched into it, as
 * on NFS before 4.2. A raw source can be read while its guest runs, so then we copy its data ourselves.
 */
static int avoid_zeroes(Job *j, Move *m, const MirrorDriver *driver, MoveDisk *d, struct storaged_error *err)
{
        uint64_t avail = d->plan.avail;
        int r;

        if (driver->allocates || !str_eq(d->plan.format, "raw") || move_disk_keeps_snapshots(d) ||
            !path_is_local(d->to_path))
                return 0;
        if (path_is_device(d->to_path)) {
                if (limit_get_rate(m->limit) > 0)
                        job_log(j, "the bandwidth limit does not hold while QEMU zeroes '%s'", d->to);
                return 0;
        }
        r = driver->fills_holes ? driver->fills_holes(j, m, d, err) : 0;
        if (r <= 0)
                return r;
        d->skips_first_pass = str_eq(d->source.stat.format, "raw") && path_is_local(d->from_path);
        if (d->skips_first_pass)
                return 0;
        if (avail > 0 && d->plan.size > avail)
                return error_set(err, -ENOSPC,
                                 "storage '%s' can't punch holes, so a mirror of '%s' needs %" PRIu64
                                 " MiB, and it has %" PRIu64 " MiB free: use --format qcow2, or stop the guest",
                                 d->plan.storage, d->from, d->plan.size >> 20, avail >> 20);
        job_log(j,
                "warning: storage '%s' can't punch holes: QEMU fills '%s' with zeroes, and ignores the bandwidth limit "
                "for that",
                d->plan.storage, d->to);
        return 0;
}

static int start(Job *j, Move *m, const MirrorDriver *driver, uint64_t speed, struct storaged_error *err)
{
        int r = 0;

        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = avoid_zeroes(j, m, driver, d, err);
        if (r >= 0)
                r = driver->start(j, m, speed, err);
        if (r >= 0)
                r = move_check_fault(fault_point("move.started"), err);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0) {
                if (!d->skips_first_pass)
                        continue;
                r = copy_first_pass(j, m, d, err);
                if (r >= 0)
                        r = driver->resume(j, m, d, speed, err);
        }
        return r;
}

/* Of the progress: what the mirror copies, and we don't. */
static uint64_t get_share(const Move *m)
{
        uint64_t share = 0;

        MOVE_EACH_DISK (d, m)
                share += d->skips_first_pass ? 0 : copy_get_last_share(d);
        return share;
}

static int copy_until_ready(Job *j, Move *m, const MirrorDriver *driver, struct storaged_error *err)
{

        uint64_t speed = get_speed(m), least = UINT64_MAX, gained_usec = now_usec();
        int r = start(j, m, driver, speed, err);

        if (r >= 0)
                move_reach(j, m, PHASE_COPY, get_share(m));
        while (r >= 0) {
                MirrorProgress p = { 0 };

                r = driver->poll(j, m, &p, err);
                if (r < 0)
                        break;
                move_report(j, m, p.done, p.total);
                if (p.is_ready)
                        return move_check_fault(fault_point("move.ready"), err);
                if (p.done > 0 && p.total - p.done < least) {
                        least = p.total - p.done;
                        gained_usec = now_usec();
                } else if (now_usec() - gained_usec > STALL_USEC) {
                        job_log(j, "the copy is not catching up with the guest: check both storages and the bandwidth "
                                   "limit");
                        gained_usec = now_usec();
                }

                if (driver->set_speed && speed != get_speed(m)) {
                        speed = get_speed(m);
                        r = move_check_fault(fault_point("move.speed"), err) ?: driver->set_speed(j, m, speed, err);
                }
                if (r >= 0)
                        r = job_sleep(j, POLL_USEC, err);
        }
        return r;
}

/* QEMU's savevm is not blocked by a mirror. It also takes a snapshot of the unfinished target. */
static int announce_if_unchanged(Job *j, Move *m, struct storaged_error *err)
{
        int r = move_announce_switch(j, m, err);

        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = source_check_unchanged(j, &d->source, err);
        return r;
}

int mirror_run(Job *j, Move *m, struct storaged_error *err)
{
        const Guest *guest = &m->disks[0]->source.use.guest;
        const MirrorDriver *driver = mirror_find_driver(guest->owner);
        int r;

        assert(driver); /* or the plan would have refused it */
        r = driver->allocates ? move_announce_switch(j, m, err) : 0;
        MOVE_EACH_DISK_WHILE (d, m, r >= 0 && !driver->allocates)
                r = copy_prepare_mirror(j, m, d, err);
        if (r < 0)
                return r;
        m->is_started = true;
        r = move_save(j, m, err);
        if (r < 0)
                return r;
        move_reach(j, m, PHASE_COPY, 0);
        r = copy_until_ready(j, m, driver, err);
        if (r == -ESRCH)
                return error_set(err, r, "guest %s stopped during the move: repeat it", guest->id);
        move_finish_pass(m);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0 && !driver->allocates)
                r = free_space_add_for_guest(j, d, err);
        if (r >= 0 && !driver->allocates)
                r = announce_if_unchanged(j, m, err);
        if (r < 0)
                return r;
        job_undo(j);
        r = driver->complete(j, m, err);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                if (d->to_size > d->plan.size)
                        job_log(j,
                                "'%s' was rounded up: the guest keeps its size, and can't resize it until it is "
                                "restarted",
                                d->to);
        return r;
}

int mirror_reconcile(Job *j, Move *m, struct storaged_error *err)
{
        const MirrorDriver *driver = mirror_find_driver(m->disks[0]->source.use.guest.owner);
        enum move_side sides[MOVE_DISKS_MAX] = { SIDE_UNKNOWN };
        int r;

        if (!driver)
                return error_set(err, -EBADMSG, "the journal of move %s names an unknown owner of guests", m->id);
        r = m->is_started ? driver->settle(j, m, sides, err) : 0;
        for (size_t i = 0; r >= 0 && i < m->n_disks; i++) {
                MoveDisk *d = m->disks[i];

                if (driver->allocates && d->notes.to && !d->is_marked)
                        r = target_adopt(j, m, d, d->notes.to, err);
                if (r >= 0)
                        d->live = m->is_started ? sides[i] : SIDE_FROM;
        }
        return r;
}
