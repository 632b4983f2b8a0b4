/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the members of the current Corosync group that don't belong to the cluster. All members compute the same
 * answer.
 */
#include "clusterfs/engine/sync.h"

enum stranger { ORIGIN_MEMBER, ORIGIN_FOREIGN, ORIGIN_REMOVED };

/*
 * Sets ret[i] to whether member i belongs to the cluster, was removed from it, or comes from another cluster. Returns
 * false if the members refuse each other and no side is larger.
 */
bool foreign_nodes_find(const MemberState *states, size_t n, enum stranger ret[static SYNC_MEMBERS_MAX]);
