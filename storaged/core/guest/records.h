/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/job.h"
#include "core/volume/ticket.h"

/* What the cluster directory says about a volume of a shared storage. */
typedef struct VolumeRecords {
        const char *volid; /* borrowed */
        Lease lease;
        Ticket ticket;
        bool is_moving;
} VolumeRecords;

/* The caller frees *ret. */
int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err);
