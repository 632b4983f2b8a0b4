/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Turns on multipath's recheck_wwid on a node that has a storage on a multipath map. */
#include "core/job/background-task.h"

/* Wakes the task. Call it when the storages or the node's multipath configuration have changed. */
void multipath_recheck_soon(Core *c);

extern const BackgroundTask recheck_background_task;
