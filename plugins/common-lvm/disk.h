/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds out which LUN a block device is on. Only the last two functions cause I/O. */
#include <stdint.h>
#include <sys/types.h>

#include "base/str.h"
#include "wire/wwid.h"

/*
 * Adds the WWID of each LUN beneath the device, unless the list has it. A disk without a WWID is added as "". Returns 0
 * or -ENOMEM.
 */
int disk_list_luns(dev_t device, StrList *luns);
/* The WWID of the one LUN beneath the device, or "". */
void disk_get_lun(const char *device, char ret[static WWID_SIZE]);
/* Returns whether `name` refers to `device`, or is any spelling of `lun`, the WWID of the device's LUN. */
bool disk_is_called(const char *device, const char *lun, const char *name);
/* Whether the kernel or the array has made the device read-only. */
bool disk_is_write_protected(const char *device);
/* Reads the sector that contains `offset`, and writes it back. Nobody else may write there. Returns 0 or an errno. */
int disk_rewrite_sector(const char *device, uint64_t offset);
