/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The guests that were paused by an I/O error when resume.c last looked, for the list of problems. */
#include "core/problem/problem.h"
#include "modules/guest/inventory.h"
#include "wire/volname.h"

typedef struct Pause {
        char *guest;
        char *why;                    /* it stays paused; or NULL */
        char storage[STORAGE_ID_MAX]; /* "": unknown */
        uint64_t first_usec, since;   /* when it was first seen: monotonic, and in seconds of the wall clock */
        bool lasts;
} Pause;

typedef struct Pauses {
        VEC(Pause) all;
        StrList lost_locks;    /* the guests that lost-locks.c has found, paused or not */
        json_object *readings; /* the agent's last answer to lost-locks.c; or NULL */
} Pauses;

/* Forgets the guests that run again or are gone. Call it after each look. 0 or -ENOMEM. */
int pauses_keep(Core *c, const Inventory *guests);
/* After pauses_keep(). `why` it stays paused; NULL: it may be resumed. 0 or -ENOMEM. */
int pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed);
/* The guest has continued, so its next pause is a new one. */
void pauses_forget(Core *c, const Guest *g);
bool pauses_has_lost_lock(const Core *c, const char *guest);
/* Adds the lost locks, and those pauses that are not just momentary. */
void pauses_report(Problems *list);
void pauses_end(Core *c);
