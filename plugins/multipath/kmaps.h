/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lists the multipath maps in the kernel. We ask the kernel whether a disk is a path of a map, because maps exist
 * independently of multipathd, which may be stopped or too busy to answer.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct KernelMap {
        char dm[32];    /* the kernel's device name, such as "dm-0" */
        uint64_t inode; /* the inode of /sys/block/dm-N; a new inode means a different device with the same name */
        bool is_seen;   /* found in the current refresh */
        char *wwid;     /* NULL: not a multipath map */
        char name[128]; /* name given by multipathd; only set with a WWID */
} KernelMap;

typedef struct KernelMapList {
        KernelMap *items;
        size_t n, size;
} KernelMapList;

void kernel_maps_deinit(KernelMapList *l);
/* Updates the list from `sys`, a descriptor of /sys. Returns 0 or a negative errno. */
int kernel_maps_refresh(KernelMapList *l, int sys);
/* Finds a map by its device, such as "dm-0", or returns NULL. The result is valid until the list changes. */
const KernelMap *kernel_maps_find(const KernelMapList *l, const char *dm);
/*
 * Finds the device of the map that has the path `dev`, or "". Adds the map to the list if it is new. Returns 0 or a
 * negative errno.
 */
int kernel_maps_find_holder(KernelMapList *l, int sys, const char *dev, char ret[static 32]);
/* Makes queued and future I/O fail while the map has no path. Does nothing if the map is gone. */
void kernel_map_stop_queueing(const char *name);
