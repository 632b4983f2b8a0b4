/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The HA manager decides where guests run, writes its decision to the records, and starts actions such as fencing. It
 * runs after each event, and at the time that its last decision has set.
 */
#include "core/job/background-task.h"

extern const BackgroundTask ha_manager_background_task;

/* Closes the manager. Call this after the jobs have ended, and before the tasks are freed. */
void ha_manager_close(Core *c);
