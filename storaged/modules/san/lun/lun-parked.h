/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/*
 * Adds the paths that were down during a LUN's resize back to their multipath maps. The task polls, because no event
 * reports that such a path has recovered.
 */
extern const BackgroundTask lun_parked_background_task;
