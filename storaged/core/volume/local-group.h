/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps a volume from getting two holders in a volume group that several nodes reach, although its storage is not
 * shared. Each node has its own leases for such a storage. See decision 0124.
 */
#include "core/job/background-task.h"

enum group_match {
        GROUP_DIFFERENT,
        GROUP_SAME_UUID, /* the disks have no WWIDs, so one node may be a clone of the other, with a copy of the group
                          */
        GROUP_SAME_LUNS,
};

/* Compares the groups in the records of two nodes. Does no I/O. */
enum group_match local_group_compare(json_object *a, json_object *b);
/* Whether a node's record claims the logical volume. One without a list of volumes claims them all. Does no I/O. */
bool local_group_claims(json_object *use, const char *lv);

/*
 * Returns -EBUSY if another node holds the volume without a cluster-wide lease, or, unless `is_forced`, if a node that
 * does not answer may hold it and can still write. For an activation, call this after the lease was stored: of two
 * nodes that begin at the same time, at least one then sees the other.
 */
int job_local_group_check(Job *j, const char *volid, bool is_forced, struct storaged_error *err);
/* Returns -EBUSY if another node uses the group of this local storage, and so may change its metadata at the same time.
 */
int job_local_group_check_change(Job *j, const char *storage, struct storaged_error *err);

/* Call this after giving up a lease on the storage, so that this node's record stops claiming the volume. */
void local_group_note_release(Core *c, const char *storage);
/* Keeps this node's records of the groups that it uses through local storages up to date. */
extern const BackgroundTask local_group_background_task;
