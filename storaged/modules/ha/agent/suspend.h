/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pauses the domains that have a watchdog of their own before the guard freezes them, and resumes them after the thaw.
 */
#pragma once

#include "core/job/background-task.h"

extern const BackgroundTask ha_suspend_background_task;
