/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files that a stored backup needs. Unlike verify.h, this also describes a damaged backup, and marks nothing. */
#include "core/job/job.h"
#include "wire/backup-manifest.h"

typedef struct BackupInventory {
        json_object *answer; /* of the worker; the next three members are borrowed from it */
        const char *directory;
        const char *flaw;   /* which file is missing or has the wrong length, or NULL */
        json_object *files; /* the length of each file that exists, by its name; the manifest comes first */
        Manifest manifest;
        bool is_marked; /* it is listed as invalid */
} BackupInventory;

void backup_inventory_deinit(BackupInventory *b);
/* Fills a zeroed struct. With `checks_headers`, it fails unless it is safe to open the disks. */
int job_backup_inventory(Job *j, const char *volid, bool checks_headers, BackupInventory *ret,
                         struct storaged_error *err);
/* Returns the name of the disk's file at this position in its chain, which the caller frees. */
char *backup_name_disk_file(const char *volid, const ManifestDisk *disk, size_t index);
/* Returns how many files the disk has. */
size_t backup_count_disk_files(const ManifestDisk *disk);
/* Returns the API's description of the backup. */
json_object *backup_inventory_to_json(const BackupInventory *b, const char *volid, bool with_paths);
