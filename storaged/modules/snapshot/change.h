/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * One change of the snapshots of a guest's disks. For this room only.
 *
 * At every step the volumes, read by their names, have all that the guest has written. So no data needs the journal if
 * QEMU or the node dies. It tells the next storaged which guest to look at.
 */
#include "core/storage/limit.h"
#include "core/volume/operation-lock.h"
#include "core/volume/volume.h"
#include "modules/guest/control.h"
#include "modules/snapshot/layers.h"
#include "modules/snapshot/snapshot.h"
#include "wire/guest.h"
#include "wire/json-build.h"

typedef struct ChangeDisk {
        char *storage, *volname;
        char *device; /* its name for the guest's agent; NULL: no running guest has it */
        /* Not in the journal: */
        Layers layers;
        OpLock *hold;
        bool is_deactivated; /* for a rollback */
        int64_t ctime;       /* before it; or 0 */
} ChangeDisk;

typedef struct Change {
        char *id; /* of the guest */
        enum snapshot_action action;
        char *name, *user;
        int64_t bwlimit;
        json_object *process; /* the guest, as JSON */
        VEC(ChangeDisk) disks;
        bool has_paused;                            /* we have to resume the guest */
        bool may_be_frozen;                         /* we have to thaw it */
        bool is_in_place;                           /* in-place.c, or the guest is stopped */
        char *child_name, *child_link, *child_file; /* the newer snapshot that is being merged into this one; or NULL */
        uint64_t partial_until; /* not 0: the new snapshot may be on only some disks, and is no younger than this */
        /* Not in the journal: */
        Guest guest;
        GuestControl control;
        bool is_frozen;    /* for certain */
        bool is_cut_short; /* the guest has ended, or has lost a disk */
        ClusterLock *lock; /* of the volume, for the next call to it; or NULL */
} Change;

#define CHANGE_EACH_DISK(d, c) for (ChangeDisk *d = (c)->disks.items; d && d < (c)->disks.items + (c)->disks.n; d++)

/* --- change.c */
int change_new(const SnapshotRequest *request, const Guest *g, Change **ret, struct storaged_error *err);
int change_from_json(json_object *journal, Change **ret, struct storaged_error *err);
Change *change_free(Change *c);
DEFINE_CLEANUP(Change *, change_free)
int change_add_disk(Change *c, const DiskRef *n, struct storaged_error *err);
/* Until it is freed, nothing else changes, activates, migrates or moves its volumes. */
int change_hold(Core *core, Change *c, struct storaged_error *err);
/* -EBUSY if the guest has a journal. */
int change_check_first(Job *j, const Change *c, struct storaged_error *err);
int change_save(Job *j, const Change *c, struct storaged_error *err);
/* Before each disk gets a new snapshot. */
int change_announce_disk(Job *j, Change *c, struct storaged_error *err);
int change_forget(Job *j, const Change *c, struct storaged_error *err);

/* Whether its snapshots can change under a running guest. */
bool change_can_be_live(const Core *core, const char *volid);
int change_fault(const char *point, struct storaged_error *err);
/* An operation on the volume, and one of helpers/guest/stack.h. They take `args`. `ret` may be NULL. */
int change_call(Job *j, Change *c, const ChangeDisk *d, enum volume_op op, json_object *args, json_object **ret,
                struct storaged_error *err);
int change_ask(Job *j, const Change *c, const ChangeDisk *d, const char *op, json_object *args, json_object **ret,
               struct storaged_error *err);
/* Their short forms. */
int change_step(Job *j, Change *c, const ChangeDisk *d, const char *step, const char *image,
                struct storaged_error *err);
int change_tell(Job *j, const Change *c, const ChangeDisk *d, const char *op, struct storaged_error *err);
/* An action of the volume's storage. It gets `key`, unless `value` is NULL. */
int change_act(Job *j, const ChangeDisk *d, const char *action, const char *key, const char *value, json_object **ret,
               struct storaged_error *err);
/* Replace d->layers, or only what the guest has open. */
int change_read_layers(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err);
int change_read_open(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err);
int change_pause(Job *j, Change *c, struct storaged_error *err);
/* By the guest's agent, if it has one. */
int change_freeze(Job *j, Change *c, struct storaged_error *err);
int change_thaw(Job *j, Change *c, struct storaged_error *err);
/* Only if we have paused it. */
int change_resume(Job *j, Change *c, struct storaged_error *err);
/* Pauses the guest, to make it LAYERS_PINNED or LAYERS_BY_PATH. Takes `args`: further ones of "pin". */
int change_reopen(Job *j, Change *c, ChangeDisk *d, enum layers_match wanted, json_object *args,
                  struct storaged_error *err);

/* --- live.c: adds or removes the snapshot under the running guest. Takes `change`. A removal has one disk. */
int live_run(Job *j, Change *change, Limit *limit, struct storaged_error *err);

/* What can be known of a removal beforehand. */
int live_check_removal(Job *j, Change *c, ChangeDisk *d, struct storaged_error *err);

/* --- in-place.c: the same for disks without chains */
bool in_place_is_possible(const Core *core, const Guest *g, const DiskRef *n);
/* Whether QEMU has to make the change, rather than the storage. */
bool in_place_is_file(const Core *core, const ChangeDisk *d);
/* -EBUSY during a move or a migration. */
int in_place_check(Job *j, const ChangeDisk *d, struct storaged_error *err);
/* Takes `change`. */
int in_place_add(Job *j, Change *change, struct storaged_error *err);
/* After a crash that the guest has survived: removes the new snapshot, unless all disks have it. */
void in_place_drop_partial(Job *j, Change *c);
int in_place_remove(Job *j, Change *c, const ChangeDisk *d, struct storaged_error *err);

/* --- merge.c: has the guest merge the layer above the snapshot into it; reconcile_change() does the rest */
int merge_run(Job *j, Change *c, Limit *limit, struct storaged_error *err);

/* --- resize.c: enlarges the one disk of `c` */
int resize_run(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err);

/* --- rollback.c: for disks that are held, and have passed their checks */
int rollback_run(Job *j, Change *c, struct storaged_error *err);

/* --- reconcile.c */
/* Frees the layers that were replaced, and the spare room of that snapshot. A failure is only logged. */
void reconcile_space(Job *j, Change *c, const char *image);
/* For volumes that agree with the guest: one of libvirt returns to their paths, and the journal is removed. */
int reconcile_finish(Job *j, Change *c, struct storaged_error *err);
/* Makes the volumes agree with what the guest has open, resumes it, and removes the journal. */
int reconcile_change(Job *j, Change *c, struct storaged_error *err);
/* Repeats that in the background until it succeeds. Takes `c`. */
int reconcile_later(Core *core, Change *c);
