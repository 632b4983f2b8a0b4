/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds out whether a storage loses its sessions because another node has this node's initiator name. */
#include "core/config/config.h"
#include "core/job/background-task.h"
#include "core/problem/problem.h"

extern const BackgroundTask initiators_background_task;
/* Reports the last result for a storage that lacks sessions. Does not wait. */
void problems_of_initiator(Problems *list, const StorageConfig *s);
