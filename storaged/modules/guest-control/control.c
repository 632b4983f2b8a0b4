/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pauses and resumes guests by calls to the helper programs, which handle them in helpers/guest/control.c and
 * helpers/guest/libvirt/control.c.
 */
#include "modules/guest-control/control.h"

#include <assert.h>

#include "base/clock.h"
#include "base/try.h"
#include "cluster/lock.h"
#include "modules/guest-control/clock.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define RELEASE_POLL_USEC (250 * USEC_PER_MSEC)
/*
 * How long one attempt to resume waits for QEMU to release the guest's memory. The wait is short because other guests
 * are waiting, and the next attempt continues it.
 */
#define RELEASE_WAIT_USEC (10 * USEC_PER_SEC)

static const struct {
        const char *state; /* QEMU's state from which the guest is resumed */
        unsigned wait_s;   /* how long to wait for the guest's pause lock */
} reasons[] = {
        [PAUSE_IO_ERROR] = { "io-error", 30 },  [PAUSE_MOVE] = { "paused", 600 },
        [PAUSE_SNAPSHOT] = { "paused", 60 },    [PAUSE_TEMP_EXTENSION] = { "paused", 1 },
        [PAUSE_MIGRATION] = { "paused", 60 },   [PAUSE_FREEZE] = { "paused", 1 },
        [PAUSE_UNSAFE_DISK] = { "paused", 60 }, [PAUSE_OUTAGE] = { "paused", 5 },
};

void guest_control_deinit(GuestControl *c)
{
        c->turn = cluster_lock_release(c->turn);
}

int job_guest_await_turn(Job *j, GuestControl *c, struct storaged_error *err)
{
        char name[64];

        if (c->turn)
                return 0;
        if (c->guest->owner == GUEST_LIBVIRT)
                (void) snprintf(name, sizeof(name), "pause-%s", c->guest->uuid ?: "");
        else
                (void) snprintf(name, sizeof(name), "pause-%ju", (uintmax_t) c->guest->pid);
        return job_lock(j, name, true, reasons[c->reason].wait_s * USEC_PER_SEC, &c->turn, err);
}

int job_guest_get_state(Job *j, const GuestControl *c, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        TRY(job_guest_agent(j, c->guest, c->monitor, "state", json_empty_object(), &answer, err));
        const char *status = json_get_string(answer, "status");

        if (str_eq(status, "io-error"))
                return RUN_STALLED;
        if (str_eq(status, "running"))
                return RUN_RUNNING;
        return str_eq(status, "paused") ? RUN_PAUSED : RUN_OTHER;
}

int job_guest_pause(Job *j, GuestControl *c, job_part note, void *data, struct storaged_error *err)
{
        assert(c->reason != PAUSE_IO_ERROR);
        TRY(job_guest_await_turn(j, c, err));
        if (TRY(job_guest_get_state(j, c, err)) != RUN_RUNNING)
                return 0;
        if (note)
                TRY(note(j, data, err));
        c->paused_usec = now_usec();
        return job_guest_agent(j, c->guest, c->monitor, "suspend", json_empty_object(), NULL, err);
}

static int ask_to_resume(Job *j, const GuestControl *c, json_object **ret, struct storaged_error *err)
{
        json_object *args = JSON_OBJECT(J_STRING("from", reasons[c->reason].state));

        if (c->reason == PAUSE_IO_ERROR && c->guest->owner == GUEST_PVE)
                JSON_SET(args, J_UINT("vmid", c->guest->vmid),
                         J_BOOLEAN("release", guest_state_is_after_save(c->guest->state)));
        return job_guest_agent(j, c->guest, c->monitor, "resume", args, ret, err);
}

/* Asks the guest's helper to resume it, and repeats that while QEMU is still releasing the guest's memory. */
static int resume_in_turn(Job *j, GuestControl *c, json_object **answer, struct storaged_error *err)
{
        uint64_t end_usec;

        TRY(job_guest_await_turn(j, c, err));
        TRY(ask_to_resume(j, c, answer, err));
        end_usec = now_usec() + RELEASE_WAIT_USEC;
        while (str_eq(json_get_string(*answer, "status"), "releasing") && now_usec() < end_usec) {
                json_object_put(TAKE(*answer));
                TRY(job_sleep(j, RELEASE_POLL_USEC, err));
                TRY(ask_to_resume(j, c, answer, err));
        }
        return 0;
}

int job_guest_resume(Job *j, GuestControl *c, struct storaged_error *err)
{
        const char *from = reasons[c->reason].state, *found;
        AUTO_JSON *answer = NULL;
        int r = resume_in_turn(j, c, &answer, err);

        guest_control_deinit(c);
        found = json_get_string(answer, "status");
        TRY(r);
        if (str_eq(found, from)) {
                clock_follow_pause(job_get_core(j), c->guest, c->paused_usec);
                return 0;
        }
        if (str_eq(found, "migrating"))
                return error_set(err, -EBUSY, MSG(IT_IS_BEING_MIGRATED, "it is being migrated"));
        if (str_eq(found, "saving"))
                return error_set(err, -EBUSY,
                                 MSG(PVE_CHANGING_SNAPSHOTS_HIBERNATING,
                                     "Proxmox VE is changing its snapshots, or hibernating it"));
        if (str_eq(found, "releasing"))
                return error_set(err, -EBUSY,
                                 MSG(QEMU_READ_MEMORY_ONCE, "QEMU has to read its memory once more: wait for that"));
        return error_set(err, -EALREADY, MSG(STATE_HAS_CHANGED_MEANWHILE, "its state has changed meanwhile"));
}
