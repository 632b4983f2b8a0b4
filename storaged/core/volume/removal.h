/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The removal of a snapshot is noted on its node before it begins, so that it is finished after a crash. */
#include "base/str.h"
#include "core/job/background-task.h"

typedef struct Removal {
        char *volume, *snapshot, *user;
        int64_t bwlimit;  /* as in LimitSpec */
        uint64_t since;   /* a snapshot of that name that is younger is another one */
        bool is_live;     /* its guest was running, or has been started since */
        bool is_borrowed; /* the removal has taken the volume's lease for itself */
        char *upid;       /* of the task that repeats it; or NULL */
        StrList group;    /* the volumes that were to get a new snapshot together: it stays if all have it */
} Removal;

/* Sets `since`, if it is 0. A failure is only logged: a full root disk must not keep anybody from making room. */
void job_removal_note(Job *j, Removal *m);
/* With the result of the attempt. After the death of its worker, its guest or storaged, it will be repeated. */
void job_removal_end(Job *j, const char *volid, int result);

bool removal_is_interrupted(const Core *c, const char *volid);
/* Before an activation, which proceeds whatever comes of this. */
void job_removal_finish(Job *j, const char *volid);

extern const BackgroundTask removal_background_task;
