/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The manager: decides after each event and at the times that the decision names, writes, and acts. */
#include "core/job/background-task.h"

extern const BackgroundTask ha_manager_background_task;

/* Closes the manager. Call this after the jobs have ended, and before the tasks are freed. */
void ha_manager_close(Core *c);
