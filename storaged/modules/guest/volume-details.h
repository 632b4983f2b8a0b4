/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The details that a list of volumes has only on request, because they are not on the storage or cost a call for each
 * volume.
 */
#include "core/job/job.h"

enum volume_details {
        DETAILS_GUEST = 1 << 0,     /* adds "guest", or "orphan" for a volume without a guest */
        DETAILS_HOLDERS = 1 << 1,   /* "holders": the nodes that hold the lease */
        DETAILS_SNAPSHOTS = 1 << 2, /* adds "snapshots": the number of the volume's snapshots */
};

/* Adds the requested details to rows of VOLUME_LIST. */
int job_add_volume_details(Job *j, const char *storage, unsigned details, json_object *rows,
                           struct storaged_error *err);
/*
 * Lists each reference of a guest to a volume of the storage. The entries have the type VolumeUse, which
 * api/routes/volumes.answers describes.
 */
int job_list_volume_uses(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
