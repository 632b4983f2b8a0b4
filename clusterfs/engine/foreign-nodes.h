/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the members of a configuration that don't belong to the cluster. All members compute the same answer. */
#include "clusterfs/engine/sync.h"

enum stranger { ORIGIN_MEMBER, ORIGIN_FOREIGN, ORIGIN_REMOVED };

/* Sets ret[i] to the origin of each member. Returns false if the members refuse each other and no side is larger. */
bool foreign_nodes_find(const MemberState *states, size_t n, enum stranger ret[static SYNC_MEMBERS_MAX]);
