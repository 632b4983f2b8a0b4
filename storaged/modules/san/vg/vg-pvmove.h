/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reports a `pvmove` that no node of the cluster runs any more, as after the crash of its node. No node activates the
 * volumes that it has locked, so their guests stay down until the administrator ends the move (decision 0123).
 */
#include "core/job/background-task.h"
#include "core/problem/problem.h"

extern const BackgroundTask vg_pvmove_background_task;
void problems_of_pvmove(Problems *list);
/* The hook list_pinned_volumes. It lists nothing for a storage that is not active on this node. */
int job_vg_list_moving(Job *j, const char *storage, StrList *ret, struct storaged_error *err);
