/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/job.h"
#include "core/volume/ticket.h"

/* What the records say about a volume. */
typedef struct VolumeRecords {
        const char *volid; /* borrowed */
        Lease lease;
        Ticket ticket;
        bool is_local; /* its storage is not shared */
        bool is_moving, is_shared_disk;
} VolumeRecords;

/* The caller frees *ret. */
int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
