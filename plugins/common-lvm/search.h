/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the devices of a volume group, and limits LVM to them. */
#include "common-lvm/cmd.h"

/* Without I/O, if all recorded devices are still on their LUNs. False: they have to be searched for. */
bool search_recall(LvmCmd *c);
/* Scans all disks. -ENOENT: the group is not there; -ENOTUNIQ: without a record, several fit. */
int search_devices(LvmCmd *c, const char *vg, struct storaged_error *err);
