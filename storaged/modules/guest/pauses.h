/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The guests that were paused by an I/O error when resume.c last looked, for the list of problems. */
#include "core/problem/problem.h"
#include "modules/guest/inventory.h"
#include "wire/volname.h"

typedef struct Pause {
        char *guest;
        char *why;                    /* why the guest stays paused; or NULL */
        char storage[STORAGE_ID_MAX]; /* the storage that has failed, or "" if that is unknown */
        uint64_t first_usec, since;   /* when the pause was first seen: monotonic, and in seconds of the wall clock */
        bool lasts;
} Pause;

typedef struct Pauses {
        VEC(Pause) all;
        StrList lost_locks;    /* the guests that have lost NFS file locks, whether paused or not */
        json_object *readings; /* the helper's last results of the test reads for lost NFS locks; or NULL */
} Pauses;

/* Forgets the guests that run again or are gone. Call this after each inventory. Returns 0 or -ENOMEM. */
int pauses_keep(Core *c, const Inventory *guests);
/*
 * Records why the guest stays paused; `why` is NULL if it may be resumed. Call pauses_keep() first. Returns 0 or
 * -ENOMEM.
 */
int pauses_note(Core *c, const Guest *g, const char *why, bool is_resumed);
/* Forgets a guest that has continued, so that its next pause counts as a new one. */
void pauses_forget(Core *c, const Guest *g);
bool pauses_has_lost_lock(const Core *c, const char *guest);
/* Adds problems for the guests that have lost NFS file locks, and for those that are paused for more than a moment. */
void pauses_report(Problems *list);
void pauses_end(Core *c);
