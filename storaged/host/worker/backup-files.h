/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The files of the guest backup that a call's argument "volume" names (wire/backup-name.h). The storage's plugin says
 * where the manifest belongs, and the other files are beside it.
 */
#include "host/worker/call.h"
#include "wire/backup-manifest.h"

#define BACKUP_PARTIAL ".partial" /* ends the name of each file until the backup is published */
#define BACKUP_FILE_MODE 0600     /* a definition can contain passwords */

typedef struct BackupFiles {
        char *directory;
        char *manifest; /* the manifest's path */
        char *stem;     /* that path without its extension */
} BackupFiles;

void backup_files_deinit(BackupFiles *f);
/* Fills a zeroed struct. The storage is not touched. */
int backup_files_find(Call *c, BackupFiles *ret);
/* Returns the path of a disk's file, which the caller frees. */
char *backup_files_name_disk(const BackupFiles *f, const char *slot, bool is_partial);
/* Reports that a file can't be read, with -EBADMSG if the backup lacks it. */
int backup_files_fail_read(const char *path, int code, struct storaged_error *err);

/* Like fs_read_file(). Returns -EBADMSG for anything but a regular file, as reading a FIFO would never end. */
int backup_files_read(const char *path, size_t max, char **ret, size_t *ret_len);
/* Reads the manifest into a zeroed struct, which needs manifest_deinit() even after a failure. */
int backup_files_read_manifest(Call *c, const BackupFiles *f, Manifest *ret);
/* Checks that the backup has all files of its manifest, and that its disks have the right sizes. */
int backup_files_check(Call *c, const BackupFiles *f, const Manifest *m);
