/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Distinguishes a copy that was restored from an export from the original guest on another node. Both have the same
 * UUID, so only their disks tell them apart.
 */
#include "wire/guest.h"

/*
 * Returns whether two guests write to the same data: a disk of one is also a disk of the other, or a backing file or
 * overlay of such a disk. Does no I/O.
 */
bool lineage_is_shared(const Guest *a, const Guest *b);
