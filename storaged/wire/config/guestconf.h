/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads the <vmid>.conf of a virtual machine or container of Proxmox VE, and replaces its volumes. Pure; fuzzed. */
#include <stddef.h>

#include "wire/guest.h"

#define GUESTCONF_SIZE_MAX (1u << 20)
#define GUESTCONF_DISKS_MAX 256u
#define GUESTCONF_NEEDS_MAX 8192u
#define GUESTCONF_MAPPING \
        "mapping:" /* begins the path of a directory that is named by its id in mapping/directory.cfg */
#define GUESTCONF_NAME_MAX 256

/*
 * Appends the volume ids of the disks that a running guest uses, each once, in the order of the file: scsiN, virtioN,
 * sataN, ideN, efidisk0 and tpmstate0 of a virtual machine, rootfs and mpN of a container. Of the CD-ROMs only the
 * cloud-init drive counts. Unused disks, paths (/dev/…) and sections (snapshots, pending changes) do not count. -E2BIG:
 * there are more than GUESTCONF_DISKS_MAX. -EILSEQ: the text is in no known encoding. Other errors are those of
 * textfile_read().
 */
int guestconf_disks(const char *text, size_t len, StrList *ret);
/* Describes an error in reading a configuration. */
const char *guestconf_strerror(int r);
/*
 * Sets the name, lock, order, needs and comments of a zeroed guest; deinit it also after an error. Paths are left as
 * they are written. -E2BIG: there are more than GUESTCONF_NEEDS_MAX.
 */
int guestconf_read(const char *text, size_t len, Guest *ret);
/* The path of a directory on that node, from the text of mapping/directory.cfg. -ENOENT: it has none there. */
int guestconf_find_mapping(const char *text, size_t len, const char *id, const char *node, char **ret);
/* Whether a word in the text looks like the name of a volume. */
bool guestconf_may_name_volume(const char *text);

/* Whether that is its "volume" or one of its "aliases". */
bool guestconf_disk_is(json_object *disk, const char *volid);

/* Replaces a text in UTF-16, or with lone CRs, by the same in UTF-8 with newlines, which the functions below need. */
int guestconf_make_editable(char **text, size_t *len);

enum guestconf_role { GUESTCONF_ABSENT, GUESTCONF_SNAPSHOT, GUESTCONF_UNUSED, GUESTCONF_CURRENT };

/* The highest role that the volume has in the file. */
enum guestconf_role guestconf_role(const char *text, size_t len, const char *volid);

typedef struct GuestconfChange {
        const char *from, *to; /* `to` NULL: removes the line */
        const char *format;    /* replaces the option `format` where there is one; or NULL */
        bool in_snapshots;
        uint64_t size; /* in bytes; replaces the option `size` where there is one; or 0 */
} GuestconfChange;

/* Appends the text with that change. All other bytes stay as they are. 0 or -ENOMEM. */
int guestconf_replace(const char *text, size_t len, const GuestconfChange *change, StrBuf *ret);
/*
 * Overwrites the generation ID of the current configuration with `uuid`. Returns false if the guest has none. Those of
 * its snapshots stay.
 */
bool guestconf_set_vmgenid(char *text, size_t len, const char *uuid);
