/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves the disks of a running guest, through the mirror driver for its kind: plain QEMU, libvirt or Proxmox VE. */
#include "modules/move/parts.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/try.h"
#include "modules/move/driver.h"
#include "wire/error-objects.h"
#include "wire/traits.h"

#define BUFFER_BYTES (16u << 20) /* QEMU's default size of a mirror's buffer */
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

/*
 * Gives the mirror a small buffer if the guest is busy, because the guest's requests queue behind the mirror's. The
 * exception is a move whose user has explicitly removed the bandwidth limit, and so wants full speed.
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
 * Keeps QEMU from filling a raw target file with zeroes, or warns if that is not possible. QEMU can't be told that a
 * target is empty, so it zeroes the target. That allocates the whole file where holes can't be punched, as on NFS
 * before 4.2. A raw source can be read while its guest runs, so storaged then copies the data itself.
 */
static int avoid_zeroes(Job *j, Move *m, const MirrorDriver *driver, MoveDisk *d, struct storaged_error *err)
{
        uint64_t avail = d->plan.avail;
        const bool is_local_raw = str_eq(d->plan.format, "raw") && path_is_local(d->to_path);

        if (driver->allocates || !is_local_raw || move_disk_keeps_snapshots(d))
                return 0;
        if (path_is_device(d->to_path)) {
                if (limit_get_rate(m->limit) > 0)
                        job_log(j, "the bandwidth limit does not hold while QEMU zeroes '%s'", d->to);
                return 0;
        }
        if (!driver->fills_holes || !TRY(driver->fills_holes(j, m, d, err)))
                return 0;
        d->skips_first_pass = str_eq(d->source.stat.format, "raw") && path_is_local(d->from_path);
        if (d->skips_first_pass)
                return 0;
        if (avail > 0 && d->plan.size > avail)
                return error_set(err, -ENOSPC,
                                 MSG(STORAGE_CANNOT_PUNCH_HOLES,
                                     "storage '%s' can't punch holes, so a mirror of '%s' needs %" PRIu64
                                     " MiB, and it has %" PRIu64 " MiB free: use --format qcow2, or stop the guest"),
                                 d->plan.storage, d->from, d->plan.size >> 20, avail >> 20);
        job_log(j,
                "warning: storage '%s' can't punch holes: QEMU fills '%s' with zeroes, and ignores the bandwidth limit "
                "for that",
                d->plan.storage, d->to);
        return 0;
}

static int start_mirror(Job *j, Move *m, const MirrorDriver *driver, uint64_t speed, struct storaged_error *err)
{
        MOVE_EACH_DISK (d, m)
                TRY(avoid_zeroes(j, m, driver, d, err));
        TRY(driver->start(j, m, speed, err));
        TRY(move_check_fault(fault_point("move.started"), err));
        MOVE_EACH_DISK (d, m) {
                if (!d->skips_first_pass)
                        continue;
                TRY(copy_first_pass(j, m, d, err));
                TRY(driver->resume(j, m, d, speed, err));
        }
        return 0;
}

/*
 * Returns how many bytes of the task's progress the mirror counts for. Data that storaged copies itself is not
 * included.
 */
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

        TRY(start_mirror(j, m, driver, speed, err));
        move_begin_pass(j, m, PHASE_COPY, get_share(m));
        for (;;) {
                MirrorProgress p = { 0 };

                TRY(driver->poll(j, m, &p, err));
                move_report_progress(j, m, p.done, p.total);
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
                        TRY(move_check_fault(fault_point("move.speed"), err));
                        TRY(driver->set_speed(j, m, speed, err));
                }
                TRY(job_sleep(j, POLL_USEC, err));
        }
}

/*
 * Prepares the guest's switch to the targets: extends thin targets for the guest's writes, records the intent to
 * switch, and checks that the sources have not changed. The check is needed because QEMU allows savevm during a mirror,
 * and savevm also takes a snapshot of the unfinished target.
 */
static int prepare_switch(Job *j, Move *m, struct storaged_error *err)
{
        MOVE_EACH_DISK (d, m)
                TRY(free_space_add_for_guest(j, d, err));
        TRY(move_announce_switch(j, m, err));
        MOVE_EACH_DISK (d, m)
                TRY(source_check_unchanged(j, &d->source, err));
        return 0;
}

int mirror_run(Job *j, Move *m, struct storaged_error *err)
{
        const Guest *guest = &m->disks[0]->source.use.guest;
        const MirrorDriver *driver = mirror_find_driver(guest->owner);
        int r;

        assert(driver); /* the plan refuses a running guest without a driver */
        if (!driver->allocates)
                MOVE_EACH_DISK (d, m)
                        TRY(copy_prepare_mirror(j, m, d, err));
        m->is_started = true;
        TRY(move_save(j, m, err));

        move_begin_pass(j, m, PHASE_COPY, 0);
        r = copy_until_ready(j, m, driver, err);
        if (r == -ESRCH)
                return error_set_about(err, r, ABOUT(.guest = guest->id),
                                       MSG(GUEST_STOPPED_DURING_MOVE, "guest %s stopped during the move: repeat it"),
                                       guest->id);
        move_finish_pass(m);
        TRY(r);

        if (!driver->allocates)
                TRY(prepare_switch(j, m, err));
        job_undo(j);
        TRY(driver->complete(j, m, err));
        MOVE_EACH_DISK (d, m)
                if (d->to_size > d->plan.size)
                        job_log(j,
                                "'%s' was rounded up: the guest keeps its size, and can't resize it until it is "
                                "restarted",
                                d->to);
        return 0;
}

int mirror_reconcile(Job *j, Move *m, struct storaged_error *err)
{
        const MirrorDriver *driver = mirror_find_driver(m->disks[0]->source.use.guest.owner);
        enum move_side sides[MOVE_DISKS_MAX] = { SIDE_UNKNOWN };

        if (!driver)
                return error_set(err, -EBADMSG,
                                 MSG(JOURNAL_MOVE_NAMES_UNKNOWN_OWNER,
                                     "the journal of move %s names an unknown owner of guests"),
                                 m->id);
        if (m->is_started)
                TRY(driver->reconcile(j, m, sides, err));
        for (size_t i = 0; i < m->n_disks; i++) {
                MoveDisk *d = m->disks[i];

                if (driver->allocates && d->notes.to && !d->has_target_state)
                        TRY(target_adopt(j, m, d, d->notes.to, err));
                d->live = m->is_started ? sides[i] : SIDE_FROM;
        }
        return 0;
}
