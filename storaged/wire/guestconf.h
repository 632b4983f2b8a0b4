/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds and replaces the disks of a virtual machine or container in Proxmox VE's <vmid>.conf. Pure; fuzzed. */
#include <stddef.h>

#include "wire/json.h"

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
/*
 * {"name"?, "lock"?, "order"?: of `startup`, "volumes": as guestconf_describe(), "disks": [{"key", "volume" or "path",
 * "configured": 1, "cdrom", "shared"?: the path exists on all nodes}]}
 */
int guestconf_read(const char *text, size_t len, json_object **ret);

/* Whether both ids name one volume; that of a linked clone may lack its base. False if one is NULL. */
bool guestconf_is_same_volume(const char *a, const char *b);
/* Whether that is its "volume" or one of its "aliases". */
bool guestconf_disk_is(json_object *disk, const char *volid);

enum guestconf_role { GUESTCONF_ABSENT, GUESTCONF_SNAPSHOT, GUESTCONF_UNUSED, GUESTCONF_CURRENT };

/* The highest role that the volume has in the file. */
enum guestconf_role guestconf_role(const char *text, size_t len, const char *volid);
bool guestconf_is_in_snapshot(const char *text, size_t len, const char *volid);

typedef struct GuestconfChange {
        const char *from, *to; /* `to` NULL: removes the line */
        const char *format;    /* replaces the option `format` where there is one; or NULL */
        bool in_snapshots;
} GuestconfChange;

/* Appends the text with that change. All other bytes stay as they are. 0 or -ENOMEM. */
int guestconf_replace(const char *text, size_t len, const GuestconfChange *change, StrBuf *ret);
