/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The guard: may this be done to a volume that guests need? Whatever changes, moves or destroys a volume asks here. */
#include "core/guest/inventory.h"

enum guard_intent {
        GUARD_RELEASE, /* this node gives it up */
        GUARD_CHANGE,  /* its image changes, and its content stays: a snapshot, a resize */
        GUARD_REWRITE, /* its content changes: a rollback */
        GUARD_FREE,
        GUARD_RENAME,  /* also into a template */
        GUARD_MOVE,    /* the move itself decides whether it can mirror a running guest's drive */
        GUARD_DISCARD, /* the old copy that a move has left: nobody may refer to it */
};

enum guard_verdict {
        GUARD_PASS,
        GUARD_WARN,   /* the guest is left without it */
        GUARD_SWITCH, /* the guest's configuration has to change with it */
        GUARD_REFUSE, /* `err` names the guest and the slot */
};

/* Pure. The verdict on one guest is the gravest on any of its needs; *ret_need (or NULL) gets that need. */
enum guard_verdict guard_judge(const Guest *g, const char *volid, enum guard_intent intent, const Need **ret_need,
                               struct storaged_error *err);
/* Pure. -EBUSY if one of the guests refuses. */
int guard_check(const Inventory *v, const char *volid, enum guard_intent intent, struct storaged_error *err);

/*
 * Reads as much of the inventory as the intent needs, and checks it. `node`: the one whose volume it is, if its storage
 * is not shared; NULL: this one. *ret (or NULL) gets the guests, also after a refusal.
 */
int job_guard(Job *j, const char *volid, const char *node, enum guard_intent intent, Inventory *ret,
              struct storaged_error *err);

/* guard-volume.c: CoreEvents.guard_volume */
void guard_volume(VolumeJob *request);
