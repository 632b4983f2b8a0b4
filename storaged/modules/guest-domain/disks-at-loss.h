/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks the disks that an HA guest had when its node was lost, while administrators change the stopped guest. The
 * search for newer images (newest.h) takes none of them for a copy of another disk.
 */
#include "modules/ha-state/report.h"
#include "wire/guest.h"

/*
 * Updates `d` for a stopped guest whose definition has changed from `before`, which may be NULL, to `now`. `lost_s` is
 * that of the guest's HaRecord. The first call after a loss takes `now` for the lost node's definition.
 */
void disks_at_loss_update(HaDisksAtLoss *d, uint64_t lost_s, const Guest *g, const char *before, const char *now);
