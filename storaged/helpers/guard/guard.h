/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state of storaged-guard. */
#include "cluster/pulse.h"
#include "core/ha/rules/guard.h"
#include "wire/protocol/guard-protocol.h"

typedef struct Guard {
        const char *root;
        sd_event *event;
        HaGuard rules;
        GuardState state; /* what it has in common with `rules` is copied when it is saved */
        int directory;    /* locked */
        int pulse_file;   /* holds rules.pulse_usec */
        int device;       /* -EBADF also while armed, if a restart has lost it */
        Pulse *pulse;
        sd_event_source *timer;
        uint64_t wanted_usec; /* when the pulse was last asked for */
        bool is_saved, is_starving;
} Guard;

/* Continues where an earlier guard of this boot has ended. */
int guard_open(Guard *g, struct storaged_error *err);
void guard_close(Guard *g);
int guard_save(Guard *g, struct storaged_error *err);
/* Starts the pulse and the timer. They end by themselves unless the guard is in charge. */
int guard_wake(Guard *g, struct storaged_error *err);
/* Applies the rules: pauses, kills, feeds. */
void guard_act(Guard *g);
/* Opens the device if need be, and sets its timeout. Only while it may be fed. `passed` as in device_arm(). */
int guard_arm(Guard *g, const char *device, unsigned timeout_s, int *passed, struct storaged_error *err);
void guard_drop_guest(Guard *g, size_t index);

/* requests.c */
int guard_serve(Guard *g, struct storaged_error *err);
