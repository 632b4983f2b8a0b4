/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A libvirt guest owns the disks in its definition, whichever VMID their names contain. */
#include "api/request.h"

/* What the caller's rights on that guest mean for a disk. If several guests have it, the later value counts. */
enum disk_right {
        DISK_RIGHT_NONE,    /* only the VMID in its name decides */
        DISK_RIGHT_GRANTED, /* VM.Config.Disk */
        DISK_RIGHT_DENIED,  /* NoAccess */
};

/* `volname` may be NULL. */
enum disk_right disk_owners_get_right(const Request *r, const char *storage, const char *volname);
