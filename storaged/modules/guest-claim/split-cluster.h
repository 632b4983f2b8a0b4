/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Protects the guests' disks while both sides of a split cluster have quorum.
 *
 * With Corosync's two_node and similar options, each side of a split has quorum and a cluster directory of its own, so
 * neither side sees the other's new leases. So a side without a majority takes no new lease until it has proof
 * that the missing nodes can't write (lone-side.h). Running guests keep their leases.
 *
 * When the split ends, the cluster keeps the directory of only one side. So a side without a majority does not move or
 * rename disks either: the guest's configuration could return to the old volume.
 */
#include "core/job/job.h"

/*
 * Fails with -EBUSY if a node on the other side of a split may activate the volume, too. Call this before this node
 * takes the lease of a volume that has none. `is_disk` says that guests write to such a volume, unlike to a template.
 */
int job_check_split_activation(Job *j, const char *storage, const char *volid, bool is_disk,
                               struct storaged_error *err);
/*
 * Fails with -EROFS if the end of a split may undo this node's changes to the cluster directory. Call this before a
 * guest is switched to another volume.
 */
int split_cluster_check_switch(const Core *c, struct storaged_error *err);
