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
        GuardState state;      /* what it has in common with `rules` is copied when it is saved */
        int directory;         /* locked */
        int quorum_check_file; /* holds rules.quorum_check_usec */
        int device;            /* -EBADF also while armed, if a restart has lost it */
        QuorumCheck *pulse;
        sd_event_source *timer;
        sd_event_source *channel, *statuses; /* of notes.c */
        bool has_unsent_notes;
        uint64_t wanted_usec; /* when the pulse was last asked for */
        bool is_saved, is_starving;
} Guard;

/* Continues where an earlier guard of this boot has ended. */
int guard_open(Guard *g, struct storaged_error *err);
void guard_close(Guard *g);
/* Replaces a file in its directory. */
int guard_write(const Guard *g, const char *name, const char *text);
int guard_save(Guard *g, struct storaged_error *err);
/* Starts the pulse and the timer. They end by themselves unless the guard is in charge. */
int guard_wake(Guard *g, struct storaged_error *err);
/* Applies the rules: pauses, kills, feeds. */
void guard_act(Guard *g);
/* Opens the device if need be, and sets its timeout. Only while it may be fed. `passed` as in device_arm(). */
int guard_arm(Guard *g, const char *device, unsigned timeout_s, int *passed, struct storaged_error *err);
void guard_drop_guest(Guard *g, size_t index);

/* notes.c */
int guard_notes_open(Guard *g);
void guard_notes_close(Guard *g);
/* Sends the notes that are due, and watches libvirt's status files from now on. */
void guard_notes_scan(Guard *g);
void guard_notes_tick(Guard *g);
/* The guest no longer waits for its note. */
void guard_release(Guard *g, GuardGuest *guest);

/* requests.c */
int guard_serve(Guard *g, struct storaged_error *err);
