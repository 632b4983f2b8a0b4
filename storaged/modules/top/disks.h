/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the block devices behind the disks of this node's running guests, and measures them. */
#include "core/job/job.h"
#include "modules/top/guest-counts.h"

typedef struct MeteredDisk {
        char *guest;
        char *name, *uuid;     /* the guest's name, and the UUID for permission checks; may be NULL */
        char *slot;            /* scsi0, vda */
        char *volid, *storage; /* NULL if the disk is on no storage */
        StrList paths;         /* the devices of the disk and its snapshots, below the daemon's root; none for a file */
        IoCounters total;
        char *domain;       /* the UUID of a libvirt guest, if the disk has a device; else NULL */
        GuestCounts counts; /* for such a disk */
} MeteredDisk;

typedef struct MeteredDisks {
        VEC(MeteredDisk) all;
        uint64_t listed_usec; /* when the list was completed, on CLOCK_MONOTONIC; or 0 */
} MeteredDisks;

void metered_disks_deinit(MeteredDisks *disks);
/* Lists the disks again. The disks that are still there keep their totals. Waits for QEMU and libvirt. */
int job_metered_disks_update(Job *j, MeteredDisks *disks, struct storaged_error *err);
/* Reads libvirt's counters, if it has any of the disks. The list may be replaced while this waits. */
int job_metered_disks_ask_libvirt(Job *j, MeteredDisks *disks, struct storaged_error *err);
IoActivity metered_disk_measure(const MeteredDisk *disk, const Interval *interval);
/* Adds an interval to the totals. */
void metered_disks_record(MeteredDisks *disks, const Interval *interval);
/* Tells whether the storage's disks are block devices. The kernel counts nothing for a file or for QEMU's own client.
 */
bool storage_has_io_counters(const StorageConfig *s);
