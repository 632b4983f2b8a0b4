/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Chooses where to place a new thin layer. LVM packs volumes tightly, so each extension of a thin disk would add a
 * segment, and the cost of every command grows with the square of the number of segments. A thin layer therefore begins
 * in the middle of the largest gap, and grows in place.
 */
#include "common-lvm/store.h"

/* The extents for a new thin layer of `bytes`, as lvcreate takes them; "" leaves the choice to LVM. */
void spread_choose(Lvm *l, uint64_t bytes, char ret[static PATH_MAX]);
