/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Runs the backup jobs. Each node checks them once a minute, and backs up those of its own guests that are due, one at
 * a time. There is no leader.
 */
#include "core/job/background-task.h"

extern const BackgroundTask backup_scheduler_background_task;

/* Cancels the scheduled backup that is running, and begins no other, because storaged is about to end. */
void backup_scheduler_stop(Core *c);
