/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves disks with libvirt's block copy. libvirt has no pending point, so the guest is paused from before the pivot
 * until its definition and the journal name the target. In between, both copies are equal, so a crash loses nothing.
 *
 * libvirt's copy fails at the end of a thin target instead of waiting, so we keep room ahead of it. If it gets there
 * all the same, it begins again with twice as much.
 */
#include <sys/param.h>

#include "base/clock.h"
#include "base/fault.h"
#include "host/guest-process.h"
#include "modules/guest/agent.h"
#include "modules/guest/block-job.h"
#include "modules/guest/control.h"
#include "modules/move/driver.h"
#include "modules/move/outcome.h"
#include "modules/move/parts.h"
#include "wire/config/guestconf.h"

#define IN_FLIGHT_BYTES (UINT64_C(32) << 20) /* more than a mirror writes at once */
#define STANDSTILL_SPEED (64u << 10)         /* libvirt can't pause a copy */
#define REFUSALS_TO_REPORT 5                 /* a few are normal when a copy has just ended */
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

/* `end`: of the target's image. */
static int keep_room(Job *j, MoveDisk *d, uint64_t end, struct storaged_error *err)
{
        return free_space_need(j, d, end + get_lead(d) * 3 / 2, err);
}

/* A copy that has ended refuses a speed. The next poll finds out why, or tries again if it still runs. */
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

/* All copies stand still meanwhile, so it does not matter how long an extension takes. */
static int keep_ahead(Job *j, const Move *m, MoveDisk *d, uint64_t end, struct storaged_error *err)
{
        int r;

        if (d->plan.thin_step == 0 || d->is_full_size || end + get_lead(d) <= d->room)
                return 0;
        try_speed(j, m, STANDSTILL_SPEED);
        r = keep_room(j, d, end, err);
        try_speed(j, m, m->disks[0]->notes.speed);
        return r;
}

/* The copy is known to run within its present room. */
static void note_room(MoveDisk *d)
{
        d->tight_room = d->is_full_size ? 0 : d->room;
}

/* libvirt gives the target the disk's own settings, with which the zeroes of a raw volume would take space. */
static void keep_thin(Job *j, const Move *m, MoveDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };

        if (job_guest_agent(j, &d->source.use.guest, NULL, "stack-thin-copy", TEXTS("disk", d->source.use.disk.slot),
                            NULL, &why) < 0)
                job_log(j, "warning: the zeroes in '%s' will take space until `%s`: %s", d->to,
                        path_is_local(d->to_path) ? "pvesm reclaim" : "rbd sparsify", why.text);
        if (job_block_job_set_speed(j, COPY(d), m->disks[0]->notes.speed, &s, &why) < 0 || s.is_refused)
                d->n_refusals++; /* the next poll tries again */
}

static int start_copy(Job *j, const Move *m, MoveDisk *d, struct storaged_error *err)
{
        json_object *args =
                TEXTS("disk", d->source.use.disk.slot, "to", d->to, "path", d->to_path, "format", d->plan.format);
        bool would_inflate = (str_eq(d->plan.format, "qcow2") || !path_is_local(d->to_path)) &&
                             !d->source.use.disk.has_zero_detection;
        int r;

        note_room(d);
        args = json_with(args, "size", json_object_new_uint64(d->to_size));
        args = json_with(args, "speed",
                         json_object_new_uint64(would_inflate ? STANDSTILL_SPEED : m->disks[0]->notes.speed));
        args = json_with(args, "buffer", json_object_new_uint64(mirror_get_buffer(m, false)));
        r = job_guest_agent(j, &d->source.use.guest, NULL, "copy", args, NULL, err);
        if (r >= 0 && would_inflate)
                keep_thin(j, m, d);
        return r;
}

static int start(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        int r = 0;

        m->disks[0]->notes.speed = speed;
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = keep_room(j, d, d->plan.thin_data, err);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = start_copy(j, m, d, err);
        return r;
}

static int set_speed(Job *j, Move *m, uint64_t speed, struct storaged_error *err)
{
        (void) err;
        m->disks[0]->notes.speed = speed;
        try_speed(j, m, speed);
        return 0;
}

/* libvirt does not say why a copy has ended. */
static int fail_ended(const MoveDisk *d, struct storaged_error *err)
{
        return error_set(err, -EIO,
                         "guest %s: libvirt's copy to '%s' failed or was cancelled: check that both storages work and "
                         "that the target has room",
                         d->source.use.guest.id, d->to);
}

static int restart_if_full(Job *j, const Move *m, MoveDisk *d, struct storaged_error *err)
{
        uint64_t end = 0;
        int r = d->plan.thin_step > 0 ? free_space_read_end(j, d, &end, err) : 0;

        if (r < 0)
                return r;
        if (d->tight_room == 0 || end + IN_FLIGHT_BYTES < d->tight_room)
                return fail_ended(d, err);
        job_log(j, "libvirt's copy has filled '%s', and begins again with more room", d->to);
        d->n_restarts++;
        r = keep_room(j, d, end, err);
        return r < 0 ? r : start_copy(j, m, d, err);
}

/* QEMU continues the copy while libvirtd restarts. */
static int read_copy(Job *j, const MoveDisk *d, BlockJobStatus *ret, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + RESTART_USEC;
        int r;

        while ((r = job_block_job_read(j, COPY(d), ret, err)) == -ECONNREFUSED && now_usec() < end_usec)
                if (job_sleep(j, USEC_PER_SEC / 2, err) < 0)
                        return err->code;
        return r;
}

static int poll_copies(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err)
{
        MirrorProgress progress = { .is_ready = true };

        MOVE_EACH_DISK (d, m) {
                AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };
                int r = read_copy(j, d, &s, err);

                if (r < 0)
                        return r;
                if (s.state != BLOCK_JOB_NONE) {
                        note_room(d);
                        if (d->n_refusals > 0)
                                try_speed(j, m, m->disks[0]->notes.speed);
                        r = keep_ahead(j, m, d, s.target_end, err);
                } else {
                        r = restart_if_full(j, m, d, err);
                }
                if (r < 0)
                        return r;
                progress.done += s.done;
                progress.total += s.total;
                progress.is_ready &= s.state == BLOCK_JOB_READY;
        }
        *ret = progress;
        return 0;
}

static int settle_disk(Job *j, Move *m, MoveDisk *d, enum move_side *ret, struct storaged_error *err)
{
        GuestSwitch pair = { d->from, d->to, d->to_path, d->plan.format };
        AUTO(guest_deinit) Guest domain = { 0 }; /* stays zeroed if it no longer exists */
        AUTO_JSON *answer = NULL;
        const DiskRef *from, *to;
        int r = job_block_job_end(j, COPY(d), err) ?: job_guest_domain(j, &d->source.use.guest, &answer, err);

        r = r ?: move_check_memory(guest_from_json(answer, &domain), err);
        if (r < 0)
                return r;
        from = guest_find_drive(&domain, d->from);
        to = guest_find_drive(&domain, d->to);
        *ret = outcome_of_libvirt(d, from, to, err);
        if (*ret != SIDE_TO)
                return *ret == SIDE_FROM ? 0 : err->code;
        /* A disk that was only hot-plugged is not in the definition. */
        if ((from && from->is_configured) || (to && to->is_configured))
                r = move_check_memory(str_set(&domain.id, d->source.use.guest.id), err)
                            ?: job_guest_switch(j, &domain, &pair, 1, err);
        if (r < 0)
                return r;
        d->notes.has_switched = d->notes.is_switched = true;
        return move_save(j, m, err);
}

static int settle_under(Job *j, Move *m, GuestControl *control, enum move_side *ret, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = settle_disk(j, m, m->disks[i], &ret[i], err);
        if (r < 0 || !m->disks[0]->notes.is_paused)
                return r;
        /* If it was started again meanwhile, a pause is not ours. */
        r = guest_process_has_ended(m->disks[0]->source.use.json, 0) ? 0 : job_guest_resume(j, control, err);
        if (r < 0 && r != -EALREADY && r != -ESRCH)
                return r;
        m->disks[0]->notes.is_paused = false;
        return move_save(j, m, err);
}

static int settle(Job *j, Move *m, enum move_side *ret, struct storaged_error *err)
{
        return settle_under(j, m, &(GuestControl) { &m->disks[0]->source.use.guest, PAUSE_MOVE }, ret, err);
}

/* No limit: the guest waits for the rest of the copy. */
static int lift_limit(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };
        int r = job_block_job_set_speed(j, COPY(d), 0, &s, err);

        return r >= 0 && s.state == BLOCK_JOB_NONE ? fail_ended(d, err) : r;
}

static int pivot(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(block_job_status_deinit) BlockJobStatus s = { 0 };
        int r = job_block_job_pivot(j, COPY(d), &s, err);

        return r >= 0 && s.is_refused ? fail_ended(d, err) : r;
}

static int complete(Job *j, Move *m, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { &m->disks[0]->source.use.guest, PAUSE_MOVE };
        enum move_side sides[MOVE_DISKS_MAX];
        int r = job_guest_await_turn(j, &control, err);

        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = lift_limit(j, d, err);
        if (r >= 0)
                r = job_guest_pause(j, &control, note_pause, m, err);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = pivot(j, d, err);
        return r < 0 ? r : settle_under(j, m, &control, sides, err);
}

const MirrorDriver mirror_libvirt = {
        .start = start,
        .poll = poll_copies,
        .set_speed = set_speed,
        .complete = complete,
        .settle = settle,
};
