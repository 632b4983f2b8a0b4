/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/* Returns the paths that were down during a resize to their maps. No event tells of their recovery, so it polls. */
extern const BackgroundTask lun_parked_background_task;
