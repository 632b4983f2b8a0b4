/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/job.h"
#include "core/volume/move-state.h"

/* Whether the copy that a move has made of a volume still exists. */
enum copy_presence {
        COPY_UNKNOWN, /* its storage or node can't be asked */
        COPY_PRESENT,
        COPY_GONE,
};

/* `old` is the move state of the old volume. In old-volume.c. */
enum copy_presence job_old_volume_find_copy(Job *j, const VolumeMoveState *old);
