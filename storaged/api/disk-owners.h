/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Derives a caller's right to a disk from the caller's rights on libvirt guests. A libvirt guest owns all disks in its
 * definition, whichever VMID their names contain.
 */
#include "api/request.h"

/*
 * What the caller's rights on a libvirt guest mean for its disk. If several guests have the disk, the highest value
 * counts.
 */
enum disk_right {
        DISK_RIGHT_NONE,    /* only the VMID in the disk's name decides */
        DISK_RIGHT_GRANTED, /* the caller has VM.Config.Disk on the guest */
        DISK_RIGHT_DENIED,  /* the caller has NoAccess on the guest */
};

/* The caller's right to a disk through the libvirt guests that have it. `volname` may be NULL. */
enum disk_right disk_owners_get_right(const Request *r, const char *storage, const char *volname);
