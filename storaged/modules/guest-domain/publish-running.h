/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Each node publishes which shared volumes its running guests use without a lease; core/nodes/running.h reads that. */
#include "core/job/background-task.h"

extern const BackgroundTask publish_running_background_task;
void publish_running_end(Core *c);

/*
 * Schedules an update of the published list of volumes in use. Call this when a guest may have opened or closed a
 * volume.
 */
void publish_running_soon(Core *c);
