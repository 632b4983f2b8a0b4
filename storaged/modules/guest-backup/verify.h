/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads a guest's backup, and checks it against its manifest. A backup that fails the check is marked as damaged. */
#include "core/storage/limit.h"
#include "wire/backup-manifest.h"

typedef struct StoredBackup {
        Manifest manifest;
        json_object *files; /* the definition and the firmware files; see helpers/guest/libvirt/backup.h */
        bool is_incomplete; /* it may lack writes that bypassed the guest's QEMU */
} StoredBackup;

void stored_backup_deinit(StoredBackup *b);
/* Returns whether this result of a check means that the backup is damaged. */
bool backup_is_damage(int r);
/* Fails unless the volume id has the form of a guest's backup. */
int backup_check_volid(const char *volid, struct storaged_error *err);
/* Reads the backup into a zeroed struct, and checks everything except the content of its disks. */
int job_stored_backup_read(Job *j, const char *volid, StoredBackup *ret, struct storaged_error *err);
/* Compares one disk with its checksum. If a layer is damaged, all backups that need it are marked. */
int job_stored_backup_verify_disk(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit,
                                  struct storaged_error *err);
/* Likewise, but compares each layer with its own checksum, and so also finds damage that a higher layer hides. */
int job_stored_backup_verify_layers(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit,
                                    struct storaged_error *err);
/* Checks the file that an unpublished backup has written for the disk. */
int job_stored_backup_read_back(Job *j, const char *volid, const ManifestDisk *disk, Limit *limit,
                                struct storaged_error *err);
/* Marks the tracked backups from this layer on, for good. `volid` is any backup of that guest on that storage. */
void job_stored_backup_mark_incomplete(Job *j, const char *volid, const char *layer);
/* Checks the whole backup. If it is intact, an earlier mark is removed. */
int job_stored_backup_verify(Job *j, const char *volid, Limit *limit, struct storaged_error *err);
