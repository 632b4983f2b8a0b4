/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the disks of a stopped guest. All its volumes get an operation lock before the first is read. A guest's start
 * on any node voids those locks or is refused, so if they have lasted, the disks have not changed.
 */
#include "core/volume/operation-lock.h"
#include "modules/guest-backup/calls.h"
#include "wire/guest.h"

typedef VEC(OpLock *) DiskLocks;

enum read_purpose {
        READ_FOR_BACKUP, /* gives way to the guest's start */
        READ_FOR_CLONE,  /* keeps the guest from starting */
};

void disk_locks_deinit(DiskLocks *locks);
/* Refuses a guest that has to be stopped, but runs on the node. */
int stopped_fail_running(const Guest *g, const char *node, struct storaged_error *err);
/* Checks that nobody uses the disks, and locks them. `disks` is from the helper's call "backup-describe". */
int job_stopped_lock_disks(Job *j, const Guest *g, json_object *disks, enum read_purpose purpose, DiskLocks *ret,
                           struct storaged_error *err);
/*
 * Finds out how to read one of those disks. *ret is NULL if its storage exports what the guest sees, and otherwise the
 * argument "source" of a worker's call (host/worker/call-image.c).
 */
int job_stopped_find_image(Job *j, const Guest *g, json_object *disk, enum read_purpose purpose, json_object **ret,
                           struct storaged_error *err);
/* Makes the call `write`, with one of those disks as its source. */
int job_stopped_copy_disk(Job *j, const Guest *g, json_object *disk, BackupCall *write, struct storaged_error *err);
/* Releases the locks. Fails if a disk may have changed since they were taken. */
int job_stopped_unlock_disks(Job *j, const Guest *g, DiskLocks *locks, struct storaged_error *err);
/* Call this instead after a failed copy. Returns whether a start or a change, on any node, has taken a disk away. */
bool job_stopped_has_lost_disk(Job *j, DiskLocks *locks);
