/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Volumes that were cut off from their storage, and volume groups that can't be read or locked. */
#include "common-lvm/dm.h"
#include "lvm/lvm.h"

/* Explains why the volume group can't be read, and what that means for its active volumes. */
void lost_explain(Lvm *l, const char *why, char *ret, size_t size);
/* *Problems of a storage that can be read: volumes that were cut off, no lvmlockd; or "". */
void lost_tell(Lvm *l, char *ret, size_t size);
/* Reports the same as findings. */
int lost_find(Lvm *l, storaged_finding_fn fn, void *userdata);
/*
 * Deactivates a volume of a group that can't be read (`r`, `err`): removes its devices if they were cut off; else
 * returns `r`.
 */
int lost_deactivate(Lvm *l, STORAGED_VOL, const char *snap, int r, STORAGED_ERR);
