/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Repairs a volume that `pvmove` on another node has moved while this node had it open (decision 0123). This node's
 * device has kept writing to the old extents, so those have the data, and the new ones may lack its last writes.
 */
#include "common-lvm/store.h"

/*
 * Copies what differs to the new extents, gives the device its new table, and ends its stray record. Nobody may write
 * to the device meanwhile; otherwise it stays as it is, and the result is -EAGAIN. Can be repeated after a crash.
 */
int lvm_follow_pvmove(Lvm *l, const char *name, STORAGED_ERR);
