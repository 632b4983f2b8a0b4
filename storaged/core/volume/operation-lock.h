/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A hold protects a task that works on a volume for too long to keep its lock. The daemon has its own holds in memory;
 * a published one also has a record, by which the other nodes see it. A hold is void once its record is gone. That
 * happens if a guest needs the volume, or if the task's node is offline; the task finds out at its end.
 */
#include "core/job/background-task.h"
#include "core/volume/lease.h"

enum op_lock_kind {
        OP_LOCK_READ,          /* a copy or an export */
        OP_LOCK_READ_CONSTANT, /* the same of data that no guest writes: a snapshot, a template, an ISO image */
        OP_LOCK_REWRITE,       /* a merge, or the import of a difference */
        OP_LOCK_SNAPSHOTS,     /* modules/snapshot, for all steps of a change */
        OP_LOCK_KIND_MAX,
};

/* The holds of a volume. */
typedef struct OpLocks {
        struct {
                char node[NODE_NAME_MAX], operation[32]; /* of one of that kind; "": there is none */
        } of[OP_LOCK_KIND_MAX];
        bool has_abandoned; /* an offline node has one, which is not in `of` */
} OpLocks;

/* `operation` is a literal. 0 or -ENOMEM. */
int op_lock_new(Core *c, const char *volid, enum op_lock_kind kind, const char *operation, OpLock **ret);
/* NULL is fine; returns NULL. A record that is left is removed in the background. */
OpLock *op_lock_free(OpLock *h);
/* Under the volume's lock: the task begins now. */
int job_op_lock_publish(Job *j, OpLock *h, const ClusterLock *lock, struct storaged_error *err);
/* Returns -ESTALE, for a task that has found by itself that the volume was written. */
int op_lock_report_void(const OpLock *h, struct storaged_error *err);
/* The task has ended: removes the record. -ESTALE: the hold had become void. */
int job_op_lock_finish(Job *j, OpLock *h, struct storaged_error *err);

/* Those of this daemon. 0 or -ENOMEM. */
int op_locks_find_here(Core *c, const char *volid, OpLocks *ret);
/* Those of all nodes. */
int job_op_locks_find(Job *j, const char *volid, OpLocks *ret, struct storaged_error *err);
/* Under the volume's lock: makes the holds of these kinds (a bit for each) void, and all abandoned ones. */
int job_op_locks_void(Job *j, const char *volid, unsigned kinds, const ClusterLock *lock, struct storaged_error *err);

/* Removes this node's records that no task has. */
extern const BackgroundTask op_lock_background_task;
