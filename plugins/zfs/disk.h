/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes a volume of the ZFS server available as a block device on this node. `self` points to a Server. */
#include "zfs/server.h"

extern const ZfsAccess disk_access;

int disk_activate(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
int disk_deactivate(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
int disk_resize(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);

/*
 * Sets sync=always on the disk `full`, or on the disks in the dataset `full`, unless somebody has chosen a value. A
 * guest outlives a power cut of the server, and its next flush would succeed although its earlier writes are lost.
 */
int disk_make_synchronous(Zfs *z, const char *full, STORAGED_ERR);
