/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A namesake is another volume group with the name of a storage's group. It is a problem only while this node's own LVM
 * sees it, which `vg guard` or an administrator's filter can prevent.
 */
#include "core/job/background-task.h"
#include "modules/health/monitor/state.h"

/* Asks LVM which physical volumes it sees, if there is a namesake. */
extern const BackgroundTask namesakes_background_task;
/* Does the same, and waits for the answer. */
void job_namesakes_read(Job *j);

/* Whether a row of WatchedStorage.lookalikes is a namesake that LVM is known not to see. */
bool namesake_is_unseen(const Monitor *m, json_object *lookalike);
