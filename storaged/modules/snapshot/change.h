/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A Change is one operation on the snapshots of a guest's disks. This header is private to the module.
 *
 * At every step of a change, opening a volume by its name gives all the data that the guest has written. So if QEMU or
 * the node dies, no data depends on the change's journal. The journal only tells a restarted storaged which guest has
 * an unfinished change.
 */
#include "core/storage/limit.h"
#include "core/volume/operation-lock.h"
#include "core/volume/volume.h"
#include "modules/guest-control/control.h"
#include "modules/snapshot/layers.h"
#include "modules/snapshot/snapshot.h"
#include "wire/guest.h"
#include "wire/json-build.h"

typedef struct ChangeDisk {
        char *storage, *volname;
        char *device; /* the disk's name in QEMU or libvirt; NULL if no running guest has the disk */
        /* The following members are not in the journal. */
        Layers layers;
        OpLock *op_lock;
        bool has_switched;   /* this job has seen the guest leave its merged top layer, and `layers` shows that */
        bool is_deactivated; /* a rollback has deactivated the volume, and has to activate it again */
        int64_t ctime;       /* the file's ctime before a rollback, or 0 */
} ChangeDisk;

typedef struct Change {
        char *id; /* the guest's id */
        enum snapshot_action action;
        char *name, *user;
        int64_t bwlimit;
        json_object *process; /* the guest, as JSON */
        VEC(ChangeDisk) disks;
        bool has_paused;    /* the change has to resume the guest */
        bool may_be_frozen; /* the change has to thaw the guest's file systems */
        bool had_agent;     /* the guest's agent was connected before the freeze */
        bool is_in_place;   /* the guest keeps the images that it has open (in-place.c), or is stopped */
        /* The newer snapshot that is being merged into the snapshot `name`, or NULL. */
        char *child_name, *child_link, *child_file;
        /* If not 0, the new snapshot may exist on only some disks, and was taken no later than this time. */
        uint64_t partial_until;
        /* The following members are not in the journal. */
        Guest guest;
        GuestControl control;
        bool is_frozen;    /* the guest's file systems are known to be frozen */
        bool is_cut_short; /* the guest has ended, or has lost a disk */
        ClusterLock *lock; /* the volume's lock, which is passed to the next volume operation, or NULL */
} Change;

#define CHANGE_EACH_DISK(d, c) for (ChangeDisk *d = (c)->disks.items; d && d < (c)->disks.items + (c)->disks.n; d++)

/* --- change.c: the journal of a change, and calls to the storage and the guest */
int change_new(const SnapshotRequest *request, const Guest *g, Change **ret, struct storaged_error *err);
int change_from_json(json_object *journal, Change **ret, struct storaged_error *err);
Change *change_free(Change *c);
DEFINE_CLEANUP(Change *, change_free)
int change_add_disk(Change *c, const DiskRef *n, struct storaged_error *err);
/*
 * Takes an operation lock on each volume. Until the change is freed, nothing else changes, activates, migrates or moves
 * the volumes.
 */
int change_lock_volumes(Core *core, Change *c, struct storaged_error *err);
/* Returns -EBUSY if the guest has the journal of an unfinished change. */
int change_check_no_journal(Job *j, const Change *c, struct storaged_error *err);
int change_save(Job *j, const Change *c, struct storaged_error *err);
/* Journals that the new snapshot may exist on only some disks. Call it before each disk gets the snapshot. */
int change_announce_disk(Job *j, Change *c, struct storaged_error *err);
int change_remove_journal(Job *j, const Change *c, struct storaged_error *err);

/* Returns true if the volume is a qcow2 chain whose snapshots can change under a running guest. */
bool change_can_be_live(const Core *core, const char *volid);
int change_fault(const char *point, struct storaged_error *err);
/* Runs a volume operation on the disk. Takes the reference to `args`. `ret` may be NULL. */
int change_call_volume(Job *j, Change *c, const ChangeDisk *d, enum volume_op op, json_object *args, json_object **ret,
                       struct storaged_error *err);
/* Runs an operation of helpers/guest/stack.h on the guest's disk. Takes the reference to `args`. `ret` may be NULL. */
int change_call_guest(Job *j, const Change *c, const ChangeDisk *d, const char *op, json_object *args,
                      json_object **ret, struct storaged_error *err);
/* Makes the storage run one step on the disk's chain of images (VOLUME_STEP_CHAIN). */
int change_step(Job *j, Change *c, const ChangeDisk *d, const char *step, const char *image,
                struct storaged_error *err);
/* Runs an operation of helpers/guest/stack.h that has neither arguments nor a result. */
int change_run_in_guest(Job *j, const Change *c, const ChangeDisk *d, const char *op, struct storaged_error *err);
/* Runs an action of the volume's storage. The action gets the parameter `key`, unless `value` is NULL. */
int change_run_action(Job *j, const ChangeDisk *d, const char *action, const char *key, const char *value,
                      json_object **ret, struct storaged_error *err);
/* Reads d->layers again, from the storage and from the guest. */
int change_read_layers(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err);
/* Reads again which images the guest has open, into d->layers. */
int change_read_open(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err);
int change_pause(Job *j, Change *c, struct storaged_error *err);
/* Freezes the file systems of a libvirt guest through its guest agent, if the guest has an agent. */
int change_freeze(Job *j, Change *c, struct storaged_error *err);
int change_thaw(Job *j, Change *c, struct storaged_error *err);
/* Resumes the guest if this change has paused it. */
int change_resume(Job *j, Change *c, struct storaged_error *err);
/*
 * Pauses the guest, and makes it reopen the disk's images. With LAYERS_PINNED, it opens them through links that survive
 * a rename. With LAYERS_BY_PATH, it opens them by their normal paths. `args` has further arguments for the guest
 * helper's operation "pin"; this function takes ownership of it.
 */
int change_reopen(Job *j, Change *c, ChangeDisk *d, enum layers_match wanted, json_object *args,
                  struct storaged_error *err);

/* --- live.c: adding and removing snapshots in the image chains of a running guest */
/* Adds or removes the snapshot under the running guest. Takes ownership of `change`. A removal has only one disk. */
int live_run(Job *j, Change *change, Limit *limit, struct storaged_error *err);

/* Checks, as far as possible in advance, that the snapshot can be removed from the disk. */
int live_check_removal(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err);

/* --- in-place.c: snapshots of a running guest whose disks have no chains */
bool in_place_is_possible(const Core *core, const Guest *g, const DiskRef *n);
/* Returns true if the disk is a file, so that QEMU has to make the change instead of the storage. */
bool in_place_is_file(const Core *core, const ChangeDisk *d);
/* Returns -EBUSY while the volume is being moved or migrated. */
int in_place_check(Job *j, const ChangeDisk *d, struct storaged_error *err);
/* Takes the snapshot of all disks while the guest is paused. Takes ownership of `change`. */
int in_place_add(Job *j, Change *change, struct storaged_error *err);
/*
 * Removes the new snapshot unless all disks have it. This cleans up after storaged has crashed during the snapshot
 * while the guest kept running.
 */
void in_place_drop_partial(Job *j, Change *c);
int in_place_remove(Job *j, Change *c, const ChangeDisk *d, struct storaged_error *err);

/* --- merge.c: merging layers to delete a running guest's snapshot */
/* Makes QEMU merge the layer above the snapshot into the snapshot's image. reconcile_change() finishes the removal. */
int merge_run(Job *j, Change *c, Limit *limit, struct storaged_error *err);

/* --- resize.c: enlarging a running guest's disk */
/* Enlarges the change's only disk under its running guest. */
int resize_run(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err);

/* --- rollback.c: rolling a guest's disks back to a snapshot */
/* Rolls all disks back. The disks must have their operation locks, and must have passed their checks. */
int rollback_run(Job *j, Change *c, struct storaged_error *err);
/* Keeps the guest from starting until its disks are rolled back. After a crash, the rollback must be repeated. */
int rollback_bar_start(Job *j, Change *c, struct storaged_error *err);

/* --- reconcile.c: finishing a change after success, a failure or a crash */
/* Frees the layers that were replaced, and the spare space of the snapshot `image`. A failure is only logged. */
void reconcile_space(Job *j, Change *c, const char *image);
/*
 * Completes a snapshot change once the volumes' image chains match the images that the guest has open. Corrects a
 * libvirt guest's stored definition, and removes the change's journal.
 */
int reconcile_finish(Job *j, Change *c, struct storaged_error *err);
/* Makes the volumes agree with what the guest has open, resumes the guest, and removes the journal. */
int reconcile_change(Job *j, Change *c, struct storaged_error *err);
/* Repeats reconcile_change() in the background until it succeeds. Takes ownership of `c`. */
int reconcile_later(Core *core, Change *c);
