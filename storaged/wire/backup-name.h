/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files that belong to a backup. Pure. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Builds the path of a backup's log: the archive's path without its extensions, plus .log. Returns -EINVAL if the
 * archive has no known extension, or the result does not fit.
 */
int backup_name_log(const char *archive, char *ret, size_t size);

/*
 * The prefix under which a move imports a file that is not a disk, such as a backup. The plugin then renames the file.
 */
#define MOVED_FILE_PREFIX "storaged-move-"

/*
 * --- backups of libvirt guests
 *
 * Such a backup is a set of files whose names have the same stem, which has no dot. Its volume is the manifest,
 * backup-NAME-TIME-UUID.json. The time is in UTC, because a local time repeats when summer time ends. If disks were
 * left out, the UUID is followed by -without-EXCLUDED.
 *
 * The disks of an incremental backup are layers, which later backups may need, too. A layer has the stem of the backup
 * that wrote it, with "layer-" in place of "backup-". So no release removes it together with that backup's other files.
 */

#define GUEST_BACKUP_FORMAT "libvirt"
#define GUEST_BACKUP_EXTENSION ".json"
/* Follows the manifest's name in that of an empty file, which says that the backup is damaged or half removed. */
#define GUEST_BACKUP_DAMAGED ".damaged"
#define GUEST_BACKUP_DAMAGED_FORMAT "invalid" /* the format that a listing then shows */
#define GUEST_BACKUP_NAME_SIZE 200
#define GUEST_BACKUP_EXCLUDED_SIZE 48
/* What a backup without any disk has left out. Such backups form a group, so that they never displace one with data. */
#define GUEST_BACKUP_NO_DISK "any-disk"
/* A backup that is dated further into the future than this was made with a wrong clock. */
#define GUEST_BACKUP_CLOCK_SLACK_S 300

/* 0.6.0 reads only this version. A backup has it unless it has layers or an encrypted disk. */
#define MANIFEST_VERSION_PLAIN 1
#define MANIFEST_VERSION 2
#define MANIFEST_SIZE_MAX (8u << 20)
#define MANIFEST_SLOT_SIZE 32
#define GUEST_BACKUP_LAYER_SIZE (GUEST_BACKUP_NAME_SIZE + MANIFEST_SLOT_SIZE + 8)

typedef struct GuestBackupName {
        char guest[65]; /* the guest's name, as far as a file name can have it */
        char uuid[37];
        int64_t time;
        /* Stands for the set of disks that were left out, such as "vdb-vdc". It is empty for a full backup. */
        char excluded[GUEST_BACKUP_EXCLUDED_SIZE];
} GuestBackupName;

/* Returns whether `path`, which may also be a volume id, ends in the name of a manifest. `ret` may be NULL. */
bool guest_backup_name_parse(const char *path, GuestBackupName *ret);
/* Builds a manifest's file name. Characters of `guest` that are not safe in a file name are replaced. */
void guest_backup_name_format(const char *guest, const char *uuid, int64_t time, const char *excluded,
                              char ret[static GUEST_BACKUP_NAME_SIZE]);
/* Returns whether `file` belongs to the backup of that manifest. Both are names without a directory. */
bool guest_backup_has_file(const char *manifest, const char *file);
/* Builds the name of a layer that the backup of this manifest writes. With an empty slot, it is their common prefix. */
void guest_backup_name_layer(const char *manifest, const char *slot, char ret[static GUEST_BACKUP_LAYER_SIZE]);
/* Returns whether `file` is the name of a layer, and gives the name of the manifest whose backup has written it. */
bool guest_backup_parse_layer(const char *file, char ret_manifest[static GUEST_BACKUP_NAME_SIZE]);
