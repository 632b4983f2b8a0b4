/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks whether each HA resource would start on this node. The results go into the node's report to the manager. */
#pragma once

#include "core/job/background-task.h"
#include "modules/ha/agent/local-resource.h"

extern const BackgroundTask ha_fitness_background_task;

/* Checks now whether the guest would start here. A resource that is not busy may be freed during this call. */
void job_ha_fitness_check(Job *j, LocalResource *r);
/* Schedules a new check of whether the guest would start here. */
void ha_fitness_schedule_check(LocalResource *r);
/* Returns why the guest would not start here (borrowed), or NULL. */
const char *ha_fitness_get_obstacle(const LocalResource *r);
/*
 * Marks this node as unable to start the guest, after a start has failed for a reason that no check detects. The mark
 * expires after a while.
 */
void ha_fitness_note_failure(LocalResource *r, const char *why);
