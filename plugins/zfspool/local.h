/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The devices and mounts of a pool on this node. */
#include "common-zfs/operations.h"

typedef struct Local {
        Zfs zfs;
        char mountpoint[STORAGED_VOLNAME_MAX];
        bool knows_mountpoint;
        struct storaged_status last;
        uint64_t slow_since_ms; /* since when the pool has not answered in time; 0 if it has */
} Local;

extern const ZfsAccess local_access;

/* Returns the storage's `mountpoint`, or else where ZFS mounts the dataset, or else /DATASET. The text is borrowed. */
const char *local_get_mountpoint(Local *l);
/* Returns -EBUSY if the disk is open, mounted, or below another device. */
int local_check_unused(const char *full, STORAGED_ERR);
