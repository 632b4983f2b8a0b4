/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each node checks whether each resource would start on it. Its report has the answers. */
#pragma once

#include "core/job/background-task.h"
#include "modules/ha/local-resource.h"

extern const BackgroundTask ha_fitness_background_task;

/* Checks it now. Unless it is busy, it may have been freed when this returns. */
void job_ha_fitness_check(Job *j, LocalResource *r);
/* Has it checked soon. */
void ha_fitness_doubt(LocalResource *r);
/* Why it would not start here; borrowed, or NULL. */
const char *ha_fitness_get_obstacle(const LocalResource *r);
/* A start has failed for a reason that the check does not see. This node gets another try after a pause. */
void ha_fitness_note_failure(LocalResource *r, const char *why);
