/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The lock under which a volume's records and data change. */
#include "core/job/job.h"

#define VOLUME_LOCK_PREFIX "storaged-volume-" /* then STORAGE:NAME */
#define STORAGE_LOCK_PREFIX "storage-"
/* Before a group's lock: a node without paths would hang with it, and no other node could change the group. */
#define ACTION_AWAIT_LUNS "await-luns"

enum lock_scope {
        LOCK_RELEASE,    /* like the next, but a whole LUN stays free: only a new holder can clash with its other ids */
        LOCK_ACTIVATION, /* its lease and its devices, but not its data */
        LOCK_VOLUME,     /* also its data; on most types, other volumes need not wait */
        LOCK_STORAGE,    /* also the names of the storage's volumes, and the metadata of its group */
        LOCK_FOR_GUEST,  /* the same locks, for a guest that starts or whose thin disk grows */
};

/*
 * Takes all locks that this needs, under all ids of the storage; cluster_lock_release(*ret) releases them together.
 * From LOCK_STORAGE on, `volid` may be just the storage. On a shared storage, LOCK_VOLUME and LOCK_STORAGE are refused
 * while a node is too old (core/nodes/releases.h).
 */
int job_lock_volume(Job *j, const char *volid, enum lock_scope scope, uint64_t wait_usec, ClusterLock **ret,
                    struct storaged_error *err);
/* Whether all members are known to respect the locks and holds of volumes. If not, the storage's lock is taken, too. */
bool volume_locks_are_agreed(const Core *c);
/* The same for one storage. On a volume group, members that can't change the group don't count. */
bool volume_locks_are_agreed_on(const Core *c, const char *storage);
/* For cluster_locks_set_breakable(). */
bool volume_lock_is_breakable(void *core, const char *name);
