/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Proxmox VE merges and rolls back snapshots by itself. Its storage plugin announces the moments at which a volume's
 * name does not lead to the guest's data, and storaged records them as move states (core/volume/move-state.h). If the
 * node dies then, rollback.c finishes the work before the guest starts.
 */
#include "core/job/job.h"

enum announcement {
        ANNOUNCE_CHECK,       /* changes nothing; fails if a merge could not be recorded now */
        ANNOUNCE_MERGING,     /* QEMU may switch from the top image to the snapshot at any moment */
        ANNOUNCE_MERGED,      /* QEMU has done that, and the guest is paused */
        ANNOUNCE_ROLLBACK,    /* the volume is one of several that are about to be rolled back */
        ANNOUNCE_NO_ROLLBACK, /* none of those volumes was changed after all */
};

/* The names of these values in the API. The array ends with NULL. */
extern const char *const announcement_names[];

typedef struct Announce {
        enum announcement what;
        const char *volid, *snapshot;
        const char *last; /* ANNOUNCE_ROLLBACK: the volume that is announced and rolled back last */
} Announce;

/* Records the announcement. *ret is {"unfinished"}, which tells whether the volume already had a move state. */
int job_announce(Job *j, const Announce *request, json_object **ret, struct storaged_error *err);
/* The same as one step of a longer job, which keeps its name. */
int job_announce_in_task(Job *j, const Announce *request, json_object **ret, struct storaged_error *err);
