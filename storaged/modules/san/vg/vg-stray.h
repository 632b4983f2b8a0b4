/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Watches for stray devices: open devices that map extents which LVM's metadata does not give to their volume, as after
 * `pvmove` on another node or `vgcfgrestore` (decision 0123).
 */
#include "core/job/background-task.h"
#include "core/problem/problem.h"

extern const BackgroundTask vg_stray_background_task;
void problems_of_stray_devices(Problems *list);
