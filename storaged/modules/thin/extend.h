/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Extends one thin volume, on all nodes that have it active. */
#include "core/job/job.h"
#include "core/storage/action.h"
#include "host/worker.h"

#define THIN_ACTION_LIST "thin-list"

/* Everything is borrowed, and must outlive the waits. */
typedef struct ThinCall {
        Worker **worker; /* of the caller's own, so that growth waits for no other call; started if it is NULL */
        const char *storage, *volname;
        const char *uuid; /* of its device; or NULL */
        bool is_for_guest;
        bool is_for_merge; /* with that: it may take even what guests leave of the reserve */
        bool is_early;     /* with is_for_guest: the guest still has room, so the reserve stays untouched */
        bool is_outgrown;  /* the image needs more than the size that LVM has on record allows */
        bool has_locks;    /* the storage has its own, so the cluster's lock is needed only during a migration */
} ThinCall;

/* Any action on this node. `lock`: the storage's, which the caller holds; or NULL. */
int job_thin_act(Job *j, const ThinCall *call, const JobAction *a, ClusterLock *lock, json_object **ret,
                 struct storaged_error *err);
/* Comes before the storage's lock. */
int job_thin_await(Job *j, const ThinCall *call, struct storaged_error *err);
/* An action that only reads. `volname` may be NULL. */
int job_thin_ask(Job *j, const ThinCall *call, const char *action, json_object **ret, struct storaged_error *err);
/* *ret: the size of this node's device afterwards. For a guest that may be less than `bytes`. */
int job_thin_extend(Job *j, const ThinCall *call, uint64_t bytes, uint64_t *ret, struct storaged_error *err);
