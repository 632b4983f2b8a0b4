/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lets a worker hold its storage's lock for only parts of a long call. For example, an import holds the lock while it
 * creates its volume and while it finishes it, but not for the hours in between.
 */
#include <stdbool.h>

#include <json-c/json.h>
#include <storaged/error.h>

#include "core/job/job.h"
#include "host/worker.h"

/* The lock of one call. A zeroed CallLock holds nothing. The struct must not move while it waits for the lock. */
typedef struct CallLock {
        ClusterLock *lock; /* the lock that is held or being waited for */
        bool is_held;
        bool is_group_asked; /* the second lock, on the volume group or LUN, has been requested */
        struct storaged_error failure;
} CallLock;

/* Handles a worker's request to take or release the storage's lock; see worker_ask_fn. */
int call_lock_answer(CallLock *l, Core *c, const char *storage, enum worker_question question, json_object *ret,
                     struct storaged_error *err);
/* Releases the lock. */
void call_lock_deinit(CallLock *l);

/* Takes a storage's lock in a job. Release the lock with cluster_lock_release(). */
int job_lock_storage(Job *j, const char *storage, uint64_t wait_usec, ClusterLock **ret, struct storaged_error *err);
