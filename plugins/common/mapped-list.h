/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gets the names and UUIDs of all device-mapper devices with one system call. In sysfs, each device takes six. */
#include <stddef.h>

typedef struct MappedDevice {
        unsigned minor;
        const char *name;
        const char *uuid; /* "" if the device has none */
} MappedDevice;

typedef struct MappedList {
        void *answer; /* the kernel's answer, into which the entries point */
        MappedDevice *items;
        size_t n;
} MappedList;

/* Leaves the list empty if the kernel does not tell, or if `sys` is not this kernel's /sys. */
void mapped_list_read(MappedList *l, int sys);
/* Returns the entry of a device such as "dm-7", or NULL. */
const MappedDevice *mapped_list_find(const MappedList *l, const char *device);
void mapped_list_deinit(MappedList *l);
