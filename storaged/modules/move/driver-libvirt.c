/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the disks of a running libvirt guest with libvirt's block copy.
 *
 * libvirt can't hold a block job in QEMU's state "pending", which would hold back the guest's writes. So the guest is
 * paused before the pivot (the switch to the target), and stays paused until its definition and the move's journal name
 * the target. During the pause both copies are equal, so a crash loses nothing.
 *
 * When libvirt's copy reaches the end of a thin target's device, it fails instead of waiting for more space. So the
 * driver extends the target ahead of the copy. If the copy still reaches the end, it is restarted with twice as much
 * free space ahead.
 */
#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "host/guest-process.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/block-job.h"
#include "modules/guest-control/control.h"
#include "modules/guest-claim/split-cluster.h"
#include "modules/move/driver.h"
#include "modules/move/outcome.h"
#include "modules/move/parts.h"
#include "wire/config/guestconf.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define IN_FLIGHT_BYTES (UINT64_C(32) << 20) /* more than a mirror writes at once */
#define STANDSTILL_SPEED (64u << 10)         /* bytes per second; libvirt can slow a copy down, but can't pause it */
/* Report failed speed changes only after this many, because a few are normal when a copy has just ended. */
#define REFUSALS_TO_REPORT 5
#define RESTART_USEC (60 * USEC_PER_SEC)

#define COPY(d) (&(BlockJob) { &(d)->source.use.guest, .disk = (d)->source.use.disk.slot, .target_volid = (d)->to })

static int note_pause(Job *j, void *move, struct storaged_error *err)
{
        Move *m = move;

        m->disks[0]->notes.was_paused = m->disks[0]->notes.is_paused = true;
        return move_save(j, m, err);
}

static uint64_t get_lead(const MoveDisk *d)
{
        return MAX(2 * d->plan.thin_step, 2 * IN_FLIGHT_BYTES) << d->n_restarts;
}

/* Extends a thin target well beyond `end`, the offset at which its image ends now. */
static int extend_target(Job *j, MoveDisk *d, uint64_t end, struct storaged_error *err)
{
        return free_space_ensure(j, d, end + get_lead(d) * 3 / 2, err);
}

/*
 * Tries to set the speed of the block copies of all disks. libvirt refuses the change for a copy that has ended. After
 * a refusal, the next poll finds out why the copy has ended, or sets the speed again if the copy still runs.
 */
static void try_speed(Job *j, const Move *m, uint64_t speed)
{
        MOVE_EACH_DISK (d, m) {
                AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };
                struct storaged_error err = STORAGED_ERROR_INIT;

                if (job_block_job_set_speed(j, COPY(d), speed, &s, &err) >= 0 && !s.is_refused)
                        d->n_refusals = 0;
                else if (++d->n_refusals == REFUSALS_TO_REPORT)
                        job_log(j, "the copy to '%s' keeps its old bandwidth limit for now: %s", d->to,
                                s.error ?: err.text);
        }
}

/*
 * Extends a thin target if the copy has nearly filled it. All copies are slowed almost to a stop meanwhile, so that
 * they don't run out of space if the extension takes long.
 */
static int extend_if_near_end(Job *j, const Move *m, MoveDisk *d, uint64_t end, struct storaged_error *err)
{
        int r;

        if (d->plan.thin_step == 0 || d->is_full_size || end + get_lead(d) <= d->device_size)
                return 0;
        try_speed(j, m, STANDSTILL_SPEED);
        r = extend_target(j, d, end, err);
        try_speed(j, m, m->disks[0]->notes.speed);
        return r;
}

/* Remembers the target's size while the copy runs, to find out later whether the copy has failed for lack of space. */
static void note_device_size(MoveDisk *d)
{
        d->polled_device_size = d->is_full_size ? 0 : d->device_size;
}

/*
 * Turns on zero detection for the target, and then lets the copy run at its normal speed. libvirt gives the target the
 * settings of the source disk, with which the zeroes of a raw volume would take space.
 */
static void enable_zero_detection(Job *j, const Move *m, MoveDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };

        if (job_guest_agent(j, &d->source.use.guest, NULL, "stack-thin-copy",
                            JSON_OBJECT(J_STRING("disk", d->source.use.disk.slot)), NULL, &why) < 0)
                job_log(j, "warning: the zeroes in '%s' will take space until `%s`: %s", d->to,
                        path_is_local(d->to_path) ? "pvesm reclaim" : "rbd sparsify", why.text);
        if (job_block_job_set_speed(j, COPY(d), m->disks[0]->notes.speed, &s, &why) < 0 || s.is_refused)
                d->n_refusals++; /* makes the next poll set the speed again */
}

static int start_copy(Job *j, const Move *m, MoveDisk *d, struct storaged_error *err)
{
        const DiskRef *disk = &d->source.use.disk;
        bool would_inflate =
                (str_eq(d->plan.format, "qcow2") || !path_is_local(d->to_path)) && !disk->has_zero_detection;
        json_object *args =
                JSON_OBJECT(J_STRING("disk", disk->slot), J_STRING("to", d->to), J_STRING("path", d->to_path),
                            J_STRING("format", d->plan.format), J_UINT("size", d->to_size),
                            J_UINT("speed", would_inflate ? STANDSTILL_SPEED : m->disks[0]->notes.speed),
                            J_UINT("buffer", mirror_get_buffer(m, false)));

        note_device_size(d);
        TRY(job_guest_agent(j, &d->source.use.guest, NULL, "copy", args, NULL, err));
        if (would_inflate)
                enable_zero_detection(j, m, d);
        return 0;
}

static int start(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        m->disks[0]->notes.speed = speed;
        MOVE_EACH_DISK (d, m)
                TRY(extend_target(j, d, d->plan.thin_data, err));
        MOVE_EACH_DISK (d, m)
                TRY(start_copy(j, m, d, err));
        return 0;
}

static int set_speed(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        (void) err;
        m->disks[0]->notes.speed = speed;
        try_speed(j, m, speed);
        return 0;
}

/* Reports a copy that has ended early. The message is general, because libvirt gives no reason. */
static int fail_ended(const MoveDisk *d, struct storaged_error *err)
{
        return error_set_about(err, -EIO, ABOUT(.guest = d->source.use.guest.id),
                               "guest %s: " MSG(LIBVIRT_COPY_FAILED_CANCELLED,
                                                "libvirt's copy to '%s' failed or was cancelled: check "
                                                "that both storages work and that the target has room"),
                               d->source.use.guest.id, d->to);
}

static int restart_if_full(Job *j, const Move *m, MoveDisk *d, struct storaged_error *err)
{
        uint64_t end = 0;

        if (d->plan.thin_step > 0)
                TRY(free_space_read_end(j, d, &end, err));
        if (d->polled_device_size == 0 || end + IN_FLIGHT_BYTES < d->polled_device_size)
                return fail_ended(d, err);
        job_log(j, "libvirt's copy has filled '%s', and begins again with more room", d->to);
        d->n_restarts++;
        TRY(extend_target(j, d, end, err));
        return start_copy(j, m, d, err);
}

/* Reads the status of a copy, and retries while libvirtd restarts. QEMU continues the copy meanwhile. */
static int read_copy(Job *j, const MoveDisk *d, BlockJobStatus *ret, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + RESTART_USEC;
        int r;

        while ((r = job_block_job_read(j, COPY(d), ret, err)) == -ECONNREFUSED && now_usec() < end_usec)
                TRY(job_sleep(j, USEC_PER_SEC / 2, err));
        return r;
}

static int poll_copies(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err)
{
        MirrorProgress progress = { .is_ready = true };

        MOVE_EACH_DISK (d, m) {
                AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };

                TRY(read_copy(j, d, &s, err));
                if (s.state != BLOCK_JOB_NONE) {
                        note_device_size(d);
                        if (d->n_refusals > 0)
                                try_speed(j, m, m->disks[0]->notes.speed);
                        TRY(extend_if_near_end(j, m, d, s.target_end, err));
                } else {
                        TRY(restart_if_full(j, m, d, err));
                }
                progress.done += s.done;
                progress.total += s.total;
                progress.is_ready &= s.state == BLOCK_JOB_READY;
        }
        *ret = progress;
        return 0;
}

/*
 * Notes in the domain's definition and in the journal which disks have switched. Each is written once for all disks,
 * because the paused guest waits for that.
 */
static int record_switch(Job *j, Move *m, Guest *domain, const enum move_side *sides, struct storaged_error *err)
{
        GuestSwitch pairs[MOVE_DISKS_MAX];
        size_t n_pairs = 0, n_switched = 0;

        for (size_t i = 0; i < m->n_disks; i++) {
                const MoveDisk *d = m->disks[i];
                const DiskRef *from = guest_find_drive(domain, d->from), *to = guest_find_drive(domain, d->to);
                /* The persistent definition lacks a disk that was only hot-plugged. */
                const bool is_in_definition = (from && from->is_configured) || (to && to->is_configured);

                n_switched += sides[i] == SIDE_TO;
                if (sides[i] == SIDE_TO && is_in_definition)
                        pairs[n_pairs++] = (GuestSwitch) { d->from, d->to, d->to_path, d->plan.format };
        }
        if (n_switched == 0)
                return 0;
        if (n_pairs > 0) {
                str_assign(&domain->id, m->disks[0]->source.use.guest.id);
                TRY(job_guest_switch(j, domain, pairs, n_pairs, err));
        }
        for (size_t i = 0; i < m->n_disks; i++)
                if (sides[i] == SIDE_TO)
                        m->disks[i]->notes.has_switched = m->disks[i]->notes.is_switched = true;
        return move_save(j, m, err);
}

/* Ends the copies, and finds the live side of each disk. A disk that fails does not keep the others unrecorded. */
static int reconcile_disks(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        AUTO(guest_deinit) Guest domain = { 0 }; /* stays zeroed if the domain no longer exists */
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        size_t n_ended = 0;

        while (n_ended < m->n_disks && job_block_job_end(j, COPY(m->disks[n_ended]), &why) >= 0)
                n_ended++;
        bool has_failed = n_ended < m->n_disks;
        TRY(job_guest_domain(j, &m->disks[0]->source.use.guest, &answer, err));
        if (guest_from_json(answer, &domain) < 0)
                return error_oom(err);
        for (size_t i = 0; i < m->n_disks; i++)
                ret[i] = SIDE_UNKNOWN;
        for (size_t i = 0; i < n_ended; i++) {
                const MoveDisk *d = m->disks[i];

                ret[i] = outcome_of_libvirt(d, guest_find_drive(&domain, d->from), guest_find_drive(&domain, d->to),
                                            &why);
                has_failed |= ret[i] == SIDE_UNKNOWN;
        }
        TRY(record_switch(j, m, &domain, ret, err));
        return has_failed ? error_quote(err, why.code, &why, "%s", why.text) : 0;
}

static int reconcile_and_resume(Job *j, Move *m, GuestControl *control, enum move_side *ret, struct storaged_error *err)
{
        TRY(reconcile_disks(j, m, ret, err));
        if (!m->disks[0]->notes.is_paused)
                return 0;
        /* Resume only the process that the move has paused, and not a guest that was restarted since. */
        if (!guest_process_has_ended(m->disks[0]->source.use.json, 0)) {
                int r = job_guest_resume(j, control, err);

                if (r < 0 && r != -EALREADY && r != -ESRCH)
                        return r;
        }
        m->disks[0]->notes.is_paused = false;
        return move_save(j, m, err);
}

static int reconcile(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        return reconcile_and_resume(j, m, &(GuestControl) { &m->disks[0]->source.use.guest, PAUSE_MOVE }, ret, err);
}

/* Removes the bandwidth limit, because the paused guest waits for the rest of the copy. */
static int lift_limit(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };

        TRY(job_block_job_set_speed(j, COPY(d), 0, &s, err));
        return s.state == BLOCK_JOB_NONE ? fail_ended(d, err) : 0;
}

static int pivot(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };

        TRY(job_block_job_pivot(j, COPY(d), &s, err));
        return s.is_refused ? fail_ended(d, err) : 0;
}

static int complete(Job *j, Move *m, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { &m->disks[0]->source.use.guest, PAUSE_MOVE };
        enum move_side sides[MOVE_DISKS_MAX];

        TRY(job_guest_await_turn(j, &control, err));
        MOVE_EACH_DISK (d, m)
                TRY(lift_limit(j, d, err));
        TRY(split_cluster_check_switch(job_get_core(j), err)); /* the cluster may have split during the copy */
        TRY(job_guest_pause(j, &control, note_pause, m, err));
        MOVE_EACH_DISK (d, m)
                TRY(pivot(j, d, err));
        return reconcile_and_resume(j, m, &control, sides, err);
}

const MirrorDriver mirror_libvirt = {
        .start = start,
        .poll = poll_copies,
        .set_speed = set_speed,
        .complete = complete,
        .reconcile = reconcile,
};
