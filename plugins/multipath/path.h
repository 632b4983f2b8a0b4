/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Disks of a node that may be paths of LUNs: their identity (read once) and state (read each time). */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/vpd.h"

typedef struct DiskPath {
        char dev[32];       /* sda, nvme0n1, nvme0c1n1 */
        uint64_t inode;     /* of /sys/block/sda: if it changes, it is another disk of the same name */
        bool is_seen;       /* found in the current refresh */
        char transport[12]; /* fc, iscsi, sas, sata, usb, virtio, nvme, scsi */
        char hctl[32];      /* 2:0:0:1; "" for NVMe */
        char rport[32];     /* fc: rport-2:0-1 */
        char session[32];   /* iscsi: session3 */
        char vendor[16], model[48], serial[72];
        char wwid[WWID_MAX];
        char names[VPD_NAMES_MAX];                    /* SCSI: all its names (vpd.h), as cached by the kernel */
        char initiator[224], target[224], portal[80]; /* WWPN or IQN; iSCSI: address:port */
        char source[48];                              /* NVMe: the address of the node's port */
        int port_group, port;
        bool is_head; /* NVMe: the disk to use, not one of its paths */
        bool has_access_state;
        /* read each time */
        uint64_t bytes;
        char live_names[VPD_NAMES_MAX]; /* the disk's own answer, or "" */
        uint64_t live_bytes;            /* the disk's own answer if the kernel doesn't know it yet; else 0 */
        bool is_gone;                   /* the disk answered that the array no longer has the LUN */
        bool is_write_protected;        /* its own answer */
        char map[32];                   /* the multipath map with this path, such as dm-0; or "" */
        char state[24], access_state[24], port_state[24];
} DiskPath;

typedef struct DiskPathList {
        DiskPath *items;
        size_t n, size;
} DiskPathList;

/* Seconds for which the transport waits for a lost path before it fails its I/O; 0: unknown. */
uint64_t path_read_timeout(const DiskPath *p, int sys);

void path_list_deinit(DiskPathList *l);
/* Updates the list, and keeps what is known about existing disks. `sys`: descriptor of /sys. */
int path_list_refresh(DiskPathList *l, int sys);
/* Asks each disk of the SAN for its current identity and size, which may differ from what the kernel has cached. */
void path_list_ask(DiskPathList *l);
bool path_list_has_write_protected(const DiskPathList *l);
const DiskPath *path_list_find(const DiskPathList *l, const char *dev);
/* Makes the next refresh read the disk's identity again, because it may have changed. NULL: of all disks. */
void path_list_distrust(DiskPathList *l, const char *dev);
