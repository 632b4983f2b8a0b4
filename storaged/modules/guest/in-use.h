/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The in-use check decides whether an operation may touch a volume that guests need. Everything that changes, moves or
 * destroys a volume calls this check.
 */
#include "core/config/config.h"
#include "modules/guest/inventory.h"

enum in_use_intent {
        IN_USE_RELEASE, /* this node gives the volume up */
        IN_USE_CHANGE,  /* the image changes, and its content stays: a snapshot, a resize */
        IN_USE_REWRITE, /* the volume's content changes: a rollback */
        IN_USE_FREE,
        IN_USE_RENAME,  /* the volume is renamed, or converted into a template */
        IN_USE_MOVE,    /* the move itself decides whether it can mirror a running guest's drive */
        IN_USE_DISCARD, /* the old copy that a move has left is deleted; nothing may refer to it */
};

enum in_use_verdict {
        IN_USE_PASS,
        IN_USE_WARN,   /* allowed with a warning, because the guest loses the volume */
        IN_USE_SWITCH, /* the guest's configuration has to change with the volume */
        IN_USE_REFUSE, /* the operation is refused; `err` names the guest and its drive */
};

/*
 * Judges the operation against each of the guest's references to the volume, and returns the strictest verdict. Stores
 * the deciding reference in *ret_disk_ref, unless that pointer is NULL.
 */
enum in_use_verdict in_use_judge(const Guest *g, const char *volid, enum in_use_intent intent,
                                 const DiskRef **ret_disk_ref, struct storaged_error *err);
/* Fails with -EBUSY, and names the guest's reference `n`, which has to go first. */
int in_use_refuse_configured(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err);
/* Refuses to free a disk that a stopped guest names. */
int in_use_refuse_unforced(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err);
/* Refuses to copy a disk of a running guest. */
int in_use_refuse_written(const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err);
/*
 * Fails with -EBUSY if a guest's use of the volume forbids the operation, or if the operation would break an overlay.
 * For a move, overlays are left to the move's planning, which reports them itself.
 */
int in_use_check(const Inventory *v, const char *volid, enum in_use_intent intent, struct storaged_error *err);
/*
 * Like in_use_check(), for a change of the volume's chain of snapshots. `deleted` is the id of a file that is removed,
 * or NULL.
 */
int in_use_check_chain(const Inventory *v, const char *volid, const char *deleted, struct storaged_error *err);
/*
 * Fails with -EBUSY if the volume's snapshot `name` belongs to a guest snapshot that libvirt has made. libvirt would
 * keep listing that snapshot after its data was gone.
 */
int in_use_check_snapshot(const Inventory *v, const char *volid, const char *name, struct storaged_error *err);
/*
 * Returns -EBUSY if a guest opens the volume by a path other than `path`, because QEMU would look for the volume's
 * snapshots beside that other path. Does no I/O.
 */
int in_use_check_paths(const Inventory *v, const char *volid, const char *path, struct storaged_error *err);

/*
 * Reads as much of the inventory as the intent needs, and runs the in-use check. Asks only `node`, unless that is NULL.
 */
int job_check_in_use(Job *j, const char *volid, const char *node, enum in_use_intent intent,
                     struct storaged_error *err);
InventoryQuery in_use_get_query(const char *volid, enum in_use_intent intent);
/*
 * Completes the in-use check under the volume's lock. `v` has the guests that were read before the lock was taken (enum
 * inventory_part). This function adds the rest, and checks them all.
 */
int job_check_in_use_locked(Job *j, const InventoryQuery *query, enum in_use_intent intent, Inventory *v,
                            struct storaged_error *err);

/*
 * Returns -EBUSY if a guest would lose a volume because the storage's new definition `next` has another pool, namespace
 * or directory. Defined in in-use-storage.c.
 */
int job_check_place_in_use(Job *j, const StorageConfig *next, struct storaged_error *err);
/* -EBUSY if a guest would not start unless its host activated a volume of that storage at boot. */
int job_check_boot_in_use(Job *j, const char *storage, struct storaged_error *err);
/* Like job_check_boot_in_use(), but mounts and other processes don't count. */
int job_check_guests_activate(Job *j, const char *storage, struct storaged_error *err);
