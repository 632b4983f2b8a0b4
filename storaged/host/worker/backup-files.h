/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The files of the guest backup that a call's argument "volume" names (wire/backup-name.h). The storage's plugin says
 * where the manifest belongs, and the other files are beside it.
 */
#include "host/worker/call.h"
#include "wire/backup-manifest.h"
#include "wire/image/image.h"

#define BACKUP_PARTIAL ".partial" /* ends the name of each file until the backup is published */
#define BACKUP_CLAIM ".claim"
/* The size of the clusters in a backup's images. With a type of 32 bits, roundup() would cut sizes off at 4 GiB. */
#define BACKUP_BLOCK ((uint64_t) HASHED_BLOCK)
#define BACKUP_FILE_MODE 0600 /* a definition can contain passwords */

typedef struct BackupFiles {
        char *directory;
        char *manifest; /* the manifest's path */
        char *stem;     /* that path without its extension */
} BackupFiles;

void backup_files_deinit(BackupFiles *f);
/* Fills a zeroed struct. The storage is not touched. */
int backup_files_find(Call *c, BackupFiles *ret);
/* Like backup_files_find(), and also reads the argument "disk" into a zeroed struct. */
int backup_files_find_disk(Call *c, BackupFiles *ret, ManifestDisk *ret_disk);
/* Returns the files of another backup, by the name of its manifest. */
BackupFiles backup_files_name(const char *directory, const char *manifest);
/* Returns the path of a disk's file, which the caller frees. A new layer has this name, too, while it is partial. */
char *backup_files_name_disk(const BackupFiles *f, const char *slot, bool is_partial);
/* Reports that a file can't be read, with -EBADMSG if the backup lacks it. */
int backup_files_fail_read(const char *path, int code, struct storaged_error *err);

/* Like fs_read_file(). Returns -EBADMSG for anything but a regular file, as reading a FIFO would never end. */
int backup_files_read(const char *path, size_t max, char **ret, size_t *ret_len);
/* Reads the manifest into a zeroed struct, which needs manifest_deinit() even after a failure. */
int backup_files_read_manifest(Call *c, const BackupFiles *f, Manifest *ret);
/* Checks that the backup has all files of its manifest, and that its disks have the right sizes. */
int backup_files_check(Call *c, const BackupFiles *f, const Manifest *m);
/* Reads the header of a qcow2 file. `flags` are added to those of open(2). */
int backup_files_read_header(const char *path, int flags, ImageInfo *ret);

int backup_files_fail_write(Call *c, const char *path, int code);
/* Creates a file. Its pages are dropped from the cache, so that the next read shows what the storage has. */
int backup_files_create(Call *c, const char *path, const char *data, size_t len);
/* Renames a partial file, durably. */
int backup_files_give_name(Call *c, const char *partial, const char *path);
/* Succeeds also if the file does not exist. */
int backup_files_remove(Call *c, const char *path);

enum backup_mark {
        MARK_NONE,
        MARK_DAMAGED,
        MARK_INCOMPLETE, /* it may lack writes that bypassed QEMU. No verification can see that, so this mark stays */
};

/* Returns the backup's enum backup_mark, or an error. */
int backup_files_read_mark(Call *c, const BackupFiles *f);
/* Sets or removes the mark of a published backup, unless that has MARK_INCOMPLETE. */
int backup_files_set_mark(Call *c, const BackupFiles *f, enum backup_mark mark);

void backup_format_checksum(uint64_t checksum, char ret[static MANIFEST_CHECKSUM_SIZE]);
