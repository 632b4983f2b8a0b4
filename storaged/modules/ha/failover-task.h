/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The task that logs a failover. It only observes the manager, and shows each guest's proofs and times. */
#include "modules/ha/view.h"

/* Logs a decision that is in force. If memory is short, the failover continues without its task. */
void ha_failover_tasks_follow(Core *c, const HaView *v, const HaDecision *d);
/* Ends all failover tasks with the error `why`, which is NULL if no resources are left. */
void ha_failover_tasks_end(const char *why);
