/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * An operation lock protects a task that works on a volume for too long to keep the volume's cluster lock.
 *
 * The daemon keeps its own operation locks in memory. Publishing a lock also writes a record, by which the other nodes
 * see it. That record may be removed if a guest needs the volume, or if the task's node is offline. The lock is then
 * void, which the task finds out when it ends.
 */
#include "core/job/background-task.h"
#include "core/volume/lease.h"

enum op_lock_kind {
        OP_LOCK_READ,          /* a copy or an export */
        OP_LOCK_READ_CONSTANT, /* a read of data that no guest writes: a snapshot, template or ISO image */
        OP_LOCK_REWRITE,       /* a snapshot merge, or an incremental import */
        OP_LOCK_SNAPSHOTS,     /* a change of snapshots, through all its steps */
        OP_LOCK_CLONE,         /* the clone of a stopped guest. Unlike OP_LOCK_READ, it keeps guests from starting. */
        OP_LOCK_KIND_MAX,
};

/* The operation locks that exist on one volume. */
typedef struct OpLocks {
        struct {
                char node[NODE_NAME_MAX], operation[32]; /* one holder of this kind of lock; "" if there is none */
        } of[OP_LOCK_KIND_MAX];
        bool has_abandoned; /* an offline node has an operation lock, which is not listed in the member `of` */
} OpLocks;

/* Creates an operation lock in this daemon's memory. `operation` must be a string literal. */
int op_lock_new(Core *c, const char *volid, enum op_lock_kind kind, const char *operation, OpLock **ret);
/* Lets another node that invalidates the lock stop this task (voided-task.h). Call this before publishing the lock. */
void op_lock_set_task(OpLock *h, const char *upid);
/* Frees a lock, which may be NULL, and returns NULL. A record that is left is removed in the background. */
OpLock *op_lock_free(OpLock *h);
/* Shows the operation lock to the other nodes. Call this under the volume's lock, when the task begins. */
int job_op_lock_publish(Job *j, OpLock *h, const ClusterLock *lock, struct storaged_error *err);
/*
 * Reports that the operation lock is void, and returns -ESTALE. A task calls this when it has itself detected a write
 * to the volume.
 */
int op_lock_report_void(const OpLock *h, struct storaged_error *err);
/* Removes the lock's record when the task has ended. Returns -ESTALE if the lock had become void. */
int job_op_lock_finish(Job *j, OpLock *h, struct storaged_error *err);

/* Finds this daemon's operation locks on a volume. */
int op_locks_find_here(Core *c, const char *volid, OpLocks *ret);
/* Finds the operation locks of all nodes on a volume. */
int job_op_locks_find(Job *j, const char *volid, OpLocks *ret, struct storaged_error *err);
/*
 * Invalidates the volume's operation locks that belong to offline nodes, and those whose kind has a bit in `kinds`. The
 * caller must hold the volume's lock.
 */
int job_op_locks_void(Job *j, const char *volid, unsigned kinds, const ClusterLock *lock, struct storaged_error *err);

/* Removes this node's operation lock records that no longer belong to a running task. */
extern const BackgroundTask op_lock_background_task;
