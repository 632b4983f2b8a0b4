/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps the two sides of a split cluster from both taking the lease of a stopped guest's disk.
 *
 * With Corosync's two_node and similar options, each side of a split has quorum and a cluster directory of its own, so
 * neither side sees the other's new leases. Both sides do know where each guest was defined before the split. So a side
 * without a majority leaves the disks of the missing nodes' guests to those nodes, and still starts its own guests.
 */
#include "core/job/job.h"

/*
 * Fails with -EBUSY if a node on the other side of a split may activate the volume for one of its guests. Call this
 * before this node takes the lease of a volume that has none.
 */
int job_check_split_activation(Job *j, const char *storage, const char *volid, struct storaged_error *err);
