/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each node checks whether each resource would start on it. Its report has the answers. */
#pragma once

#include "core/job/background-task.h"
#include "modules/ha/local-resource.h"

extern const BackgroundTask ha_fitness_background_task;

/* Checks now whether the guest would start here. A resource that is not busy may be freed during this call. */
void job_ha_fitness_check(Job *j, LocalResource *r);
/* Schedules a new check of whether the guest would start here. */
void ha_fitness_schedule_check(LocalResource *r);
/* Returns why the guest would not start here (borrowed), or NULL. */
const char *ha_fitness_get_obstacle(const LocalResource *r);
/* Declares this node unfit after a start has failed for a reason that no check detects. That ends after a pause. */
void ha_fitness_note_failure(LocalResource *r, const char *why);
