/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A hold protects a task that works on a volume for too long to keep its lock. The daemon has its own holds in memory;
 * a published one also has a record, by which the other nodes see it. A hold is void once its record is gone. That
 * happens if a guest needs the volume, or if the task's node is offline; the task finds out at its end.
 */
#include "core/job/background-task.h"
#include "core/volume/lease.h"

enum hold_kind {
        HOLD_READ,          /* a copy or an export */
        HOLD_READ_CONSTANT, /* the same of data that no guest writes: a snapshot, a template, an ISO image */
        HOLD_REWRITE,       /* a merge, or the import of a difference */
        HOLD_SNAPSHOTS,     /* modules/snapshot, for all steps of a change */
        HOLD_KIND_MAX,
};

/* The holds of a volume. */
typedef struct Holds {
        struct {
                char node[NODE_NAME_MAX], operation[32]; /* of one of that kind; "": there is none */
        } of[HOLD_KIND_MAX];
        bool has_abandoned; /* an offline node has one, which is not in `of` */
} Holds;

/* `operation` is a literal. 0 or -ENOMEM. */
int hold_new(Core *c, const char *volid, enum hold_kind kind, const char *operation, VolumeHold **ret);
/* NULL is fine; returns NULL. A record that is left is removed in the background. */
VolumeHold *hold_free(VolumeHold *h);
/* Under the volume's lock: the task begins now. */
int job_hold_publish(Job *j, VolumeHold *h, const ClusterLock *lock, struct storaged_error *err);
/* Returns -ESTALE, for a task that has found by itself that the volume was written. */
int hold_report_void(const VolumeHold *h, struct storaged_error *err);
/* The task has ended: removes the record. -ESTALE: the hold had become void. */
int job_hold_finish(Job *j, VolumeHold *h, struct storaged_error *err);

/* Those of this daemon. 0 or -ENOMEM. */
int holds_find_here(Core *c, const char *volid, Holds *ret);
/* Those of all nodes. */
int job_holds_find(Job *j, const char *volid, Holds *ret, struct storaged_error *err);
/* Under the volume's lock: makes the holds of these kinds (a bit for each) void, and all abandoned ones. */
int job_holds_void(Job *j, const char *volid, unsigned kinds, const ClusterLock *lock, struct storaged_error *err);

/* Removes this node's records that no task has. */
extern const Duty hold_duty;
