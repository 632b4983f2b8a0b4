/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The removal of a snapshot is noted on its node before it begins, so that it is finished after a crash. */
#include "base/str.h"
#include "core/job/background-task.h"

typedef struct Removal {
        char *volume, *snapshot, *user;
        int64_t bwlimit; /* the requested bandwidth limit in KiB/s; 0 for none; or LIMIT_UNSET */
        /* When the removal began. A snapshot of the same name that was created later is a different snapshot. */
        uint64_t since;
        bool is_live;     /* its guest was running, or has been started since */
        bool is_borrowed; /* the removal has taken the volume's lease for itself */
        char *upid;       /* the task that repeats the removal, or NULL */
        StrList group;    /* volumes that were to get the snapshot together; the snapshot is kept if all have it */
} Removal;

/*
 * Records a removal, and sets `since` if it is 0. A failure is only logged, so that a full root disk keeps nobody from
 * freeing space.
 */
void job_removal_note(Job *j, Removal *m);
/*
 * Records the result of an attempt to remove a snapshot. The removal is repeated later if the worker, the guest or
 * storaged has died.
 */
void job_removal_end(Job *j, const char *volid, int result);

bool removal_is_interrupted(const Core *c, const char *volid);
/* Tries to finish an interrupted removal before an activation. The activation proceeds in any case. */
void job_removal_finish(Job *j, const char *volid);

extern const BackgroundTask removal_background_task;
