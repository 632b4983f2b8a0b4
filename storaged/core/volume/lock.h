/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The lock under which a volume's records and data change. */
#include "core/job/job.h"

#define VOLUME_LOCK_PREFIX "storaged-volume-" /* is followed by STORAGE:NAME */
#define STORAGE_LOCK_PREFIX "storage-"
/*
 * The plugin action that waits for a volume group's LUNs. It runs before the group is locked, because a node that has
 * lost its paths to the LUNs would otherwise hang while it holds the lock.
 */
#define ACTION_AWAIT_LUNS "await-luns"

enum lock_scope {
        /*
         * Like LOCK_ACTIVATION, but a volume that is a whole LUN does not get the LUN's lock. Only a node that takes
         * the lease needs that lock.
         */
        LOCK_RELEASE,
        LOCK_ACTIVATION, /* protects the volume's lease and devices, but not its data */
        LOCK_VOLUME,     /* also protects the volume's data; on most types, other volumes need not wait */
        LOCK_STORAGE,    /* also protects the names of the storage's volumes, and its group's metadata */
        LOCK_FOR_GUEST,  /* like LOCK_STORAGE, for a guest that starts or whose thin disk grows */
};

/*
 * Takes all locks that `scope` needs, under all ids of the storage; cluster_lock_release(*ret) releases them together.
 * For LOCK_STORAGE and LOCK_FOR_GUEST, `volid` may be just the storage's id. On a shared storage, LOCK_VOLUME and
 * LOCK_STORAGE are refused while a node runs a release that is too old (core/nodes/releases.h).
 */
int job_lock_volume(Job *j, const char *volid, enum lock_scope scope, uint64_t wait_usec, ClusterLock **ret,
                    struct storaged_error *err);
/*
 * Takes only the volume's own locks, for a caller that holds the storage's lock. That is against the usual order, so
 * the wait must be short. *ret is NULL if the storage's lock is the only one that the volume has.
 */
int job_lock_volume_alone(Job *j, const char *volid, uint64_t wait_usec, ClusterLock **ret, struct storaged_error *err);
/* Tells whether all members are known to respect the locks of single volumes. If not, the storage is locked, too. */
bool volume_locks_are_agreed(const Core *c);
/* Like volume_locks_are_agreed(), for one storage. Members that can't change its volume group don't count. */
bool volume_locks_are_agreed_on(const Core *c, const char *storage);
/* Tells whether a lost node's lock of this name may be broken; see cluster_locks_set_breakable(). */
bool volume_lock_is_breakable(void *core, const char *name);
