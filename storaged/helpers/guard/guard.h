/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state of storaged-guard. */
#include "cluster/quorum-check.h"
#include "modules/ha-state/rules/guard.h"
#include "wire/protocol/guard-protocol.h"

typedef struct Guard {
        const char *root;
        sd_event *event;
        HaGuard rules;
        GuardState state;      /* the saved state; guard_save() first updates it from `rules` */
        int directory;         /* the guard's directory, locked against a second guard */
        int quorum_check_file; /* the file that stores rules.quorum_check_usec */
        int device;            /* the watchdog, or -EBADF; it may still be armed if a restart lost the descriptor */
        QuorumCheck *quorum_check;
        sd_event_source *timer;
        /* The event sources for incoming messages about guests' disks, and for changes of libvirt's status files. */
        sd_event_source *channel, *statuses;
        bool has_unsent_notes;
        uint64_t wanted_usec; /* when quorum checks were last requested */
        bool is_saved, is_unfed;
} Guard;

/* Loads the saved state, and continues where an earlier guard of this boot has ended. */
int guard_open(Guard *g, struct storaged_error *err);
void guard_close(Guard *g);
/* Replaces a file in the guard's directory. */
int guard_write(const Guard *g, const char *name, const char *text);
int guard_save(Guard *g, struct storaged_error *err);
/* Starts the quorum checks and the timer. Both end by themselves unless the guard is in charge of the watchdog. */
int guard_wake(Guard *g, struct storaged_error *err);
/* Pauses or kills the guests and feeds the watchdog, as ha_guard_judge() decides. */
void guard_act(Guard *g);
/*
 * Opens the watchdog if necessary, and sets its timeout. Call this only while the watchdog may be fed. `passed` is a
 * descriptor from storaged, or -EBADF.
 */
int guard_arm(Guard *g, const char *device, unsigned timeout_s, int *passed, struct storaged_error *err);
/*
 * Stops and closes the watchdog. One that can't be stopped stays open. With `may_be_running`, it is opened first if
 * necessary: systemd drops the descriptor when the unit is stopped, and the next guard opens it only to feed it.
 */
int guard_stop_watchdog(Guard *g, bool may_be_running, struct storaged_error *err);
void guard_drop_guest(Guard *g, size_t index);

/* --- notes that tell the other nodes which disks a guest uses (notes.c) */
int guard_notes_open(Guard *g);
void guard_notes_close(Guard *g);
/*
 * Sends the pending messages that tell the other nodes which disks the guests use, and starts to watch libvirt's status
 * files.
 */
void guard_notes_scan(Guard *g);
void guard_notes_tick(Guard *g);
/* Ends the freeze in which a guest waits until the list of its disks has reached the other nodes. */
void guard_release(Guard *g, GuardGuest *guest);

/* Listens for storaged's requests (requests.c). */
int guard_serve(Guard *g, struct storaged_error *err);
