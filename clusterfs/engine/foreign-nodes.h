/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which members of a configuration do not belong to the cluster. Pure: all members get the same answer. */
#include "clusterfs/engine/sync.h"

enum stranger { ORIGIN_MEMBER, ORIGIN_FOREIGN, ORIGIN_REMOVED };

/* Sets ret[i] for each state. False: the members refuse each other, and no side is the larger one. */
bool foreign_nodes_find(const MemberState *states, size_t n, enum stranger ret[static SYNC_MEMBERS_MAX]);
