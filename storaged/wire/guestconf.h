/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the disks of a virtual machine or container in Proxmox VE's <vmid>.conf. Pure; fuzzed. */
#include <stddef.h>

#include "base/str.h"

#define GUESTCONF_SIZE_MAX (1u << 20)
#define GUESTCONF_DISKS_MAX 256u
#define GUESTCONF_VOLUMES_MAX 4096u
#define GUESTCONF_NAME_MAX 256

/*
 * Appends the volume ids of the disks that a running guest uses, each once, in the order of the file: scsiN, virtioN,
 * sataN, ideN, efidisk0 and tpmstate0 of a virtual machine, rootfs and mpN of a container. Of the CD-ROMs only the
 * cloud-init drive counts. Unused disks, paths (/dev/…) and sections (snapshots, pending changes) do not count. -E2BIG:
 * there are more than GUESTCONF_DISKS_MAX; other errors are those of textfile_read().
 */
int guestconf_disks(const char *text, size_t len, StrList *ret);
/*
 * The guest's name ("" if it has none), and every volume that the file refers to: also unused disks, CD-ROMs, and those
 * of snapshots. -E2BIG: there are more than GUESTCONF_VOLUMES_MAX.
 */
int guestconf_describe(const char *text, size_t len, char ret_name[static GUESTCONF_NAME_MAX], StrList *ret);
