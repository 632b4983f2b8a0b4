/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the devices of a volume group, and limits LVM to them. */
#include "common-lvm/cmd.h"

/*
 * Limits LVM to the recorded devices, without I/O. Returns false if one is no longer on its LUN; then call
 * search_devices().
 */
bool search_recall(LvmCmd *c);
/*
 * Scans all disks for the group. Returns -ENOENT if it is not there, and -ENOTUNIQ if it has no record and several
 * groups fit.
 */
int search_devices(LvmCmd *c, const char *vg, struct storaged_error *err);
/* Appends the UUID of each physical volume that the host's own LVM sees to the JSON array `uuids`. Takes no locks. */
int search_list_hosts_pvs(json_object *uuids, struct storaged_error *err);
