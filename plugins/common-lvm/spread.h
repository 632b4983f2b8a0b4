/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Chooses where to place the LV of a new thin disk or overlay. LVM packs volumes tightly, so each extension of a thin
 * disk would add a segment. The cost of every LVM command grows with the square of the number of segments. We therefore
 * start the LV in the middle of the largest free range, where it can grow in place.
 */
#include "common-lvm/store.h"

/* The extents for a new thin layer of `bytes`, as lvcreate takes them; "" leaves the choice to LVM. */
void spread_choose(Lvm *l, uint64_t bytes, char ret[static PATH_MAX]);
