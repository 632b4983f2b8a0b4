/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An export keeps its guest's UUID. Only the disks tell a restored copy from the guest itself on another node. */
#include "wire/guest.h"

/* Whether both definitions write to the same data: one's disk is the other's disk, or a layer or overlay of it. Pure.
 */
bool lineage_is_shared(const Guest *a, const Guest *b);
