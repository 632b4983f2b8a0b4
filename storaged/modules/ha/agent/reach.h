/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/job/background-task.h"

/* Finds out which HA guests have lost their disks together with a storage. Each round of the agent schedules this. */
extern const BackgroundTask ha_reach_background_task;
