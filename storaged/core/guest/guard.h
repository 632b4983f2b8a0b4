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
/* Pure. -EBUSY if one of the guests refuses, or an overlay would break; the plan of a move reports those itself. */
int guard_check(const Inventory *v, const char *volid, enum guard_intent intent, struct storaged_error *err);
/* Pure. The same for a change of the volume's chain of snapshots. `deleted` (or NULL): the id of a file that goes. */
int guard_check_chain(const Inventory *v, const char *volid, const char *deleted, struct storaged_error *err);
/* Pure. -EBUSY if a guest opens the volume by another path: QEMU would look for its snapshots beside that one. */
int guard_check_paths(const Inventory *v, const char *volid, const char *path, struct storaged_error *err);

/* Reads as much of the inventory as the intent needs, and checks it. `node` (or NULL): asks only that one. */
int job_guard(Job *j, const char *volid, const char *node, enum guard_intent intent, struct storaged_error *err);
InventoryQuery guard_get_query(const char *volid, enum guard_intent intent);
/* The second of two parts (enum inventory_part): adds to the guests of the first one, and checks them all. */
int job_guard_under_lock(Job *j, const InventoryQuery *query, enum guard_intent intent, Inventory *v,
                         struct storaged_error *err);

/* guard-volume.c: CoreEvents.guard_volume, which is called before the operation's lock is taken, and again under it. */
void guard_volume(VolumeJob *request);
