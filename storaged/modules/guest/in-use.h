/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The in-use check: may this be done to a volume that guests need? Whatever changes, moves or destroys a volume asks
 * here. */
#include "core/config/config.h"
#include "modules/guest/inventory.h"

enum in_use_intent {
        IN_USE_RELEASE, /* this node gives it up */
        IN_USE_CHANGE,  /* its image changes, and its content stays: a snapshot, a resize */
        IN_USE_REWRITE, /* its content changes: a rollback */
        IN_USE_FREE,
        IN_USE_RENAME,  /* also into a template */
        IN_USE_MOVE,    /* the move itself decides whether it can mirror a running guest's drive */
        IN_USE_DISCARD, /* the old copy that a move has left: nobody may refer to it */
};

enum in_use_verdict {
        IN_USE_PASS,
        IN_USE_WARN,   /* the guest is left without it */
        IN_USE_SWITCH, /* the guest's configuration has to change with it */
        IN_USE_REFUSE, /* `err` names the guest and the slot */
};

/* Pure. The verdict on one guest is the gravest on any of its needs; *ret_need (or NULL) gets that need. */
enum in_use_verdict in_use_judge(const Guest *g, const char *volid, enum in_use_intent intent,
                                 const DiskRef **ret_disk_ref, struct storaged_error *err);
/* Pure. -EBUSY if one of the guests refuses, or an overlay would break; the plan of a move reports those itself. */
int in_use_check(const Inventory *v, const char *volid, enum in_use_intent intent, struct storaged_error *err);
/* Pure. The same for a change of the volume's chain of snapshots. `deleted` (or NULL): the id of a file that goes. */
int in_use_check_chain(const Inventory *v, const char *volid, const char *deleted, struct storaged_error *err);
/* Pure. -EBUSY if that snapshot of the volume is part of one that libvirt has made, and would go on listing. */
int in_use_check_snapshot(const Inventory *v, const char *volid, const char *name, struct storaged_error *err);
/* Pure. -EBUSY if a guest opens the volume by another path: QEMU would look for its snapshots beside that one. */
int in_use_check_paths(const Inventory *v, const char *volid, const char *path, struct storaged_error *err);

/* Reads as much of the inventory as the intent needs, and checks it. `node` (or NULL): asks only that one. */
int job_check_in_use(Job *j, const char *volid, const char *node, enum in_use_intent intent,
                     struct storaged_error *err);
InventoryQuery in_use_get_query(const char *volid, enum in_use_intent intent);
/* The second of two parts (enum inventory_part): adds to the guests of the first one, and checks them all. */
int job_check_in_use_locked(Job *j, const InventoryQuery *query, enum in_use_intent intent, Inventory *v,
                            struct storaged_error *err);

/* in-use-storage.c: -EBUSY if a guest would lose a volume by the storage's new pool, namespace or directory. */
int job_check_place_in_use(Job *j, const StorageConfig *next, struct storaged_error *err);
/* -EBUSY if a guest would not start unless its host activated a volume of that storage at boot. */
int job_check_boot_in_use(Job *j, const char *storage, struct storaged_error *err);
/* The same, but mounts and other processes don't count. */
int job_check_guests_activate(Job *j, const char *storage, struct storaged_error *err);

/* in-use-volume.c: CoreEvents.check_in_use, which is called before the operation's lock is taken, and again under it.
 */
void check_in_use(VolumeJob *request);
