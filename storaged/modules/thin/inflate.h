/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Turns thin disks into full-size ones in place, while their guests run. */
#include "core/job/background-task.h"

/* The strings are borrowed, and must outlive the job's waits. */
typedef struct InflateCall {
        const char *storage;
        const char *volname; /* NULL for all volumes of the storage */
        const char *user;
        bool is_dry_run;
        bool is_abort; /* give up unfinished inflations instead */
} InflateCall;

/* Checks the call, and then becomes its task. A dry run has no task, and answers with the plan. */
int job_inflate_run(Job *j, const InflateCall *call, json_object **ret, struct storaged_error *err);
/* Continues the inflations that a crash, an error or the loss of a node has interrupted. */
extern const BackgroundTask inflate_background_task;
