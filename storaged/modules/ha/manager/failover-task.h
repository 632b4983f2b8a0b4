/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The task that logs a failover. It only observes the HA manager. For each guest, it shows how the old copy is known to
 * have stopped, and when each step happened.
 */
#include "modules/ha/manager/view.h"

/*
 * Logs the failovers' progress from a decision of the manager that has taken effect. If memory is short, a failover
 * continues without a task to log it.
 */
void ha_failover_tasks_follow(Core *c, const HaView *v, const HaDecision *d);
/* Ends all failover tasks with the error `why`, which is NULL if no resources are left. */
void ha_failover_tasks_end(const char *why);
