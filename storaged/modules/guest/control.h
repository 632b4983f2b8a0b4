/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The one way to pause and resume a guest. Whoever pauses it has its turn until the guest is resumed, so nobody else
 * in this daemon resumes it in between. The caller's journal remembers the pause across a crash.
 */
#include "modules/guest/agent.h"

enum pause_reason {
        PAUSE_IO_ERROR, /* QEMU has paused it, and we only resume it */
        PAUSE_MOVE,
        PAUSE_SNAPSHOT,
        PAUSE_TEMP_EXTENSION,
        PAUSE_MIGRATION,
        PAUSE_FREEZE,
};

/* Set the first three members. */
typedef struct GuestControl {
        const Guest *guest;
        enum pause_reason reason;
        QmpHold *monitor; /* or NULL */
        ClusterLock *turn;
} GuestControl;

enum run_state {
        RUN_RUNNING,
        RUN_PAUSED,  /* on request */
        RUN_STALLED, /* by an I/O error: it is resumed when the storage is back, but not during somebody's turn */
        RUN_OTHER,   /* it may continue without a request, or never */
};

/* Gives the turn up, and leaves the guest as it is. */
void guest_control_deinit(GuestControl *c);
/* The others do this by themselves. Call it before you hold the monitor, which the present holder may need. */
int job_guest_await_turn(Job *j, GuestControl *c, struct storaged_error *err);
/* An enum run_state, or an error. */
int job_guest_get_state(Job *j, const GuestControl *c, struct storaged_error *err);
/* If the guest runs, calls `note` and pauses it. `note` may be NULL; it records that the caller has to resume it. */
int job_guest_pause(Job *j, GuestControl *c, job_part note, void *data, struct storaged_error *err);
/* Ends the turn. -EALREADY: the guest is not paused for such a reason; -EBUSY: it is being migrated or saved. */
int job_guest_resume(Job *j, GuestControl *c, struct storaged_error *err);
