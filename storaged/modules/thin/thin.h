/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Thin disks: volumes whose devices start small, and that this node extends while its guests write (docs/thin.md). */
#include "core/job/background-task.h"

extern const BackgroundTask thin_background_task;
/* After the jobs have ended, and before guest_agents_end(). */
void thin_end_watch(Core *c);

struct Problems;
void problems_of_thin_disks(struct Problems *list);
/* A worker that is killed in one leaves its group marked for all nodes, and maybe the guest's device suspended. */
unsigned thin_count_changes(const Core *c);
