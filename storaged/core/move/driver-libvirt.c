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
#include "core/guest/agent.h"
#include "core/guest/control.h"
#include "core/move/driver.h"
#include "core/move/outcome.h"
#include "core/move/parts.h"
#include "host/guest-process.h"
#include "wire/config/guestconf.h"

#define END_WAIT_USEC (60 * USEC_PER_SEC)
#define IN_FLIGHT_BYTES (UINT64_C(32) << 20) /* more than a mirror writes at once */
#define STANDSTILL_SPEED (64u << 10)         /* libvirt can't pause a copy */
#define END_RETRY_USEC (100 * USEC_PER_MSEC)
#define REFUSALS_TO_REPORT 5 /* a few are normal when a copy has just ended */

/* What libvirt says about a guest. Zeroed: the domain no longer exists. */
typedef struct Domain {
        json_object *json;
        Guest guest;
} Domain;

static void domain_deinit(Domain *domain)
{
        json_object_put(domain->json);
        guest_deinit(&domain->guest);
        *domain = (Domain) { 0 };
}

/* Replaces *ret. */
static int read_domain(Job *j, const MoveDisk *d, Domain *ret, struct storaged_error *err)
{
        int r;

        domain_deinit(ret);
        r = job_guest_domain(j, &d->source.use.guest, d->source.use.disk.slot, &ret->json, err);
        return r < 0 ? r : move_check_memory(guest_from_json(ret->json, &ret->guest), err);
}

static int read_running(Job *j, const MoveDisk *d, Domain *ret, struct storaged_error *err)
{
        int r = read_domain(j, d, ret, err);

        if (r < 0)
                return r;
        if (!ret->guest.is_running)
                return error_set(err, -ESRCH, "guest %s: it is no longer running", d->source.use.guest.id);
        return 0;
}

static int act(Job *j, const MoveDisk *d, const char *op, uint64_t speed, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        char point[64];
        int r;

        if (json_add_string(args, "to", d->to) < 0 || json_add_string(args, "path", d->to_path) < 0 ||
            json_add_string(args, "format", d->plan.format) < 0 || json_add_uint(args, "size", d->to_size) < 0 ||
            json_add_uint(args, "speed", speed) < 0)
                return error_oom(err);
        (void) snprintf(point, sizeof(point), "guest.libvirt.before.%s", op);
        r = move_check_fault(fault_point(point), err)
                    ?: job_agent_on_disk(j, op, &d->source.use.guest, d->source.use.disk.slot, args, NULL, err);
        (void) snprintf(point, sizeof(point), "guest.libvirt.done.%s", op);
        (void) fault_point(point);
        return r;
}

static int note_pause(Job *j, void *move, struct storaged_error *err)
{
        Move *m = move;

        m->disks[0]->notes.was_paused = m->disks[0]->notes.is_paused = true;
        return move_save(j, m, err);
}

/* NULL also if the job is somebody else's. */
static json_object *our_copy(const Domain *domain, const MoveDisk *d)
{
        const Need *drive = guest_find_drive(&domain->guest, d->from);

        return drive && guestconf_disk_is(drive->mirror, d->to) ? drive->mirror : NULL;
}

static uint64_t get_lead(const MoveDisk *d)
{
        return MAX(2 * d->plan.thin_step, 2 * IN_FLIGHT_BYTES) << d->n_restarts;
}

/* `end`: of the target's image. */
static int keep_room(Job *j, MoveDisk *d, uint64_t end, struct storaged_error *err)
{
        return room_need(j, d, end + get_lead(d) * 3 / 2, err);
}

/* A copy that has ended refuses a speed. The next poll finds out why, or tries again if it still runs. */
static void try_speed(Job *j, const Move *m, uint64_t speed)
{
        MOVE_EACH_DISK (d, m) {
                struct storaged_error err = STORAGED_ERROR_INIT;

                if (act(j, d, "speed", speed, &err) >= 0)
                        d->n_refusals = 0;
                else if (++d->n_refusals == REFUSALS_TO_REPORT)
                        job_log(j, "the copy to '%s' keeps its old bandwidth limit for now: %s", d->to, err.text);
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

static int start_copy(Job *j, const Move *m, MoveDisk *d, struct storaged_error *err)
{
        note_room(d);
        return act(j, d, "copy", m->disks[0]->notes.speed, err);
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
        int r = d->plan.thin_step > 0 ? room_read_end(j, d, &end, err) : 0;

        if (r < 0)
                return r;
        if (d->tight_room == 0 || end + IN_FLIGHT_BYTES < d->tight_room)
                return fail_ended(d, err);
        job_log(j, "libvirt's copy has filled '%s', and begins again with more room", d->to);
        d->n_restarts++;
        r = keep_room(j, d, end, err);
        return r < 0 ? r : start_copy(j, m, d, err);
}

static int poll_copies(Job *j, Move *m, MirrorProgress *ret, struct storaged_error *err)
{
        MirrorProgress progress = { .is_ready = true };

        MOVE_EACH_DISK (d, m) {
                AUTO(domain_deinit) Domain domain = { 0 };
                int r = read_running(j, d, &domain, err);

                if (r < 0)
                        return r;
                if (our_copy(&domain, d)) {
                        note_room(d);
                        if (d->n_refusals > 0)
                                try_speed(j, m, m->disks[0]->notes.speed);
                        r = keep_ahead(j, m, d, json_get_uint(domain.json, "copy-end", 0), err);
                } else {
                        r = restart_if_full(j, m, d, err);
                }
                if (r < 0)
                        return r;
                progress.done += json_get_uint(domain.json, "done", 0);
                progress.total += json_get_uint(domain.json, "total", 0);
                progress.n_writes += json_get_uint(domain.json, "writes", 0);
                progress.write_ns += json_get_uint(domain.json, "write-ns", 0);
                progress.is_ready &= str_eq(json_get_string(our_copy(&domain, d), "ready"), "yes");
        }
        *ret = progress;
        return 0;
}

/* Cancels our copy, or waits for its pivot. *ret is the domain after that. */
static int end_copy(Job *j, const MoveDisk *d, Domain *ret, struct storaged_error *err)
{
        uint64_t deadline = now_usec() + END_WAIT_USEC;
        int r;

        while ((r = read_domain(j, d, ret, err)) >= 0 && our_copy(ret, d)) {
                r = act(j, d, "abort", 0, err); /* refused while the job is already ending */
                if (now_usec() > deadline)
                        return r < 0 ? r : error_set(err, -ETIMEDOUT, "libvirt's copy to '%s' does not end", d->to);
                r = job_sleep(j, END_RETRY_USEC, err);
                if (r < 0)
                        break;
        }
        return r;
}

static int settle_disk(Job *j, Move *m, MoveDisk *d, enum move_side *ret, struct storaged_error *err)
{
        GuestSwitch pair = { d->from, d->to, d->to_path, d->plan.format };
        AUTO(domain_deinit) Domain domain = { 0 };
        int r = end_copy(j, d, &domain, err);
        const Need *from = guest_find_drive(&domain.guest, d->from), *to = guest_find_drive(&domain.guest, d->to);

        if (r < 0)
                return r;
        *ret = outcome_of_libvirt(d, from, to, err);
        if (*ret != SIDE_TO)
                return *ret == SIDE_FROM ? 0 : err->code;
        /* A disk that was only hot-plugged is not in the definition. */
        if ((from && from->is_configured) || (to && to->is_configured))
                r = move_check_memory(str_set(&domain.guest.id, d->source.use.guest.id), err)
                            ?: job_guest_switch(j, &domain.guest, &pair, 1, err);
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

static int check_copy(Job *j, const MoveDisk *d, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain domain = { 0 };
        int r = read_running(j, d, &domain, err);

        if (r < 0)
                return r;
        return our_copy(&domain, d) ? 0 : fail_ended(d, err);
}

/* libvirt names a job only by its disk, so the call would also reach a job that has replaced ours. */
static int act_on_copy(Job *j, const MoveDisk *d, const char *op, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(domain_deinit) Domain domain = { 0 };
        int r = check_copy(j, d, err);

        if (r < 0)
                return r;
        r = act(j, d, op, 0, err);
        if (r < 0 && read_running(j, d, &domain, &ignored) >= 0 && !our_copy(&domain, d) &&
            !guest_find_drive(&domain.guest, d->to))
                return fail_ended(d, err);
        return r;
}

static int complete(Job *j, Move *m, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { &m->disks[0]->source.use.guest, PAUSE_MOVE };
        enum move_side sides[MOVE_DISKS_MAX];
        int r = job_guest_await_turn(j, &control, err);

        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = act_on_copy(j, d, "speed", err); /* no limit: the guest waits for the rest of the copy */
        if (r >= 0)
                r = job_guest_pause(j, &control, note_pause, m, err);
        MOVE_EACH_DISK_WHILE (d, m, r >= 0)
                r = act_on_copy(j, d, "pivot", err);
        return r < 0 ? r : settle_under(j, m, &control, sides, err);
}

const MirrorDriver mirror_libvirt = {
        .start = start,
        .poll = poll_copies,
        .set_speed = set_speed,
        .complete = complete,
        .settle = settle,
};
