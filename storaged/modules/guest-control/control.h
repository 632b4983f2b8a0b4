/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pauses and resumes guests. Whoever pauses a guest holds that guest's pause lock, also called its "turn", until the
 * guest is resumed. So nobody else in this daemon resumes the guest in between. To survive a crash, the caller must
 * record the pause in its own on-disk journal.
 */
#include "modules/guest/agent.h"

enum pause_reason {
        PAUSE_IO_ERROR, /* QEMU has paused the guest, and storaged only resumes it */
        PAUSE_MOVE,
        PAUSE_SNAPSHOT,
        PAUSE_TEMP_EXTENSION,
        PAUSE_MIGRATION,
        PAUSE_FREEZE,
        PAUSE_UNSAFE_DISK,
        PAUSE_OUTAGE,
};

/* One pause of a guest. The caller sets the first three members. */
typedef struct GuestControl {
        const Guest *guest;
        enum pause_reason reason;
        QmpHold *monitor; /* optional: a connection to the monitor that stays open */
        ClusterLock *turn;
        uint64_t paused_usec; /* when job_guest_pause() has paused the guest, or 0 */
} GuestControl;

enum run_state {
        RUN_RUNNING,
        RUN_PAUSED,  /* paused on request */
        RUN_STALLED, /* paused by an I/O error, until the storage is back and the pause lock is free */
        RUN_OTHER,   /* any other state, which may end by itself or never */
};

/* Releases the guest's pause lock (its turn), without pausing or resuming the guest. */
void guest_control_deinit(GuestControl *c);
/*
 * Takes the guest's pause lock (its turn), as pausing and resuming do. Call this before holding the monitor, which the
 * lock's present holder may need.
 */
int job_guest_await_turn(Job *j, GuestControl *c, struct storaged_error *err);
/* Returns the guest's enum run_state, or an error. */
int job_guest_get_state(Job *j, const GuestControl *c, struct storaged_error *err);
/*
 * Pauses the guest if it is running. Before that, calls the optional callback `note`, in which the caller can record
 * that it must resume the guest.
 */
int job_guest_pause(Job *j, GuestControl *c, job_part note, void *data, struct storaged_error *err);
/*
 * Resumes the guest, and releases its pause lock. Returns -EALREADY if the guest is not paused for the reason given in
 * `c`, and -EBUSY if it is being migrated or saved.
 */
int job_guest_resume(Job *j, GuestControl *c, struct storaged_error *err);
