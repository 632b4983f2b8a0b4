/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What this node can tell about whether other nodes reach a volume group. Causes no I/O. */
#include "common-lvm/vg.h"

/*
 * Adds two members to the answer of the action `sharing`. "luns" has the sorted WWIDs of the group's LUNs, if all are
 * known. "san" is set if all LUNs are on a SAN, unless the node's root file system is in the group. Returns 0 or
 * -ENOMEM.
 */
int reach_describe(const char *name, const Vg *v, json_object *answer);
