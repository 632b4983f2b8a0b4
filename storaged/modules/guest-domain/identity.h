/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers which disk a volume is or was, so that this outlasts the guest's definition. An entry goes when its volume
 * is freed or renamed, so a new volume with the same name is not taken for the same disk.
 */
#pragma once

#include "core/job/background-task.h"
#include "wire/domain-xml.h"

#define DISK_SERIAL_SIZE 37 /* SCSI allows 36 characters */

typedef struct DiskIdentity {
        char serial[DISK_SERIAL_SIZE]; /* the serial number that guests see, or "" */
        /* The guest and the disk of which the volume is a copy or an earlier state, or "". */
        char guest_uuid[DOMAIN_UUID_SIZE], slot[32];
} DiskIdentity;

/* Sets *ret to what is known of the volume, which may be nothing. */
int job_disk_identity_read(Job *j, const char *volid, DiskIdentity *ret, struct storaged_error *err);
/* Replaces the volume's entry. A failure is only logged, because the volume is usable without it. */
void job_disk_identity_write(Job *j, const char *volid, const DiskIdentity *identity);
/* Records that the volume is a copy of a guest's disk. */
void job_disk_identity_note_copy(Job *j, const char *volid, const char *guest_uuid, const char *slot);

extern const BackgroundTask disk_identity_background_task;
