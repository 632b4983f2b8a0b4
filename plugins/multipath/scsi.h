/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Asks SCSI disks for their current identity and capacity with SG_IO, as the kernel's values may be outdated. Each in a
 * child process.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/vpd.h"

typedef struct LiveDisk {
        char dev[32];
        /* results: */
        int result; /* 0; -ENODEV: the array no longer has this LUN; -ETIMEDOUT, -EIO, … */
        char wwid[WWID_MAX];
        char names[VPD_NAMES_MAX];  /* SCSI: all its names (vpd.h) */
        char before[VPD_NAMES_MAX]; /* its names when the kernel last asked it */
        uint64_t bytes;
        bool is_write_protected;
} LiveDisk;

/* Asks all disks, several in parallel. */
void scsi_ask(LiveDisk *disks, size_t n);
/* True if it has answered, and is not the LUN with that WWID. */
static inline bool scsi_is_other(const LiveDisk *d, const char *wwid)
{
        return d->result == 0 && vpd_is_other(d->names, d->before, wwid);
}
/* Explains a `result` other than 0. */
const char *scsi_result_text(int result);
