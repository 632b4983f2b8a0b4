/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Distinguishes a copy that was restored from an export from the original guest on another node. Both have the same
 * UUID, so only their disks tell them apart.
 */
#include "wire/guest.h"

/*
 * Whether both definitions write to the same data: one's disk is the other's disk, or a layer or overlay of it. Pure.
 */
bool lineage_is_shared(const Guest *a, const Guest *b);
