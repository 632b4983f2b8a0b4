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
        bool is_outgrown; /* the image needs more space than the full size that is recorded in LVM */
        bool has_locks;   /* the storage has its own locks, so the cluster's lock is needed only during a migration */
} ThinCall;

/* Runs an action of the plugin on this node. `lock` is the storage's lock if the caller holds it, else NULL. */
int job_thin_act(Job *j, const ThinCall *call, const JobAction *a, ClusterLock *lock, json_object **ret,
                 struct storaged_error *err);
/* Waits until the storage's LUNs answer. Call this before taking the storage's lock. */
int job_thin_await(Job *j, const ThinCall *call, struct storaged_error *err);
/* Runs a read-only action of the plugin. call->volname may be NULL. */
int job_thin_ask(Job *j, const ThinCall *call, const char *action, json_object **ret, struct storaged_error *err);
/* Extends the volume. *ret is the new size of this node's device, which for a guest may be less than `bytes`. */
int job_thin_extend(Job *j, const ThinCall *call, uint64_t bytes, uint64_t *ret, struct storaged_error *err);
