/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Extends one thin volume, on all nodes that have it active. */
#include "core/job/job.h"
#include "core/storage/action.h"
#include "host/worker.h"

#define THIN_ACTION_LIST "thin-list"

/* A call about one thin volume. Everything is borrowed, and must outlive the waits. */
typedef struct ThinCall {
        Worker **worker; /* the caller's own worker, so that growth waits for no other call; started if NULL */
        const char *storage, *volname;
        const char *uuid; /* the UUID of the volume's device; or NULL */
        bool is_for_guest;
        /*
         * With is_for_guest: the extension is for a snapshot merge, and may use even that part of the volume group's
         * reserve which guests may not.
         */
        bool is_for_merge;
        /*
         * With is_for_guest: the disk still has free space, so the extension must not use the volume group's reserve.
         */
        bool is_early;
        bool is_loan;     /* with is_for_guest: the writer can't wait, and gets none of the volume group's reserve */
        bool is_outgrown; /* the image needs more space than the full size that is recorded in LVM */
        bool has_locks;   /* the storage has its own locks, so the cluster's lock is needed only during a migration */
        /*
         * With is_for_guest: a larger size, which the volume gets as far as the group has ample space for n_busy such
         * disks; or 0. A migrating volume gets no lead.
         */
        uint64_t lead_bytes;
        unsigned n_busy;
        bool has_rivals; /* other disks may need extensions, so this one fails early if its own lock is busy */
        bool may_defer;  /* in a batch: the volume may be extended later, together with the others */
} ThinCall;

/* The locks that several extensions on one storage share. The first extension takes them. Begin with a zeroed struct.
 */
typedef struct ThinBatch {
        ClusterLock *lock;
        uint64_t locked_usec;  /* when the lock was taken */
        json_object *deferred; /* the volumes that are locked and checked, and wait for job_thin_finish_batch() */
        bool is_bypass;        /* the lock is not the storage's, whose holder hangs */
} ThinBatch;

enum {
        THIN_E_LATER = 1, /* the volume can't join this batch; nothing was changed */
        THIN_E_DEFERRED,  /* the volume waits for job_thin_finish_batch() */
};

/* Releases the locks. */
void thin_batch_deinit(ThinBatch *b);
/* Whether another extension can join the batch, which still holds its locks and is not full. */
bool thin_batch_is_open(const ThinBatch *b);

/* Runs an action of the plugin on this node. `lock` is the storage's lock if the caller holds it, else NULL. */
int job_thin_act(Job *j, const ThinCall *call, const JobAction *a, ClusterLock *lock, json_object **ret,
                 struct storaged_error *err);
/* Waits until the storage's LUNs answer. Call this before taking the storage's lock. */
int job_thin_await(Job *j, const ThinCall *call, struct storaged_error *err);
/* Runs a read-only action of the plugin. call->volname may be NULL. */
int job_thin_ask(Job *j, const ThinCall *call, const char *action, json_object **ret, struct storaged_error *err);
/* Extends the volume. *ret is the new size of this node's device, which for a guest may be less than `bytes`. */
int job_thin_extend(Job *j, const ThinCall *call, uint64_t bytes, uint64_t *ret, struct storaged_error *err);
/* The same as a part of a batch. May return THIN_E_DEFERRED, or THIN_E_LATER unless the extension is the first. */
int job_thin_extend_in_batch(Job *j, ThinBatch *batch, const ThinCall *call, uint64_t bytes, uint64_t *ret,
                             struct storaged_error *err);
/*
 * Extends the batch's deferred volumes. `call` only names the worker and the storage. *ret has a member for each volume
 * that there was time for: {VOLUME: {"size"}}, or after a failure {VOLUME: {"errno", "error"}}.
 */
int job_thin_finish_batch(Job *j, const ThinBatch *batch, const ThinCall *call, json_object **ret,
                          struct storaged_error *err);
