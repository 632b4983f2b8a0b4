/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Thin disks: volumes whose devices start small, and that this node extends while its guests write (docs/thin.md). */
#include "core/job/background-task.h"

extern const BackgroundTask thin_background_task;
/* Frees the watcher's state. Call this after the jobs have ended, and before guest_agents_end(). */
void thin_end_watch(Core *c);

struct Problems;
void problems_of_thin_disks(struct Problems *list);
/*
 * Counts the changes under way, for which a stop waits. A worker that is killed in a change leaves the group's writer
 * lock behind, and maybe the guest's device suspended.
 */
unsigned thin_count_changes(const Core *c);
